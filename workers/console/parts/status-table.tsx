/** A table of sites or services, with their state and their traffic now, today and yesterday. */
import type { VNode } from "preact";
import type { Traffic } from "../../../hub-core/services/traffic/answers.ts";
import { linkTo } from "../address.ts";
import { amount, dayOf, milliseconds, sumOf, type Tally, type Trend, tallyOf } from "../figures.ts";
import { isOut, type StatusRow } from "../status-rows.ts";
import { useTraffic } from "../traffic.ts";
import { Badge } from "./badge.tsx";
import { Notice } from "./notice.tsx";
import { Panel } from "./panel.tsx";
import { Sparkline } from "./sparkline.tsx";
import { type Column, Table } from "./table.tsx";
import { Errors } from "./traffic.tsx";
import "./status-table.css";

interface StatusTableProps {
  readonly noun: "Site" | "Service";
  readonly rows: readonly StatusRow[];
  readonly recent: Traffic | null;
  /** The columns that follow the state. */
  readonly details: readonly Column<StatusRow>[];
  readonly hasNamespaces: boolean;
  readonly most: number;
  /** Says what the table leaves out. */
  readonly hint?: string | false;
}

export function StatusTable({ noun, rows, recent, details, hasNamespaces, most, hint }: StatusTableProps): VNode {
  // Yesterday began up to 49 hours ago, if the clocks were set back in between.
  const days = useTraffic({ since: "49h", step: "hour", clusters: "failing" }, 30_000);
  const name = ({ name, namespace, service }: StatusRow): VNode => (
    <>
      {service ? <a href={linkTo("service", { name: service, namespace })}>{name}</a> : name}{" "}
      {hasNamespaces && <span class="namespace">{namespace}</span>}
    </>
  );
  return (
    <Panel title={`${noun}s`} aside={<span>"Now" is the last 3 minutes. Errors are 5xx or broken.</span>}>
      {recent && <Notice problem={days.problem} />}
      <Table
        caption={`${noun}s`}
        most={most}
        rows={rows}
        keyOf={(row) => `${row.namespace} ${row.name}`}
        isAlarming={isOut}
        columns={[
          { title: noun, cell: name },
          { title: "State", cell: ({ state }) => <Badge state={state} /> },
          ...details,
          ...figures(recent, days.data),
        ]}
      />
      {hint && <p class="hint">{hint}</p>}
    </Panel>
  );
}

function figures(recent: Traffic | null, days: Traffic | null): Column<StatusRow>[] {
  const trendOf = (row: StatusRow, traffic: Traffic): Trend => row.countedIn(traffic).flatMap(({ trend }) => trend);
  const day = (daysAgo: number) => (row: StatusRow) => days && dayOf(trendOf(row, days), days.until, daysAgo);
  const latency = (row: StatusRow): string => {
    const all = recent ? row.countedIn(recent).flatMap(({ latency_ms }) => latency_ms?.p95 ?? []) : [];
    return all.length > 0 ? milliseconds(Math.max(...all)) : "–";
  };
  return [
    requests("Requests now", (row) => recent && sumOf(row.countedIn(recent).map(tallyOf))),
    { title: "p95", isNumber: true, cell: latency },
    requests("Today", day(0)),
    requests("Yesterday", day(1)),
    { title: "Last 2 days", cell: (row) => days && <Sparkline trend={trendOf(row, days)} over={days} /> },
  ];
}

/** A column of requests, with their errors below. */
function requests(title: string, tallyFor: (row: StatusRow) => Tally | null): Column<StatusRow> {
  const cell = (row: StatusRow) => {
    const tally = tallyFor(row);
    if (!tally) return "–";
    return (
      <>
        {amount(tally.requests)}
        {tally.errors > 0 && (
          <small class="errors">
            errors: <Errors of={tally} />
          </small>
        )}
      </>
    );
  };
  return { title, isNumber: true, cell };
}
