/** The table of incidents, for the list of all and for those of a service or a cluster. */
import type { IncidentAnswer } from "../../../hub-core/services/incidents/index.ts";
import { linkTo } from "../address.ts";
import { amount } from "../figures.ts";
import { now } from "../live.ts";
import { type IncidentQuery, useIncidents } from "../traffic.ts";
import { ago } from "./ago.tsx";
import { Badge } from "./badge.tsx";
import { Notice } from "./notice.tsx";
import { Panel } from "./panel.tsx";
import { type Column, Table } from "./table.tsx";
import { clockTime } from "./wording.ts";

export function Incidents({ title, query, most }: { title: string; query: IncidentQuery; most: number }) {
  const { data, problem } = useIncidents(query);
  return (
    <Panel title={title} aside={data?.next_cursor && <span>the latest {data.incidents.length}</span>}>
      <Notice problem={problem} />
      {data?.incidents.length === 0 && <p class="dim">No incident was recorded.</p>}
      {data && data.incidents.length > 0 && (
        <Table caption={title} columns={COLUMNS} rows={data.incidents} keyOf={({ id }) => id} most={most} />
      )}
    </Panel>
  );
}

export function IncidentState({ of: { state, severity } }: { of: IncidentAnswer }) {
  return state === "open" && severity === "warning" ? <Badge state={state} tone="doubtful" /> : <Badge state={state} />;
}

/** The length of a period, or its length so far. */
export function lasted(from: string, until: string | null): string {
  return ago((until === null ? now.value : Date.parse(until)) - Date.parse(from));
}

const COLUMNS: readonly Column<IncidentAnswer>[] = [
  {
    title: "Incident",
    cell: ({ id, summary }) => (
      <a class="sentence" href={linkTo("incidents", { id })}>
        {summary}
      </a>
    ),
  },
  { title: "State", cell: (incident) => <IncidentState of={incident} /> },
  { title: "Began", cell: ({ began_at }) => clockTime(Date.parse(began_at)) },
  { title: "Open for", isNumber: true, cell: ({ began_at, ended_at }) => lasted(began_at, ended_at) },
  { title: "Failed requests", isNumber: true, cell: ({ traffic }) => amount(traffic.failed) },
];
