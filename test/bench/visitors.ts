/**
 * Measures what the visitors of a deployment get that follows the guides, and fails if an aim is missed. It prints two
 * tables. An option of one table leaves the other one out.
 *   npm run bench -- visitors [--seed=1 --seeds=5 --quick --json]
 *     situations: [--only=steady,cut-off --callers=worker,http,routes,site --rps=1,10,100 --freshness=10s|none --no-cache
 *       --models=short-lived,warm --meters]
 *     events: [--events=all|slow,hangs,calm --settings=quiet,busy,site,world-1,world-10,world-100 --seconds=600 --timeline
 *       --processes=1 --workerd --write]
 *
 * It runs on the simulated platform of bill/, whose README has the assumptions. A seed always gives the same figures. The
 * README's Worker has one binding, to us-east, and HTTP callers use the URL of that region. An isolate of the user's
 * Worker keeps calling the same isolate of the edge.
 *
 * In the situations, hubs fail and the catalog changes. An answer is wrong if it ignores a change after 60 s, or if its
 * copy is more than twice as far as the best one, plus 30 ms. Bills differ by about 5 % between seeds. All situations
 * need ten minutes of CPU time.
 *
 * In the events, a copy goes bad, or only seems to. visitors/events/list.ts has the events and the settings,
 * and aims.ts beside it has the limits. `--events` also takes the name of a promise, such as `avoided`. A run takes
 * about 3 s of CPU time, a surge 15 s, and `world-100` 40 s.
 * - The copies have a check and no agent. They are registered, or declared for the site. A page takes 100 to 300 ms.
 * - The seed chooses the cities, the bad copy, the visitors and the time until the next check.
 * - A third of the visits each are GETs, signed-in GETs and POSTs. They arrive at random, from 40 s before the event on.
 * - Only the visits near the bad copy count. A visit is harmed if it fails, or takes 1 s longer than its page usually does.
 * - The judge sees only the visitors' answers, the copies' requests, the operator's alerts and the number of calls to hubs.
 * - In the events of `unnoticed`, all copies are healthy. 26 clients with steady addresses use an application of
 *   applications.ts. Every request counts, and the same requests are sent directly as the control.
 * - Sites have no filters, so the events with one leave that setting out.
 * - Some aims compare with version 0.5.0. To record it, copy test/bench into a checkout of it, and run with `--write`.
 *   released.json has the seeds 1 to 6. Calls may be 3 % higher and moves one point, which is the noise of a seed.
 * `--timeline` prints the harmed and the moved visits of each 10 s. `--workerd` plays the same scenes in real time, on
 * workerd and behind Caddy and HAProxy (`--settings=quiet,busy,caddy,haproxy`). It needs an idle machine.
 */
import { parseArgs } from "node:util";
import { ISOLATE_MODELS, type IsolateModelName } from "../../infra/deploy/bill/isolate-models.ts";
import { chosen, measured, refuse } from "./bill/rows.ts";
import { printReport, thisMachine } from "./table.ts";
import { missedAims, percent } from "./visitors/aims.ts";
import { judgeEvents, wholeNumber } from "./visitors/events/main.ts";
import type { Result, Run } from "./visitors/run.ts";
import { CALLERS, SITUATIONS, type Situation } from "./visitors/situations.ts";

