/** Shows concurrent writes to eventual keys and their resolution. Authorised users can pick another value. */
import { answer, api } from "../../api.ts";
import { useLive } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { useAttempt } from "../../parts/attempt.ts";
import { Badge } from "../../parts/badge.tsx";
import { Notice } from "../../parts/notice.tsx";
import { Panel } from "../../parts/panel.tsx";
import { Value } from "../../parts/value.tsx";
import { mayWrite } from "../../session.ts";
import { changeKey, EVENTUAL, readKey } from "./keys.ts";

interface Conflict {
  readonly conflict_id: string;
  readonly key: string;
  readonly type: "lww" | "mv" | "map";
  readonly field?: string;
  readonly strategy: string;
  readonly versions: readonly Version[];
  readonly settled_by: string | null;
  readonly noticed_at: string;
  readonly resolved_at: string | null;
}

interface Version {
  readonly value: unknown;
  readonly hub_id: string;
  readonly written_at: string;
  readonly clock: string;
}

export function Conflicts({ prefix }: { prefix: string }) {
  const { data, problem } = useLive(`conflicts ${prefix}`, () =>
    answer(api.state.conflicts.$get({ query: { prefix, limit: "50" } })),
  );
  const conflicts = (data?.conflicts ?? []) as unknown as readonly Conflict[];
  const open = conflicts.filter(({ resolved_at }) => resolved_at === null).length;
  return (
    <Panel title="Conflicts" aside={data && <span>{open === 0 ? "none open" : `${open} open`}</span>}>
      <Notice problem={problem} />
      {data && conflicts.length === 0 && <p class="hint">No conflicting writes.</p>}
      {conflicts.map((conflict) => (
        <Settlement key={conflict.conflict_id} of={conflict} />
      ))}
    </Panel>
  );
}

function Settlement({ of }: { of: Conflict }) {
  const { key, field, strategy, versions, settled_by, noticed_at, resolved_at } = of;
  const { attempt, problem } = useAttempt();
  const choose = (value: unknown): Promise<void> => attempt(async () => changeKey(key, await settling(of, value)));
  return (
    <article class="conflict" aria-label={`Conflict of ${key}`}>
      <header>
        <h3>{field === undefined ? key : `${key}, ${field}`}</h3>
        <Badge state={resolved_at === null ? "open" : "resolved"} tone={resolved_at === null ? "doubtful" : "good"} />
        <span class="dim">
          {strategy.replaceAll("_", " ")}, <Ago at={noticed_at} />
        </span>
      </header>
      <ul class="versions">
        {versions.map(({ value, hub_id, written_at, clock }) => (
          <li key={clock} class={clock === settled_by ? "chosen" : undefined}>
            <Value of={value} />
            <p class="dim">
              at {hub_id}, <Ago at={written_at} />
              {clock === settled_by && " (current value)"}
            </p>
            {resolved_at === null && clock !== settled_by && mayWrite(key) && (
              <button type="button" onClick={() => choose(value)}>
                Use this value
              </button>
            )}
          </li>
        ))}
      </ul>
      <Notice problem={problem.value} />
    </article>
  );
}

/** Builds a write that supersedes all conflicting versions. */
async function settling({ type, key, field }: Conflict, value: unknown): Promise<object> {
  if (type === "map") return { type, op: "put", field, value };
  if (type === "lww") return { type, op: "set", value };
  const now = await readKey(key, EVENTUAL);
  return { type, op: "set", value, context: now?.context };
}
