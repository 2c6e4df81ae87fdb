/**
 * Asks running edges where clients should go, and judges their choices by a matrix of round trips. The benchmark
 * supplies only delayed packets and traffic. It never reports a latency. route-quality/README.md has the scenarios.
 *
 * Usage: [MPREG=COMMAND-OR-FOLDER] route-quality.ts [--matrix FILE]… [--only=NAME,…] [--seed N] [--jobs N] [--keep]
 *                                                   [--list] [--quick] [--json]
 *
 *   MPREG     judges another checkout or an installed package
 *   --matrix  a CSV file whose names are cloud regions or cities, or GraphML with coordinates. The first matrix gets all
 *             scenarios, and further ones get `agent`. Default: a generated matrix of 50 cities
 *   --only    runs these scenarios, on each matrix. --list names them
 *   --jobs    the number of federations that run at the same time
 *   --keep    keeps the folder with the logs
 *   --quick   two short scenarios on a small generated matrix
 *
 * Exits with 1 if an aim is missed, and with 2 if it cannot run. It needs Linux, cc, ip, unshare and /dev/net/tun.
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { basename, extname, join } from "node:path";
import type { Readable } from "node:stream";
import { parseArgs } from "node:util";
import pLimit from "p-limit";
import { messageOf } from "../../infra/base/errors.ts";
import { type Answers, type Exam, examOf, TOLERANCE } from "./route-quality/exam.ts";
import { type Finding, isMissed } from "./route-quality/findings.ts";
import { generatedMatrix, type Matrix, parseMatrix } from "./route-quality/matrix.ts";
import { compileNetwork } from "./route-quality/network.ts";
import { hasDataCentre, type Place } from "./route-quality/places.ts";
import type { Outcome } from "./route-quality/play.ts";
import { compileProduct, findProduct } from "./route-quality/product.ts";
import { SCENARIOS } from "./route-quality/scenarios.ts";
import type { Job } from "./route-quality/stage.ts";
import { printReport, thisMachine } from "./table.ts";

interface Truth {
  readonly name: string;
  readonly exam: Exam;
}

interface Run {
  readonly truth: Truth;
  readonly scenario: string;
}

const QUICK = ["slow-pages", "agent"];
const ON_FURTHER_MATRICES = ["agent"];
const GIVE_UP_AFTER_MS = 15 * 60_000;
const UNSHARE = [
  ...(process.getuid?.() === 0 ? [] : ["--map-root-user"]),
  ...["--net", "--pid", "--fork", "--kill-child", "--mount-proc"],
];

/** A federation needs most of its CPU time to start. On a busy machine, this also lowers the number that run at once. */
const oneStartAtATime = pLimit(1);

function refuse(message: string): never {
  console.error(`route-quality: ${message}`);
  process.exit(2);
}

function readOptions() {
  const flag = { type: "boolean", default: false } as const;
  const text = { type: "string" } as const;
  const options = {
    matrix: { type: "string", multiple: true },
    ...{ only: text, seed: text, jobs: text },
    ...{ keep: flag, list: flag, quick: flag, json: flag },
  } as const;
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    refuse(messageOf(error));
  }
}

function wholeNumber(name: "seed" | "jobs", otherwise: number): number {
  const given = options[name] ?? String(otherwise);
  return /^[1-9]\d{0,8}$/.test(given) ? Number(given) : refuse(`--${name} is "${given}", expected a number from 1`);
}

function readTruths(): Truth[] {
  const truthOf = (name: string, matrix: Matrix): Truth => ({ name, exam: examOf(matrix, seed) });
  const read = (file: string): Truth => {
    try {
      return truthOf(basename(file, extname(file)), parseMatrix(readFileSync(file, "utf8"), seed));
    } catch (error) {
      refuse(`${file}: ${messageOf(error)}`);
    }
  };
  return options.matrix?.map(read) ?? [truthOf("generated", generatedMatrix(options.quick ? 24 : 50, seed))];
}

function planRuns(truths: readonly Truth[]): Run[] {
  const all = Object.keys(SCENARIOS);
  const only = options.only?.split(",").map((name) => name.trim().toLowerCase());
  const unknown = only?.find((name) => !all.includes(name));
  if (unknown !== undefined) refuse(`there is no scenario "${unknown}". Expected one of ${all.join(", ")}`);
  return truths.flatMap((truth, at) => {
    const { callers, matrix } = truth.exam;
    const hasEdges = callers.every((place) => hasDataCentre(matrix.places[place] as Place));
    const names = only ?? (at > 0 ? ON_FURTHER_MATRICES : options.quick ? QUICK : all);
    return names.flatMap((scenario) => {
      if (hasEdges || (SCENARIOS[scenario]?.ways ?? []).every((way) => way === "agent")) return [{ truth, scenario }];
      console.error(`Skipped ${scenario}, because ${truth.name} has too few places with a data centre`);
      return [];
    });
  });
}

