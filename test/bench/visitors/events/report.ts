/** Puts the seeds of each event and setting into one row. */
import { median, type Report, thisMachine } from "../../table.ts";
import { type Figure, isComparedWithRelease, mean, missedAims, nameOf, type Released, releasedOf } from "./aims.ts";
import type { Result } from "./figures.ts";
import { EVENTS, type Promised, SETTINGS } from "./list.ts";

type Seeds = readonly [Result, ...Result[]];

const text = (value: number): string => (Number.isNaN(value) ? "-" : String(+value.toFixed(value < 10 ? 1 : 0)));

/** The mean, and the worst seed in brackets. */
function cell(seeds: Seeds, figure: Figure, worst = Math.max): string {
  const values = seeds.map((it) => it[figure]).filter((it) => !Number.isNaN(it));
  const usual = text(mean(values));
  const extreme = text(worst(...values));
  if (values.length === 0 || usual === extreme) return usual;
  return `${usual} (${extreme})`;
}

const PARTICULARS: Partial<Record<Promised, (seeds: Seeds) => string>> = {
  left: (seeds) => `${cell(seeds, "stuckReads")} % stuck, until ${cell(seeds, "stuckUntilS")} s`,
  served: (seeds) => `${cell(seeds, "unserved")} unserved`,
  spread: (seeds) => `median ${text(median(seeds.map(({ harmed }) => harmed)))} % harmed`,
  back: (seeds) => `${cell(seeds, "back", Math.min)} % back`,
  unnoticed: (seeds) =>
    [
      `${cell(seeds, "movedRequests")} moved`,
      `${cell(seeds, "doubled")} doubled`,
      `${cell(seeds, "retried")} retried`,
      `${cell(seeds, "cut")} cut`,
      ...new Set(seeds.flatMap(({ canary }) => canary ?? [])),
    ].join(", "),
  contained: (seeds) => `${cell(seeds, "alerts")} alerts`,
  unamplified: (seeds) => `${Math.max(...seeds.map((it) => it.requestsPerVisit)).toFixed(2)} requests a visit`,
};

function toldOf(seeds: Seeds): string {
  const told = seeds.filter(({ toldS }) => !Number.isNaN(toldS)).length;
  return cell(seeds, "toldS") + (told > 0 && told < seeds.length ? `, ${told} of ${seeds.length}` : "");
}

const COLUMNS: Readonly<Record<string, (seeds: Seeds) => string>> = {
  event: ([run]) => nameOf(run),
  "first minute": (seeds) => cell(seeds, "harmedFirst"),
  later: (seeds) => cell(seeds, "harmedLater"),
  moved: (seeds) => cell(seeds, "moved"),
  "lost, s": (seeds) => text(mean(seeds.map(({ lostS }) => lostS))),
  calls: (seeds) => text(mean(seeds.map(({ hubCalls }) => hubCalls))),
  checks: (seeds) => text(mean(seeds.map(({ checks, seconds }) => (60 * checks) / seconds))),
  "told, s": toldOf,
  also: (seeds) => PARTICULARS[EVENTS[seeds[0].event].promised]?.(seeds) ?? "",
};

const LEGEND = [
  "Cells have the mean, and the worst seed in brackets. They count the visits near the copy that has the event",
  "first minute, later: % of the visits that failed or were over 1 s late. lost: the sum of their waits",
  "moved: % that another copy answered. calls, checks: to hubs and to copies, in a minute. told: the first alert that names the copy",
  "stuck: reads of the first minute that failed or waited over 5 s. until: the last such visit",
  "unserved: failed visits, from 3 s after a copy listens. back: visits at the copy, from a minute after its repair",
  "moved, under also: requests at another copy than their client's first. doubled: they arrived twice. retried: the same, after an error",
  "cut: requests that got another status than in the control, which sends them directly",
];

export function lineOf(result: Result, hasTimeline: boolean): string {
  const [name, ...cells] = Object.values(COLUMNS).map((column) => column([result]));
  const line = `${name}, seed ${result.seed} | ${cells.join(" | ")}`;
  if (!hasTimeline) return line;
  const steps = (figure: "harmed" | "moved"): string =>
    result.steps.map((step) => text(Math.round(step[figure])).padStart(4)).join("");
  const kinds = Object.entries(result.harmedByKind).map(([kind, harmed]) => `${kind} ${text(harmed)}`);
  return `${line}\n  % harmed${steps("harmed")}   (${kinds.join(", ")})\n  % moved ${steps("moved")}`;
}

/** `released` is null for runs in real time, whose calls are not counted. */
export function reportOf(
  title: string,
  results: readonly Result[],
  released: Released | null,
): { report: Report; missed: string[] } {
  const rows = [...Map.groupBy(results, nameOf).values()] as unknown as Seeds[];
  const verdictOf = (seeds: Seeds): string =>
    missedAims(seeds, released ?? {}).length > 0 ? "MISSED" : SETTINGS[seeds[0].setting].isJudged ? "met" : "-";
  const missed = rows.flatMap((seeds) =>
    missedAims(seeds, released ?? {}).map((it) => `MISSED in ${nameOf(seeds[0])}: ${it}`),
  );
  const uncompared = rows
    .filter((seeds) => released && isComparedWithRelease(seeds[0]) && releasedOf(seeds, released).includes(undefined))
    .map(([run]) => `NOT COMPARED with 0.5.0, which was not recorded for these seeds and seconds: ${nameOf(run)}`);
  const report = {
    title,
    machine: thisMachine(),
    columns: [...Object.keys(COLUMNS), "aims"],
    rows: rows.map((seeds) => [...Object.values(COLUMNS).map((column) => column(seeds)), verdictOf(seeds)]),
    notes: [...LEGEND, ...uncompared, ...missed],
  };
  return { report, missed };
}
