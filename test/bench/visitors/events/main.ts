/** Selects the runs of the events, measures them, and prints their table. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { chosen, measured, refuse } from "../../bill/rows.ts";
import { printReport } from "../../table.ts";
import { isComparedWithRelease, nameOf } from "./aims.ts";
import type { Result } from "./figures.ts";
import { EVENTS, type EventName, isPossible, type Run, SETTINGS, type SettingName } from "./list.ts";
import released from "./released.json" with { type: "json" };
import { lineOf, reportOf } from "./report.ts";

export interface EventOptions {
  readonly events?: string | undefined;
  readonly settings?: string | undefined;
  readonly seconds?: string | undefined;
  readonly processes?: string | undefined;
  readonly timeline: boolean;
  readonly workerd: boolean;
  readonly write: boolean;
  readonly quick: boolean;
  readonly json: boolean;
}

const NAMES = Object.keys(EVENTS) as EventName[];
const SIMULATED = (Object.keys(SETTINGS) as SettingName[]).filter((it) => /^(worker|site)$/.test(SETTINGS[it].front));
const JUDGED = SIMULATED.filter((it) => SETTINGS[it].isJudged);
const QUICK_EVENTS: readonly EventName[] = ["answers-500", "slow", "hangs", "checks-fail", "repaired", "nothing"];
/** Real copies can neither refuse nor drop connections, and no intruder comes. A recurring event would never end. */
const REAL_EVENTS: readonly EventName[] = [
  "answers-500",
  "slow",
  "answers-503",
  "pages-hang",
  "hangs",
  "checks-fail",
  "nothing",
];
const REAL_SETTINGS: readonly SettingName[] = ["quiet", "busy", "caddy", "haproxy"];

export function wholeNumber(option: string, given: string): number {
  return /^[1-9]\d*$/.test(given)
    ? Number(given)
    : refuse(`--${option} takes a whole number of at least 1, not ${given}`);
}

/** A promise stands for all of its events. */
function eventsOf({ events, workerd, quick }: EventOptions): readonly EventName[] {
  if (workerd) return chosen("events", events, REAL_EVENTS) ?? REAL_EVENTS.slice(0, 2);
  const promises = [...new Set(NAMES.map((it) => EVENTS[it].promised))];
  const names = chosen("events", events, ["all", ...promises, ...NAMES]) ?? (quick ? QUICK_EVENTS : NAMES);
  return NAMES.filter((event) => names.some((name) => [event, EVENTS[event].promised, "all"].includes(name)));
}

/** Returns whether all aims are met. */
export async function judgeEvents(options: EventOptions, seeds: readonly number[]): Promise<boolean> {
  const { workerd, quick } = options;
  const usual = workerd ? REAL_SETTINGS : quick ? JUDGED.slice(0, 1) : JUDGED;
  const settings = chosen("settings", options.settings, workerd ? REAL_SETTINGS : SIMULATED) ?? usual;
  const seconds = options.seconds === undefined ? undefined : wholeNumber("seconds", options.seconds);
  const processes = options.processes === undefined ? undefined : wholeNumber("processes", options.processes);
  if (options.write && (workerd || seconds || seeds[0] !== 1))
    refuse(
      "--write records simulated runs of the usual length from seed 1 on. Remove --workerd, --seconds and --seed.",
    );
  const runs = eventsOf(options).flatMap((event) =>
    settings
      .filter((setting) => isPossible(event, setting))
      .flatMap((setting) =>
        seeds.map((seed): Run => ({ event, setting, seed, seconds: seconds ?? EVENTS[event].seconds })),
      ),
  );
  if (runs.length === 0) refuse("A site has no filters. Name another setting for these events.");
  const show = (result: Result): void => console.error(lineOf(result, options.timeline));
  const results = workerd
    ? await (await import("./real.ts")).measuredInRealTime(runs, show)
    : await measured("visitors/events/simulated.ts", runs, show, processes);
  if (options.write) record(results);
  const title = `Events at the copies, ${workerd ? "in real time" : "simulated"}, with the seeds ${seeds.join(", ")}`;
  const { report, missed } = reportOf(title, results, workerd ? null : released);
  printReport(report, options.json);
  return missed.length === 0;
}

function record(results: readonly Result[]): void {
  const rows = Array.from(Map.groupBy(results.filter(isComparedWithRelease), nameOf), ([name, seeds]) => [
    name,
    seeds.map(({ hubCalls, moved }) => ({ hubCalls, moved: +moved.toFixed(1) })),
  ]);
  const all = { ...released, ...Object.fromEntries(rows) };
  writeFileSync(join(import.meta.dirname, "released.json"), `${JSON.stringify(all)}\n`);
}
