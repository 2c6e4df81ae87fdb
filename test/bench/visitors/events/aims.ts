/** The promises to a service's visitors. They hold for each seed, unless they name a median or a mean. */
import { median } from "../../table.ts";
import type { Result } from "./figures.ts";
import { EVENTS, type Promised, type Run, SETTINGS } from "./list.ts";

/** The figures of version 0.5.0, by `nameOf`, for the seeds from 1 on. */
export type Released = Readonly<Record<string, readonly Pick<Result, "hubCalls" | "moved">[]>>;

type Aim = readonly [what: string, measured: number, limit: number];
export type Figure = { [Key in keyof Result]-?: Result[Key] extends number ? Key : never }[keyof Result];

/** Another order of the same random numbers changes the calls by about this share. */
const CALLS_NOISE = 0.03;
/** It changes the moved visitors by about this many points. */
const MOVED_NOISE = 1;

export const nameOf = ({ event, setting }: Run): string => `${event}, ${setting}`;
export const mean = (all: readonly number[]): number => all.reduce((sum, it) => sum + it, 0) / all.length;

/** Takes the seeds of one event in one setting. A figure without visits, as in a shortened run, misses no aim. */
export function missedAims(seeds: readonly Result[], released: Released): string[] {
  const [run] = seeds as [Result];
  const { promised, intruder, isRelease } = EVENTS[run.event];
  const of = (figure: Figure): number[] => seeds.map((it) => it[figure]).filter((it) => !Number.isNaN(it));
  const worst = (figure: Figure): number => Math.max(...of(figure));
  const before = (figure: "hubCalls" | "moved"): number =>
    mean(releasedOf(seeds, released).map((it) => it?.[figure] ?? Number.NaN));
  const aims: Record<Promised, Aim[]> = {
    avoided: [
      ["% harmed in the first minute", worst("harmedFirst"), 20],
      ["% harmed afterwards", worst("harmedLater"), 5],
    ],
    left: [
      ["% of the reads that fail or wait over 5 s", worst("stuckReads"), 3],
      ["seconds until it is over", worst("stuckUntilS"), 15],
    ],
    served: [["failed visits while a copy works", worst("unserved"), 0]],
    spread: [["% harmed, as the median", median(of("harmed")), 35]],
    back: [["% not back after a minute", 100 - Math.min(...of("back")), 10]],
    calm: [
      ["% moved", worst("moved"), 1],
      ["calls to hubs in a minute, as the mean", mean(of("hubCalls")), before("hubCalls") * (1 + CALLS_NOISE)],
    ],
    "no-worse": [["% moved, as the mean", mean(of("moved")), before("moved") + MOVED_NOISE]],
    unmoved: [["% moved", worst("moved"), 0]],
    unnoticed: [
      ["moved requests", worst("movedRequests"), 0],
      ["doubled requests", worst("doubled"), 0],
      ["requests that were retried after an error", worst("retried"), 0],
      ["cut requests", worst("cut"), 0],
      ["canaries that were not promoted", seeds.filter(({ canary }) => isRelease && canary !== "promoted").length, 0],
    ],
    contained: [
      ["% harmed after the first minute", worst("harmedLater"), 5],
      ["alerts", worst("alerts"), 1],
      ["runs without an alert", of("alerts").filter((it) => it === 0).length, 0],
    ],
    unamplified: [["requests for 100 visits", 100 * worst("requestsPerVisit"), 130]],
  };
  const always: Aim[] = [
    ["writes that arrived twice", worst("writtenTwice"), 0],
    ["runs whose intruder reached no copy", intruder ? of("intrusions").filter((it) => it === 0).length : 0, 0],
  ];
  return [...always, ...(SETTINGS[run.setting].isJudged ? aims[promised] : [])]
    .filter(([, measured, limit]) => measured > limit)
    .map(([what, measured, limit]) => `${what}: ${+measured.toFixed(1)}, expected at most ${+limit.toFixed(1)}`);
}

/** A run of another duration, or with a seed that was not recorded, has nothing to be compared with. */
export function releasedOf(runs: readonly Run[], released: Released): (Released[string][number] | undefined)[] {
  return runs.map((run) =>
    run.seconds === EVENTS[run.event].seconds ? released[nameOf(run)]?.[run.seed - 1] : undefined,
  );
}

export function isComparedWithRelease({ event, setting }: Run): boolean {
  return ["calm", "no-worse"].includes(EVENTS[event].promised) && SETTINGS[setting].isJudged === true;
}
