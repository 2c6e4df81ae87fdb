import { linkTo } from "../../address.ts";
import { Meter, percent, shares } from "../../parts/meter.tsx";
import { Panel } from "../../parts/panel.tsx";
import { ADDED_LATENCY, Warnings } from "../../parts/prediction.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { counted } from "../../parts/wording.ts";
import { type Consequences as Found, MOST_LISTED } from "./scenario.ts";

const SHOWN = 8;

export function Consequences({ of }: { of: Found }) {
  const { moves, loads, warnings, unserved, totals, latency_ms: latency, merged_within_km: mergedKm } = of;
  const busier = loads.filter(({ in_flight }) => in_flight.after > in_flight.before);
  const { overloaded = 0, moved_in_flight: moving = 0 } = totals ?? {};
  return (
    <>
      <dl class="outcome">
        <Outcome name="Rerouted (in flight)" value={counted(Math.round(moving), "request")} />
        <Outcome
          name="Over capacity (in flight)"
          value={counted(Math.ceil(unserved.after), "request")}
          isBad={unserved.after > unserved.before}
        />
        <Outcome name="Overloaded" value={counted(overloaded, "cluster")} isBad={overloaded > 0} />
        <Outcome name="Mean round trip" value={change(latency.before.mean, latency.after.mean)} />
        <Outcome name="Round trip, p95" value={change(latency.before.p95, latency.after.p95)} />
      </dl>
      <Warnings of={warnings} total={totals?.warnings} />
      {moves.some(({ is_assumed }) => is_assumed) && (
        <p class="dim">Where no traffic is known, one request is assumed, to show where clients would go.</p>
      )}
      {mergedKm && <p class="dim">This is an estimate. Clients up to {mergedKm} km apart were routed together.</p>}
      {totals && Math.max(totals.moves, totals.loads) > MOST_LISTED && (
        <p class="dim">
          The tables have the most important of {counted(totals.moves, "move")} and{" "}
          {counted(totals.loads, "changed load")}.
        </p>
      )}
      <div class="found">
        <Panel title="Rerouted traffic">
          {moves.length === 0 ? (
            <p class="dim">No traffic is rerouted.</p>
          ) : (
            <Table
              caption="Rerouted traffic"
              most={SHOWN}
              columns={MOVES}
              rows={moves}
              keyOf={({ from, service }) => `${from} ${service}`}
            />
          )}
        </Panel>
        <Panel title="Clusters with more load">
          {busier.length === 0 ? (
            <p class="dim">No cluster gets more load.</p>
          ) : (
            <Table
              caption="Clusters with more load"
              most={SHOWN}
              columns={LOADS}
              rows={busier}
              keyOf={({ cluster_id, service }) => `${cluster_id} ${service}`}
            />
          )}
        </Panel>
      </div>
    </>
  );
}

function Outcome({ name, value, isBad = false }: { name: string; value: string | number; isBad?: boolean }) {
  return (
    <div class={isBad ? "bad" : undefined}>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}

const ms = (value: number | null): string => (value === null ? "–" : `${Math.round(value)}`);
const change = (before: number | null, after: number | null): string => `${ms(before)} → ${ms(after)} ms`;

const MOVES: readonly Column<Found["moves"][number]>[] = [
  { title: "Clients of", cell: ({ from }) => from },
  { title: "Service", cell: ({ service }) => service },
  { title: "Requests", isNumber: true, cell: ({ in_flight }) => Math.round(in_flight) },
  { title: "New destination", cell: ({ after }) => shares(after) || <strong class="bad">none</strong> },
  ADDED_LATENCY,
];

const LOADS: readonly Column<Found["loads"][number]>[] = [
  { title: "Cluster", cell: ({ cluster_id }) => <a href={linkTo("map", { cluster: cluster_id })}>{cluster_id}</a> },
  { title: "Service", cell: ({ service }) => service },
  { title: "Load now", isNumber: true, cell: ({ load }) => (load ? percent(load.before) : "–") },
  {
    title: "Load after",
    cell: ({ load, in_flight }) =>
      load ? <Meter part={load.after} says={percent(load.after)} /> : `${Math.ceil(in_flight.after)} in flight`,
  },
];
