/** Describes a violation by the few events that explain it. */
import { timeOf, type Violation } from "./check.ts";
import { type History, isSameItem, type Reading } from "./history.ts";

type Line = readonly [at: number, text: string];

const CHANGES_SHOWN = 4;

export function excerpt(history: History, violation: Violation): string {
  const { reading, earlier, due, flood } = violation;
  const at = timeOf(violation);
  const dataCentre = (reading ?? flood)?.dataCentre;
  const changes = history.changes.filter((it) => reading && isSameItem(it, reading) && it.start <= reading.end);
  const source = changes.findLast(({ value }) => value === reading?.value);
  const lines: Line[] = [
    ...events({ ...history, clockSteps: history.clockSteps.filter((it) => it.dataCentre === dataCentre), floods: [] }),
    ...changes
      .filter((it, index) => it === source || changes[index - 1] === source || index >= changes.length - CHANGES_SHOWN)
      .map(({ start, cause, value, reached }): Line => [start, `${cause}: ${value}, at the hubs by ${clock(reached)}`]),
  ].filter(([time]) => time <= (reading?.end ?? at));
  if (earlier) lines.push(lineOf(earlier));
  if (reading) lines.push(lineOf(reading));
  if (flood) lines.push(...events({ ...history, faults: [], rollbacks: [], clockSteps: [], floods: [flood] }));
  const demand = due === undefined ? "" : `, expected the value of ${clock(due)} or later`;
  return `${violation.rule}${demand}\n${format(lines)}`;
}

/** Lists all faults of a history. */
export function timeline(history: History): string {
  return format(events(history));
}

function events({ faults, rollbacks, clockSteps, floods }: History): Line[] {
  return [
    ...faults.map(({ start, end, settled, kind, detail }): Line => {
      return [start, `${kind} (${detail})${end > start ? ` until ${clock(end)}` : ""}, settled at ${clock(settled)}`];
    }),
    ...rollbacks.map(({ at, detail }): Line => [at, detail]),
    ...clockSteps.map(
      ({ at, dataCentre, errorMs }): Line => [at, `${dataCentre} has a clock error of ${errorMs / 1_000} s`],
    ),
    ...floods.map(({ start, end, dataCentre, hubCalls, kvWrites }): Line => {
      return [
        start,
        `many names in ${dataCentre} until ${clock(end)}: ${hubCalls} calls to hubs, ${kvWrites} writes to KV`,
      ];
    }),
  ];
}

function lineOf({ start, end, isolate, kind, name, value, error, isSynced }: Reading): Line {
  const answer = `${error ?? value}${isSynced === undefined ? "" : `, synced ${isSynced}`}`;
  return [start, `> ${isolate} answers ${kind} ${name}: ${answer} (${end - start} ms)`];
}

function format(lines: readonly Line[]): string {
  const sorted = lines.toSorted(([one], [other]) => one - other);
  return sorted.map(([at, text]) => `    ${clock(at)}  ${text}`).join("\n");
}

function clock(ms: number): string {
  return Number.isFinite(ms) ? new Date(ms).toISOString().slice(14, 21) : "the end";
}
