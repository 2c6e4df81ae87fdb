/** Judges every answer of a history by the model, and names the promise that it breaks. */
import type { Flood, History, Reading } from "./history.ts";
import {
  deployedAt,
  dueFromStoredCopy,
  dueWhileHubsAnswer,
  faultsDuring,
  mayBringBack,
  mayChangeSides,
  outageDuring,
  periodsThatLookRecent,
  type Version,
  versionsOf,
  wasInUse,
} from "./model.ts";

export const RULES = [
  "never written",
  "too old",
  "outlives a redeployment",
  "outlives a rewind",
  "went back",
  "revoked token accepted",
  "stored copy too old",
  "left out",
  "unanswered",
  "round trips in turn",
  "unbounded calls",
  "unbounded writes",
] as const;
export type Rule = (typeof RULES)[number];

export interface Violation {
  readonly rule: Rule;
  readonly reading?: Reading;
  /** The answer that the same isolate gave before. */
  readonly earlier?: Reading;
  /** The answer should have been the hubs' value at this time or later. */
  readonly due?: number;
  readonly flood?: Flood;
}

/** DEPLOYMENT.md: an isolate syncs at most four times a second. */
const CALLS_PER_SECOND = 4;
/** LIMITS.md: that rate holds after a burst. */
const BURST = 20;
/** LIMITS.md: an isolate that is asked for more services loads the whole catalog instead. */
const LOADED_SERVICES = 128;
/** A request of a quiet isolate can cause a sync, a wider one, a read at a hub and a report. */
const CALLS_PER_REQUEST = 4;
/** LIMITS.md: a busy isolate writes the stored copy within about 30 s, after a pause of random length. */
const MEAN_WRITE_PAUSE_MS = 15_000;

export function check(history: History): Violation[] {
  const violations: Violation[] = [];
  const startOf = new Map<string, number>();
  for (const { isolate, start } of history.readings) if (!startOf.has(isolate)) startOf.set(isolate, start);
  for (const readings of Map.groupBy(history.readings, ({ kind, name }) => `${kind} ${name}`).values()) {
    const versions = versionsOf(history, readings[0] as Reading);
    for (const reading of readings)
      violations.push(...judge(history, reading, versions, startOf.get(reading.isolate) as number));
    for (const own of Map.groupBy(readings, ({ isolate }) => isolate).values())
      violations.push(...stepsBack(history, own, versions));
  }
  for (const visit of Map.groupBy(history.readings, ({ visit }) => visit).values())
    if (visit[0]?.start === startOf.get(visit[0]?.isolate ?? "")) violations.push(...roundTrips(history, visit));
  for (const flood of history.floods) violations.push(...excess(history, flood));
  return violations.sort((a, b) => timeOf(a) - timeOf(b));
}

export function timeOf({ reading, flood }: Violation): number {
  return reading?.start ?? flood?.start ?? 0;
}

function judge(history: History, reading: Reading, versions: readonly Version[], isolateStart: number): Violation[] {
  const outage = outageDuring(history, reading);
  const faults = faultsDuring(history, reading);
  if (reading.value === undefined) {
    if (outage) return wasInUse(history, reading, outage) ? [{ rule: "left out", reading }] : [];
    return faults.length === 0 ? [{ rule: "unanswered", reading }] : [];
  }
  const matching = versions.filter((version) => explains(version, reading));
  const newest = matching.at(-1);
  if (!newest) return [{ rule: "never written", reading }];
  const isRecent = periodsThatLookRecent(history, reading).some(({ from, until }) =>
    matching.some((version) => version.from <= until && from <= version.until),
  );
  if (isRecent) return [];
  const due = dueWhileHubsAnswer(history, reading);
  if (newest.until < due) return [{ rule: ruleOf(history, reading, newest), reading, due }];
  const deployed = deployedAt(history, reading.start);
  if (reading.isSynced && newest.until < deployed && !faults.some(({ kind }) => kind === "redeployment"))
    return [{ rule: "outlives a redeployment", reading, due: deployed }];
  const stored = outage && isolateStart >= outage.start ? dueFromStoredCopy(history, reading, outage) : -Infinity;
  return newest.until < stored ? [{ rule: "stored copy too old", reading, due: stored }] : [];
}

function explains({ value, from }: Version, reading: Reading): boolean {
  return value === reading.value && from <= reading.end;
}

function ruleOf(history: History, reading: Reading, { until, endedBy }: Version): Rule {
  if (until < deployedAt(history, reading.start)) return "outlives a redeployment";
  if (endedBy?.cause === "rewind") return "outlives a rewind";
  return reading.kind === "token" && reading.value === null ? "revoked token accepted" : "too old";
}

/** A rewind is a later change, although it brings an earlier value. So following it is no step back. */
function stepsBack(history: History, readings: readonly Reading[], versions: readonly Version[]): Violation[] {
  const violations: Violation[] = [];
  /** The answers that have raised the oldest version which the isolate can have. */
  let steps: { readonly reading: Reading; readonly index: number }[] = [];
  for (const reading of readings) {
    if (!versions.some((version) => explains(version, reading)) || mayChangeSides(history, reading)) continue;
    const last = steps.findLast((step) => step.reading.end < reading.start);
    const index = versions.findIndex((version, at) => at >= (last?.index ?? 0) && explains(version, reading));
    if (last && index < 0) {
      if (mayBringBack(history, reading)) continue;
      violations.push({ rule: "went back", reading, earlier: last.reading });
      steps = [];
    } else if (index > (steps.at(-1)?.index ?? 0)) steps.push({ reading, index });
  }
  return violations;
}

/** The first visit of an isolate waits once for all flags of a folder. */
function roundTrips(history: History, visit: readonly Reading[]): Violation[] {
  const waited = visit.filter(
    (it) => it.kind === "flag" && it.hasWaitedForHub && faultsDuring(history, it).length === 0,
  );
  const folders = Map.groupBy(waited, ({ name }) => name.slice(0, name.lastIndexOf("/")));
  return [...folders.values()].flatMap(([earlier, reading]) =>
    earlier && reading ? [{ rule: "round trips in turn", reading, earlier }] : [],
  );
}

/** The bounds depend on the isolates and the time, but not on the number of names. */
function excess(history: History, flood: Flood): Violation[] {
  const { dataCentre, start, end, hubCalls, kvWrites } = flood;
  if (end === Infinity || faultsDuring(history, { kind: "route", start, end }).length > 0) return [];
  // The background work of a request can follow half a minute later.
  const near = history.readings.filter(
    (it) => it.dataCentre === dataCentre && it.end > start - 30_000 && it.start < end,
  );
  const requests = Array.from(Map.groupBy(near, ({ isolate }) => isolate).values(), ({ length }) => length);
  const sum = (bound: (count: number) => number): number => requests.reduce((all, count) => all + bound(count), 0);
  const burst = BURST + (flood.loadsServices ? LOADED_SERVICES : 0);
  const calls = sum((count) => Math.min(count * CALLS_PER_REQUEST, burst + (CALLS_PER_SECOND * (end - start)) / 1_000));
  const writes = sum((count) => Math.min(count, 1 + (end - start) / MEAN_WRITE_PAUSE_MS));
  return [
    ...(hubCalls > calls ? [{ rule: "unbounded calls", flood } as const] : []),
    ...(kvWrites > writes ? [{ rule: "unbounded writes", flood } as const] : []),
  ];
}
