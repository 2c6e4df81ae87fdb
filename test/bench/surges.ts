/**
 * Sends requests through MPREG to copies with queues while one of them is busy, dead or slow, and fails if an aim is missed.
 * `npm run bench -- surges [--only=surge-3,calm --callers=edge,route --reports=none,in_flight --seed=1 --seeds=7
 * --scale=4 --trace --processes=1 --workerd --quick --full --json]`
 *
 * Requests arrive at random times. Each copy has a fixed number of workers and a queue for 5 s of work, and answers 503
 * when that is full. Health pages never wait in the queue. The sound copies together are at most 80 % used.
 *
 * A request is harmed if it fails, or takes over a second longer than it would at its nearest copy without the event
 * and without a queue. It has travelled if it is sent past that copy. The optimum is a balancer that sees every queue.
 * For the least harm it moves a request as soon as it would wait, and for the least travel only beyond a second.
 *
 * By default, three-regions.yaml runs on the simulated platform of bill/, with half of the rows and one seed for each.
 * `--full` runs all rows, and `--seeds=7` covers every service time. `--workerd` runs a local planet with real agents
 * beside HAProxy. It needs HAProxy, an idle machine and the ports from 27000. `--trace` shows a row in steps of 5 s.
 */
import { parseArgs } from "node:util";
import { chosen, measured, refuse } from "./bill/rows.ts";
import { aimsOf, missedAims } from "./surges/aims.ts";
import { EVENTS, REAL_CALLERS, REPORTS, type Run, VIRTUAL_CALLERS } from "./surges/events.ts";
import type { Pair, Result } from "./surges/figures.ts";
import { printReport, thisMachine } from "./table.ts";

const TEXT = { type: "string" } as const;
const SWITCH = { type: "boolean", default: false } as const;
const { values } = parseArgs({
  options: {
    ...{ only: TEXT, callers: TEXT, reports: TEXT, seed: TEXT, seeds: TEXT, scale: TEXT, processes: TEXT },
    ...{ trace: SWITCH, workerd: SWITCH, quick: SWITCH, full: SWITCH, json: SWITCH },
  },
});

const NAMES = Object.keys(EVENTS) as Run["event"][];
const MAIN_EVENTS: readonly Run["event"][] = ["surge-1.5", "surge-3", "death", "slow"];
const QUICK = [
  "surge-3 edge none",
  "slow edge none",
  "surge-1.5 route in_flight",
  "death local in_flight",
  "surge-1.5 isolates in_flight",
  "slow-spare site none",
  "slow-pages edge none",
];

function countOf(option: "seed" | "seeds" | "scale" | "processes"): number | undefined {
  const given = values[option];
  if (given === undefined) return undefined;
  const least = option === "seed" ? 0 : 1;
  if (/^\d+$/.test(given) && Number(given) >= least) return Number(given);
  return refuse(`--${option} takes a whole number of at least ${least}, not ${given}`);
}

function usualCallers(event: Run["event"]): readonly Run["caller"][] {
  if (values.workerd) return REAL_CALLERS;
  if (MAIN_EVENTS.includes(event)) return VIRTUAL_CALLERS;
  return event === "sticky" || event === "neighbour" ? ["edge", "local"] : ["edge", "site"];
}

function usualReports(event: Run["event"], caller: Run["caller"]): readonly Run["report"][] {
  if (caller === "site" || caller === "one-edge") return ["none"];
  if (caller === "haproxy") return ["in_flight"];
  if (values.workerd) return ["none", "in_flight"];
  if (caller === "route" || caller === "local") return ["in_flight"];
  return caller === "edge" && MAIN_EVENTS.includes(event) ? REPORTS : ["none", "in_flight"];
}

/** Without options, each row has another seed, because all seeds for all rows would take hours. */
function seedsOf(event: Run["event"], caller: Run["caller"]): number[] {
  const own = 1 + NAMES.indexOf(event) + 2 * (VIRTUAL_CALLERS as readonly string[]).indexOf(caller);
  const first = countOf("seed") ?? (values.seeds ? 1 : values.quick || values.workerd ? 0 : own);
  return Array.from({ length: countOf("seeds") ?? 1 }, (_, at) => first + at);
}