const { values, tokens } = parseArgs({
  tokens: true,
  options: {
    only: { type: "string" },
    callers: { type: "string" },
    rps: { type: "string" },
    freshness: { type: "string" },
    models: { type: "string" },
    events: { type: "string" },
    settings: { type: "string" },
    seconds: { type: "string" },
    processes: { type: "string" },
    timeline: { type: "boolean", default: false },
    workerd: { type: "boolean", default: false },
    write: { type: "boolean", default: false },
    seed: { type: "string", default: "1" },
    seeds: { type: "string", default: "1" },
    "no-cache": { type: "boolean", default: false },
    meters: { type: "boolean", default: false },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});

const firstSeed = wholeNumber("seed", values.seed);
const seeds = Array.from({ length: wholeNumber("seeds", values.seeds) }, (_, at) => firstSeed + at);
const isGiven = (...names: string[]): boolean => tokens.some((it) => it.kind === "option" && names.includes(it.name));
const wantsSituations = isGiven("only", "callers", "rps", "freshness", "models", "no-cache", "meters");
const wantsEvents = isGiven("events", "settings", "seconds", "processes", "timeline", "workerd", "write");

function runsOf(situation: string): Run[] {
  const usual = SITUATIONS[situation] as Situation;
  const rates = values.rps?.split(",").map(Number) ?? usual.rates;
  if (!rates.every((rps) => rps > 0 && rps < Infinity)) refuse("--rps takes positive numbers, such as 1,10");
  // Only the user's Worker reads the flag.
  const callers = (chosen("callers", values.callers, CALLERS) ?? usual.callers).filter(
    (it) => situation !== "flag" || it === "worker",
  );
  const common = {
    freshness: values.freshness,
    hasCache: !values["no-cache"],
    isQuick: values.quick,
  };
  // Only the bills need both models.
  const all = Object.keys(ISOLATE_MODELS) as IsolateModelName[];
  const models = chosen("models", values.models, all) ?? (situation === "steady" ? all : all.slice(0, 1));
  return models.flatMap((model) =>
    rates.flatMap((rps) =>
      callers.flatMap((caller) => seeds.map((seed) => ({ situation, rps, caller, seed, model, ...common }))),
    ),
  );
}

const rowOf = (result: Result): (string | number)[] => Object.values(COLUMNS).map((cell) => cell(result));
const nameOf = ({ situation, rps, caller, model }: Run): string =>
  `${situation}, ${model === "warm" ? "warm, " : ""}${Number(rps.toFixed(2))}/s, ${caller}`;

const COLUMNS: Readonly<Record<string, (result: Result) => string | number>> = {
  run: nameOf,
  visits: (it) => it.visits,
  wait: (it) => percent(it.waitingVisits, it.visits),
  trips: (it) => (it.waitingVisits === 0 ? "-" : (it.roundTrips / it.waitingVisits).toFixed(2)),
  several: ({ calls }) => percent(calls.withSeveralTrips, calls.waiting),
  far: ({ calls }) => percent(calls.far, calls.waiting),
  "mean, ms": (it) => Math.round(it.addedMs.mean),
  "p50, ms": (it) => it.addedMs.p50,
  "p99, ms": (it) => it.addedMs.p99,
  "one object, p50": (it) => it.oneObjectMs.p50,
  "one object, p99": (it) => it.oneObjectMs.p99,
  slow: (it) => it.slowVisits,
  failed: (it) => it.failures.length,
  wrong: (it) => it.mistakes.length,
  "followed, s": (it) => Math.ceil(it.followedAfterMs / 1_000) || "-",
  USD: (it) => it.bills?.counted.monthly.toFixed(2) ?? "-",
  plan: (it) => it.bills?.planned.monthly.toFixed(2) ?? "-",
  "with own Worker": (it) => it.bills?.withWorker.monthly.toFixed(2) ?? "-",
};

function metersOf({ bills, ...run }: Result): string[] {
  return (bills?.counted.lines ?? []).slice(1).flatMap((counted) => {
    const both = [counted, bills?.planned.lines.find(({ item }) => item === counted.item)];
    const [is, planned] = both.map((it) => `${((it?.per_month ?? 0) / 1e6).toFixed(2)} M (${it?.usd} USD)`);
    return is === planned ? [] : `${nameOf(run)}: ${counted.item}: ${is}, planned ${planned}`;
  });
}

/** Returns whether all aims are met. */
async function judgeSituations(): Promise<boolean> {
  const names = Object.keys(SITUATIONS);
  const runs = (chosen("only", values.only, names) ?? names).flatMap(runsOf);
  const results = await measured<Result>("visitors/run.ts", runs, (it) => console.error(rowOf(it).join(" | ")));
  const missed = results.flatMap((it) => missedAims(it, results).map((aim) => `MISSED in ${nameOf(it)}: ${aim}`));
  printReport(
    {
      title: `Visitors in 100 data centres, ${values["no-cache"] ? "without" : "with"} the Cache API`,
      machine: thisMachine(),
      columns: Object.keys(COLUMNS),
      rows: results.map(rowOf),
      notes: [
        "wait: the visits that wait for a hub. trips: their mean number of round trips to hubs",
        "several, far: the waiting calls that make several round trips, and those that go beyond the nearest region",
        "warm: one isolate of 30 minutes in each data centre. The other rows have three of five minutes",
        "mean, p50, p99: the time that MPREG adds, with the starts of isolates but no other CPU time. followed: the last visit that ignored a change",
        "one object: the round trip in ms to one Durable Object in us-east. slow: the visits with over 1 s added",
        "USD, plan: the counted and the estimated bill for a month, without the user's own Worker, which only forwards",
        ...(values.meters ? results.flatMap(metersOf) : []),
        ...missed,
      ],
    },
    values.json,
  );
  return missed.length === 0;
}

if ((wantsSituations || !wantsEvents) && !(await judgeSituations())) process.exitCode = 1;
if ((wantsEvents || !wantsSituations) && !(await judgeEvents(values, seeds))) process.exitCode = 1;
