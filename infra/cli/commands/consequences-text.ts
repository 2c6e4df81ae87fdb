/** Shows the result of a simulation: the clients that move, their added latency, and the loads afterwards. */
import type { Consequences } from "../../../client/answers.ts";
import { gravestFirst } from "../../../lib/moves.ts";
import { andMore, type Column, firstOf, percent, table, wrapped } from "../table.ts";

type Move = Consequences["moves"][number];
type Load = Consequences["loads"][number];

const MOST_MOVES = 30;
const MOST_LOADS = 20;
const MOST_WARNINGS = 10;
const WORTH_TELLING = 0.01;
const ms = (value: number | null): string => (value === null ? "-" : `${Math.round(value)} ms`);

const amount = (value: number): string => String(Number(value.toFixed(value < 10 ? 1 : 0)));

export function consequencesText(consequences: Consequences): string {
  const { moves, loads, filled, unserved, latency_ms: latency, uncounted_regions: uncounted } = consequences;
  const { before, after } = latency;
  const lines = [moves.length === 0 ? "no clients are rerouted" : movesTable(moves), ""];
  if (loads.length > 0) lines.push(loadsTable(loads), "");
  if (before.mean !== null || after.mean !== null)
    lines.push(`round trip: mean ${ms(before.mean)} → ${ms(after.mean)}, p95 ${ms(before.p95)} → ${ms(after.p95)}`);
  // `filled` stops at 99 %.
  const wanted = new Map(loads.map(({ cluster_id, service, load }) => [`${cluster_id}/${service}`, load?.after]));
  const full = filled
    .filter(({ overloaded }) => overloaded)
    .map((one) => ({ ...one, load_after: wanted.get(`${one.cluster_id}/${one.service}`) ?? one.load_after }));
  if (full.length > 0)
    lines.push(
      `full: ${firstOf(
        full.map((one) => `${one.cluster_id} ${percent(one.load_before)} → ${percent(one.load_after)}`),
        MOST_LOADS,
      ).join(", ")}`,
    );
  if (unserved.after > unserved.before)
    lines.push(
      `requests in flight with no cluster left: ${Math.ceil(unserved.after - unserved.before)}. Add a cluster or raise a capacity.`,
    );
  if (consequences.merged_within_km)
    lines.push(
      `note: this is an estimate, because clients up to ${consequences.merged_within_km} km apart were routed together`,
    );
  if (uncounted.length > 0) lines.push(`note: the requests that were counted in ${uncounted.join(", ")} are missing`);
  return [...lines, ...warningLines(consequences)].join("\n").trimEnd();
}

export function warningLines({ warnings = [] }: Pick<Consequences, "warnings">): string[] {
  const more = warnings.length > MOST_WARNINGS ? [`and ${warnings.length - MOST_WARNINGS} more`] : [];
  return [...warnings.slice(0, MOST_WARNINGS).map(({ message }) => message), ...more].map((line) => `warning: ${line}`);
}

function loadsTable(loads: readonly Load[]): string {
  const change = ({ before, after }: Load["rps"], text: (value: number) => string): string =>
    `${text(before)} → ${text(after)}`;
  const columns: Column<Load>[] = [
    { title: "cluster", value: ({ cluster_id }) => cluster_id },
    { title: "service", value: ({ service }) => service },
    { title: "requests/s", value: ({ rps }) => (rps.before + rps.after > 0 ? change(rps, amount) : null), spare: 1 },
    { title: "in flight", value: ({ in_flight }) => change(in_flight, amount), spare: 2 },
    { title: "load", value: ({ load }) => (load ? change(load, percent) : "no capacity is known") },
  ];
  const more = andMore(loads.length - MOST_LOADS);
  return [table(columns, loads.slice(0, MOST_LOADS)), ...more].join("\n");
}

export function movesTable(moves: readonly Move[]): string {
  const columns: Column<Move>[] = [
    { title: "clients of", value: ({ from }) => from },
    { title: "service", value: ({ service }) => service },
    { title: "requests/s", value: ({ rps }) => (rps ? amount(rps) : null), align: "right", spare: 2 },
    {
      title: "in flight",
      value: (move) => (move.is_assumed ? null : amount(move.in_flight)),
      align: "right",
      spare: 1,
    },
    { title: "now", value: (move) => shares(move.before) },
    { title: "after", value: (move) => shares(move.after) || "nowhere" },
    { title: "latency", value: ({ added_ms = null }) => (added_ms === null ? null : signed(added_ms)), align: "right" },
  ];
  const shown = moves.length > MOST_MOVES ? gravestFirst(moves).slice(0, MOST_MOVES) : moves;
  return [
    table(columns, shown),
    ...andMore(moves.length - MOST_MOVES),
    ...notes(moves).map((note) => wrapped(note, "  ")),
  ].join("\n");
}

function signed(value: number): string {
  return `${Math.round(value) < 0 ? "-" : "+"}${ms(Math.abs(value))}`;
}

const NOTES: readonly (readonly [string, string])[] = [
  ["spread", "Clusters with nearly the same score share clients by weight and free capacity."],
  ["room", "A cluster that is full, drained or lost passes clients on to the nearest with room."],
  ["assumed", "Where no traffic is known, clients are assumed next to each cluster."],
];

/** Footnotes that explain where clients come from, and why they go to several clusters. */
function notes(moves: readonly Move[]): string[] {
  const reasons = new Set<string | null>(moves.flatMap(({ by }) => (by ? [by.before, by.after] : [])));
  if (moves.some(({ is_assumed }) => is_assumed)) reasons.add("assumed");
  return NOTES.flatMap(([reason, note]) => (reasons.has(reason) ? [note] : []));
}

/** Formats traffic shares. The API lists only the largest, so the remainder is shown as "others". */
function shares(parts: Readonly<Record<string, number>>): string {
  const all = Object.entries(parts);
  const rest = 1 - all.reduce((sum, [, part]) => sum + part, 0);
  if (all.length > 0 && rest >= WORTH_TELLING) all.push(["others", rest]);
  const sorted = all.sort(([, a], [, b]) => b - a);
  return sorted.map(([id, part]) => (sorted.length === 1 ? id : `${id} ${percent(part)}`)).join(", ");
}