/** Runs a scenario in namespaces of its own. With a name that is no scenario, it asks the map alone. */
async function play({ truth, scenario }: Run, map: Answers): Promise<Outcome> {
  const directory = mkdtempSync(join(tools, `${scenario}-`));
  const job: Job = { scenario, exam: truth.exam, map, product, seed, isQuick: options.quick, tools, directory };
  const jobFile = join(directory, "job.json");
  const logFile = join(directory, "log");
  writeFileSync(jobFile, JSON.stringify(job));
  const log = openSync(logFile, "w");
  const program = [process.execPath, join(import.meta.dirname, "route-quality/play.ts"), jobFile];
  // The user's own MPREG_URL or MPREG_TOKEN must not reach the commands of a scenario.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^MPREG_|_proxy$/i.test(name)));
  const limits = { detached: true, timeout: GIVE_UP_AFTER_MS, killSignal: "SIGKILL" } as const;
  const { exited } = await oneStartAtATime(async () => {
    const child = spawn("unshare", [...UNSHARE, ...program], { env, stdio: ["ignore", log, log, "pipe"], ...limits });
    children.add(child);
    const exited = once(child, "exit");
    await Promise.race([once(child.stdio[3] as Readable, "data"), exited]);
    return { exited };
  });
  closeSync(log);
  const [code] = await exited;
  if (code !== 0) throw new Error(`${scenario} could not run:\n${readFileSync(logFile, "utf8").slice(-2_000)}`);
  const outcome = JSON.parse(readFileSync(join(directory, "outcome.json"), "utf8")) as Outcome;
  const missed = outcome.findings.filter(isMissed).map(({ subject }) => `, missed: ${subject}`);
  console.error(`${Math.round(performance.now() / 1_000)} s: ${scenario} on ${truth.name} has ended${missed.join("")}`);
  return outcome;
}

async function playAll(runs: readonly Run[]): Promise<Map<Run, Outcome | null>> {
  const maps = new Map<Truth, Promise<Outcome>>();
  const outcomes = new Map<Run, Outcome | null>(runs.map((run) => [run, null]));
  const minutesOf = ({ scenario }: Run): number => SCENARIOS[scenario]?.minutes ?? 0;
  const longestFirst = runs.toSorted((a, b) => minutesOf(b) - minutesOf(a));
  await pLimit(jobs).map(longestFirst, async (run) => {
    try {
      const mapAlone = maps.getOrInsertComputed(run.truth, () => play({ ...run, scenario: "map" }, {}));
      const { map } = await mapAlone;
      outcomes.set(run, await play(run, map));
    } catch (error) {
      console.error(messageOf(error));
    }
  });
  return outcomes;
}

function cellsOf(finding: Finding): string[] {
  const { subject, unit, value, limit, questions = "", globe, map } = finding;
  const shown = (figure?: number | string | null): string =>
    typeof figure === "number"
      ? `${unit === "%" ? figure.toFixed(1) : Math.ceil(figure)} ${unit}`.trim()
      : (figure ?? "");
  const verdict = limit === null ? "" : isMissed(finding) ? "MISSED" : "met";
  return [subject, String(questions), ...[globe, map, value, limit].map(shown), verdict];
}

function report(outcomes: ReadonlyMap<Run, Outcome | null>): void {
  for (const [{ name, exam }, entries] of Map.groupBy(outcomes, ([run]) => run.truth)) {
    const { places } = exam.matrix;
    const sum = (counter: "late" | "delivered"): number =>
      entries.reduce((total, [, outcome]) => total + (outcome?.packets[counter] ?? 0), 0);
    const rows = entries.flatMap(([{ scenario }, outcome]) =>
      (outcome?.findings.map(cellsOf) ?? [["could not run", "", "", "", "", "", "MISSED"]]).map((cells) => [
        scenario,
        ...cells,
      ]),
    );
    const notes = [
      `A percentage counts wrong choices, which are more than ${TOLERANCE.ms} ms and more than ${100 * TOLERANCE.share} % slower than the best of five clusters.`,
      `Callers are in the first few of ${exam.callers.map((place) => places[place]?.name).join(", ")}.`,
      `${sum("late")} of ${sum("delivered")} packets were more than 2 ms late.`,
    ];
    const title = `Route quality of ${product.root} on ${name}: ${places.length} places, seed ${seed}`;
    const columns = ["scenario", "figure", "questions", "globe", "map alone", "result", "at most", "aim"];
    printReport({ title, machine: thisMachine(), columns, rows, notes }, options.json);
  }
}

const options = readOptions();
if (options.list) {
  for (const [name, { about }] of Object.entries(SCENARIOS)) console.log(`${name.padEnd(14)}${about}`);
  process.exit(0);
}
const seed = wholeNumber("seed", 1);
const jobs = wholeNumber("jobs", Math.min(24, 2 * availableParallelism()));
const product =
  findProduct(process.env.MPREG || undefined) ??
  refuse(`MPREG is "${process.env.MPREG}", expected the command mpreg or the folder of a checkout or a package`);
const runs = planRuns(readTruths());
if (runs.length === 0) refuse("no scenario is left to run");

process.env.PATH += ":/usr/sbin:/sbin";
const trial = spawnSync("unshare", [...UNSHARE, "sh", "-ec", "ip tuntap add trial mode tun; cc --version"]);
if (trial.status !== 0)
  refuse(`it needs cc, ip, unshare and the right to open /dev/net/tun: ${trial.error?.message ?? trial.stderr}`);

const tools = mkdtempSync(join(tmpdir(), "route-quality-"));
const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  if (options.keep) console.error(`The logs are in ${tools}`);
  else rmSync(tools, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(2));

compileNetwork(tools);
await compileProduct(product, tools);
const outcomes = await playAll(runs);
report(outcomes);
const results = [...outcomes.values()];
process.exit(results.includes(null) ? 2 : Number(results.some((outcome) => outcome?.findings.some(isMissed))));
