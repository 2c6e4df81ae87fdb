/**
 * Measures what the visits of the README's Worker cost in CPU time, in waiting and in USD. Needs Linux.
 *   npm run bench -- visit-cost [--against=CLONE --lives=FILE --seeds=3 --quick --json]
 *
 *   --against  a clone of version 0.5.0 with its node_modules. The run then fails if an aim is missed
 *   --lives    keeps the CPU times in this file, and skips their measurement if it exists
 *
 * It first measures the CPU times like `start`, for both builds by turns. Then each build runs on the simulated platform
 * like `visitors --only=steady --callers=worker`, and is charged its own times. Each figure is the mean of the seeds.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { monthlyBill } from "../../hub-core/base/config/index.ts";
import { ROOT } from "../../infra/base/layout.ts";
import type { WorkerTimes } from "../../infra/deploy/bill/cpu-times.ts";
import { ISOLATE_MODELS, type IsolateModelName } from "../../infra/deploy/bill/isolate-models.ts";
import { BUILD_VARIABLE } from "./bill/build.ts";
import { measured } from "./bill/rows.ts";
import { loadBalancingUsd } from "./headlines/load-balancing.ts";
import { RATES } from "./headlines/rows.ts";
import { type Life, type Lives, measureLives } from "./start/lives.ts";
import { firstVisitMs, workerTimesOf } from "./start/parts.ts";
import { laterRatio, livesReport } from "./start/report.ts";
import { printReport, thisMachine } from "./table.ts";
import { wholeNumber } from "./visitors/events/main.ts";
import type { Result, Run } from "./visitors/run.ts";
import { COPIES } from "./visitors/situations.ts";

interface Build {
  readonly life: Life;
  readonly times: WorkerTimes;
  readonly results: readonly Result[];
}

/** An aim limits the figure of this build, or its ratio to that of the other. */
type Aim = { readonly figure: number } | { readonly ratio: number };
type Row = readonly [title: string, figure: (build: Build) => number, aim?: Aim];

const flag = { type: "boolean", default: false } as const;
const { against, quick, json, ...values } = parseArgs({
  options: {
    ...{ against: { type: "string" }, lives: { type: "string" }, seeds: { type: "string", default: "3" } },
    ...{ quick: flag, json: flag },
  },
}).values;
const SEEDS = Array.from({ length: wholeNumber("seeds", values.seeds) }, (_, at) => 1 + at);
const MODELS = Object.keys(ISOLATE_MODELS) as IsolateModelName[];
const COMPARED: IsolateModelName = "short-lived";
const PLAN_USD = monthlyBill({}).monthly;
const BILL_AIMS: Readonly<Record<number, number>> = { 1: 0.6, 10: 0.8, 100: 0.75 };

async function keptLives(file: string | undefined): Promise<Lives> {
  if (file && existsSync(file)) return JSON.parse(readFileSync(file, "utf8"));
  const lives = await measureLives({ against, clusters: 0, isQuick: quick, isReadmeOnly: true });
  if (file) writeFileSync(file, JSON.stringify(lives));
  return lives;
}

/** A busy run has so many visits that one seed is enough. */
function simulate(project: string, times: WorkerTimes, models: readonly IsolateModelName[]): Promise<Result[]> {
  const common = { situation: "steady", caller: "worker", hasCache: true, isQuick: quick, times } as const;
  const runs = RATES.toReversed().flatMap((rps) =>
    models.flatMap((model) => (rps < 10 ? SEEDS : [1]).map((seed): Run => ({ ...common, rps, model, seed }))),
  );
  const show = ({ rps, model, seed }: Result): void => console.error(`${project}: ${rps}/s, ${model}, seed ${seed}`);
  return measured<Result>("visitors/run.ts", runs, show, undefined, { [BUILD_VARIABLE]: resolve(project) });
}

