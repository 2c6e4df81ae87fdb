/** Lists recent state changes of hubs and clusters. */
import { linkTo } from "../../address.ts";
import { changes } from "../../event-history.ts";
import { now } from "../../live.ts";
import { Ago } from "../../parts/ago.tsx";
import { Badge, toneOf } from "../../parts/badge.tsx";
import { Panel } from "../../parts/panel.tsx";

const SHOWN = 12;
const RECENT_MS = 900_000;

export function RecentChanges() {
  const recent = changes.value.filter(({ kind, was, now: state, at }) => {
    // Include faults from the initial snapshot, so that a page opened during an outage shows them.
    const isChange = was !== null || toneOf(state ?? "") !== "good";
    return kind !== "state" && isChange && now.value - at < RECENT_MS;
  });
  if (recent.length === 0) return null;
  return (
    <Panel title="Recent changes">
      <ol class="happened">
        {recent.slice(0, SHOWN).map(({ id, kind, name, now: state, at }) => (
          <li key={id}>
            <a href={linkTo("map", { [kind === "hubs" ? "hub" : "cluster"]: name })}>{name}</a>
            <Badge state={state ?? "gone"} tone={toneOf(state ?? "left")} />
            <Ago at={at} />
          </li>
        ))}
      </ol>
    </Panel>
  );
}
