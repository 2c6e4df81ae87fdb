import { useSignal } from "@preact/signals";
import { setQuery } from "../../address.ts";
import { Close } from "../../parts/close.tsx";
import type { Planet } from "../../planet.ts";
import { useServices } from "../../services.ts";
import { type Kind, PARTS, type Scenario } from "./scenario.ts";

/** Describes an entry as a sentence. Entries of `fail` and `drain` are not split, because ids may contain colons. */
function told(kind: Kind, entry: string): string {
  const [one = "", two, three, four] = entry.split(":");
  switch (kind) {
    case "fail":
      return `${entry} fails`;
    case "drain":
      return `${entry} drains`;
    case "add":
      return `${one} is added in ${two}, for ${four} requests of ${three}`;
    case "demand":
      return `${one} sends ${three} requests per second to ${two}`;
  }
}

/** The form that adds and removes the assumptions of a scenario. */
export function ScenarioForm({ scenario, planet }: { scenario: Scenario; planet: Planet }) {
  const kind = useSignal<Kind>("fail");
  const set = (changed: Kind, entries: readonly string[]): void =>
    setQuery({ [changed]: entries.join() }, { step: true });
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const parts = [...new FormData(form).getAll("part")].map((part) => String(part).trim());
    set(kind.value, [...new Set([...scenario[kind.value], parts.join(":")])]);
    form.reset();
  };
  return (
    <form class="suppose panel" onSubmit={submit}>
      <label>
        Scenario
        <select value={kind.value} onChange={({ currentTarget }) => (kind.value = currentTarget.value as Kind)}>
          <option value="fail">something fails</option>
          <option value="drain">something drains</option>
          <option value="add">a cluster is added</option>
          <option value="demand">clients send requests</option>
        </select>
      </label>
      <Parts key={kind.value} kind={kind.value} planet={planet} />
      <button type="submit" class="main">
        Simulate
      </button>
      <ul class="supposed" aria-label="Simulated changes">
        {Object.entries(scenario).flatMap(([of, entries]) =>
          entries.map((entry) => (
            <li key={`${of} ${entry}`}>
              {told(of as Kind, entry)}
              <Close
                label={`Remove ${entry}`}
                does={() =>
                  set(
                    of as Kind,
                    entries.filter((other) => other !== entry),
                  )
                }
              />
            </li>
          )),
        )}
      </ul>
    </form>
  );
}

function Parts({ kind, planet }: { kind: Kind; planet: Planet }) {
  const services = useServices() ?? [];
  const regions = [...new Set(planet.nodes.map(({ region }) => region))];
  const lists: Readonly<Record<string, readonly string[]>> = {
    "region, hub or cluster": [...regions, ...planet.nodes.map(({ id }) => id)],
    region: regions,
    from: regions,
    service: services,
  };
  const isOne = kind === "fail" || kind === "drain";
  const names: readonly string[] = isOne ? ["region, hub or cluster"] : PARTS[kind];
  return (
    <>
      {names.map((name) => (
        <label key={name}>
          {name[0]?.toUpperCase()}
          {name.slice(1)}
          <input
            name="part"
            required
            list={lists[name] && `of-${name.slice(0, 6)}`}
            pattern={isOne ? "[^,]+" : "[^:,]+"}
            title={isOne ? "no comma" : "no colon and no comma"}
            inputMode={name.includes("c") && !lists[name] && name !== "cluster" ? "numeric" : "text"}
          />
          <datalist id={`of-${name.slice(0, 6)}`}>
            {lists[name]?.map((value) => (
              <option key={value} value={value} />
            ))}
          </datalist>
        </label>
      ))}
    </>
  );
}