function meanOf(rps: number, model: IsolateModelName, figure: (result: Result) => number): (build: Build) => number {
  return ({ results }) => {
    const figures = results.filter((it) => it.rps === rps && it.model === model).map(figure);
    return figures.reduce((sum, each) => sum + each, 0) / figures.length;
  };
}

const billOf = ({ bills }: Result): number => Number(bills?.counted.monthly);

/** Returns whether all aims are met. */
function printComparison(own: Build, other: Build, floor: Life): boolean {
  const all: Row[] = [
    ["start and first visit, times the floor", ({ life }) => firstVisitMs(life) / firstVisitMs(floor), { figure: 10 }],
    ["each later visit, times the floor", ({ life }) => laterRatio(life, floor), { figure: 3.5 }],
    ["median wait at 1/s, ms", meanOf(1, COMPARED, (it) => it.addedMs.p50), { ratio: 0.85 }],
    ["mean wait at 1/s, ms", meanOf(1, COMPARED, (it) => it.addedMs.mean)],
    ...RATES.map(
      (rps): Row => [
        `bill at ${rps}/s above ${PLAN_USD} USD`,
        meanOf(rps, COMPARED, (it) => billOf(it) - PLAN_USD),
        { ratio: Number(BILL_AIMS[rps]) },
      ],
    ),
  ];
  const rows = all.map(([title, figureOf, aim]) => {
    const before = figureOf(other);
    const now = figureOf(own);
    const cells = [title, before.toFixed(1), now.toFixed(1), (now / before).toFixed(2)];
    if (!aim) return [...cells, "-", "-"];
    const [value, most, text] = "ratio" in aim ? [now / before, aim.ratio, "ratio "] : [now, aim.figure, ""];
    return [...cells, text + most, value <= most ? "met" : "MISSED"];
  });
  const columns = ["", "other build", "this build", "ratio", "aim", "result"];
  const notes = ["Waits and bills assume three isolates of five minutes in each data centre"];
  printReport({ title: "The README's Worker in two builds", machine: thisMachine(), columns, rows, notes }, json);
  return rows.every((row) => row.at(-1) !== "MISSED");
}

function printPrices(own: Build): void {
  const rows = MODELS.flatMap((model) =>
    RATES.map((rps) => {
      const mean = (figure: (result: Result) => number): number => meanOf(rps, model, figure)(own);
      const usd = [
        mean(billOf),
        mean(({ bills }) => Number(bills?.planned.monthly)),
        mean(({ bills }) => Number(bills?.withWorker.monthly)),
      ];
      const waits = (["p50", "p99"] as const).map((share) => mean((it) => it.addedMs[share]).toFixed());
      const prices = [...usd, loadBalancingUsd(COPIES.length, rps)].map((it) => it.toFixed(2));
      return [`${model}, ${rps}/s`, waits.join(" / "), ...prices];
    }),
  );
  const columns = ["", "wait, p50 / p99, ms", "MPREG", "plan", "with your own Worker", "Load Balancing"];
  const notes = [
    "short-lived: three isolates of five minutes in each data centre. warm: one of 30 minutes",
    "plan uses the stored CPU times. Your own Worker is priced as one that only forwards",
  ];
  printReport({ title: "A month of this build, in USD", machine: thisMachine(), columns, rows, notes }, json);
}

const lives = await keptLives(values.lives);
printReport(livesReport(lives), json);
const builds: Build[] = [];
for (const [at, project] of (against ? [ROOT, against] : [ROOT]).entries()) {
  const measuredLives = lives.builds[at];
  if (!measuredLives) throw new Error(`${values.lives} has no times of ${project}. Delete it to measure them.`);
  const times = workerTimesOf(measuredLives, lives.forwarder);
  builds.push({
    life: measuredLives.readme,
    times,
    results: await simulate(project, times, at === 0 ? MODELS : [COMPARED]),
  });
}
const [own, other] = builds as [Build, Build?];
if (other && !printComparison(own, other, lives.floor)) process.exitCode = 1;
printPrices(own);