const events = values.workerd ? MAIN_EVENTS : NAMES;
const callers = chosen("callers", values.callers, values.workerd ? REAL_CALLERS : VIRTUAL_CALLERS);
const reports = chosen("reports", values.reports, REPORTS);
// Every second row still has each event, caller and report.
const isSample = !(values.full || values.quick || values.workerd || values.only || callers || reports);
const runs = (chosen("only", values.only, events) ?? events)
  .flatMap((event) => (callers ?? usualCallers(event)).map((caller) => ({ event, caller })))
  .flatMap((it) => (reports ?? usualReports(it.event, it.caller)).map((report) => ({ ...it, report })))
  .filter((it) => !values.quick || QUICK.includes(`${it.event} ${it.caller} ${it.report}`))
  .filter((_, at) => !isSample || at % 2 === 0)
  .flatMap((it) => seedsOf(it.event, it.caller).map((seed): Run => ({ ...it, seed, scale: countOf("scale") ?? 1 })));
if (runs.length === 0) refuse("No row of --quick matches these options. Leave --quick out.");

const nameOf = ({ event, caller, report, seed }: Run): string => `${event}, ${caller}, ${report}, seed ${seed}`;
const pair = (it: Pair | null, digits = 1): string =>
  it ? `${it[0].toFixed(digits)} (${it[1].toFixed(digits)})` : "-";
const COLUMNS: Readonly<Record<string, (result: Result) => string | number>> = {
  run: nameOf,
  planet: (it) => it.summary,
  requests: (it) => it.requests,
  "harmed, %": (it) => pair(it.harmed),
  "2nd minute": (it) => pair(it.lateHarmed),
  "by chance": (it) => it.byChance.toFixed(1),
  "travelled, %": (it) => pair(it.lateTravelled),
  "needless, %": (it) => it.needless.toFixed(1),
  "served, %": (it) => it.served.toFixed(0),
  "settled, s": (it) => pair(it.settledS, 0),
  ...(values.workerd ? { "delayed, %": (it) => it.delayed.toFixed(1) } : { "back, s": (it) => pair(it.returnedS, 0) }),
  aims: (it) => (missedAims(it).length > 0 ? "MISSED" : aimsOf(it).length > 0 ? "met" : "-"),
};
const rowOf = (result: Result): (string | number)[] => Object.values(COLUMNS).map((cell) => cell(result));
const show = (result: Result): void =>
  console.error([rowOf(result).join(" | "), ...(values.trace ? result.trace : [])].join("\n"));

const results = values.workerd
  ? await (await import("./surges/real.ts")).measuredOnWorkerd(runs, show)
  : await measured("surges/virtual.ts", runs, show, countOf("processes"));
const missed = results.flatMap((it) => missedAims(it).map((aim) => `MISSED in ${nameOf(it)}: ${aim}`));
printReport(
  {
    title: `Two minutes of each event, ${values.workerd ? "on workerd" : "in virtual time"}, with the optimum in brackets`,
    machine: thisMachine(),
    columns: Object.keys(COLUMNS),
    rows: results.map(rowOf),
    notes: [
      "planet: copies, workers of the affected copy and of all, service time in ms, use of the sound copies",
      "by chance: harmed if the requests are spread evenly at random, which is the best that reports can aim for",
      "travelled: sent past the nearest copy in the second minute. needless: in both minutes, while it had a free worker",
      "served: the finished work, as a share of the optimum's",
      "settled: the end of the last 10 s with 10 points more harm or 15 more travel than the optimum. 120 means never",
      values.workerd
        ? "delayed: spent over 0.5 s outside the copy. If many did, the machine was too busy"
        : "back: the end of the last 10 s in which 15 % of the affected city travelled needlessly. 80 means never",
      ...missed,
    ],
  },
  values.json,
);
if (missed.length > 0) process.exitCode = 1;
