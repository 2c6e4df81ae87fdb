/**
 * `npm run bench -- soak-regions [--minutes 15]`: steady requests to every region while one after the other is killed for 15 s.
 * Exit code 1 when a region that ran refused a request, an acknowledged write is missing, or memory grew.
 * It needs two idle cores. With fewer, requests to a returning region time out.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { LocalPlanet } from "../planet/local-planet.ts";
import { liveMbOf, TRACE_GC } from "./soak/live-memory.ts";
import { memoryOf } from "./soak/memory.ts";
import { PooledEdges } from "./soak/pooled-edges.ts";
import { KINDS, type Made, type Rates, SteadyRequests } from "./soak/steady-requests.ts";
import { median, p99, printReport, quantile, span, thisMachine } from "./table.ts";

const TOPOLOGY = join(import.meta.dirname, "soak/five-regions.yaml");
const RATES: Rates = { route: 100, "proxied read": 50, write: 20, "linearizable read": 20, heartbeat: 50 };
const IS_DEAD_MS = 15_000;
/** Between the return of a region and the death of the next. */
const REST_MS = 15_000;
/** Memory counts as level when later rounds do not need more than this, compared with the time after the third minute. */
const LEVEL = 1.1;
const SETTLED_AFTER_MS = 180_000;
const SHOWN = 30;

interface Outage {
  readonly region: string;
  readonly from: number;
  /** When the region ran again. */
  until: number;
}

/** The memory of all processes in MB. */
interface Sample {
  readonly at: number;
  readonly live: number;
  readonly resident: number;
}

const { values } = parseArgs({
  options: {
    minutes: { type: "string" },
    topology: { type: "string", default: TOPOLOGY },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const minutes = Number(values.minutes ?? (values.quick ? 1 : 15));
const durationMs = minutes * 60_000;
if (!(durationMs > 0)) throw new Error(`--minutes ${values.minutes}: a number above 0`);
const outages: Outage[] = [];
/** At the end of each round, when all regions run. */
const samples: Sample[] = [];
process.env.MPREG_V8_FLAGS = TRACE_GC;
const planet = await LocalPlanet.at(values.topology);
let broken: string[];
try {
  broken = await run();
} finally {
  await planet.remove();
}
for (const each of broken.slice(0, SHOWN)) console.error(`BROKEN: ${each}`);
console.error(broken.length === 0 ? "every promise was kept" : `${broken.length} promises were broken`);
process.exit(broken.length === 0 ? 0 : 1);

async function run(): Promise<string[]> {
  const { regions } = await planet.start();
  const ids = regions.map(({ region }) => region);
  const running = (): string[] => ids.filter((id) => !outages.some((each) => isUnderWay(each, id)));
  const requests = new SteadyRequests(new PooledEdges(planet), running);
  await requests.start(RATES);
  const startedAt = Date.now();
  console.error(`${minutes} minutes, ${ids.length} regions: ${ids.join(", ")}`);
  await sleep(REST_MS);
  for (let i = 0; Date.now() < startedAt + durationMs; i++) {
    const region = ids[i % ids.length] as string;
    await killForAWhile(region);
    await sleep(REST_MS);
    const failed = faultsOf(requests.made, startedAt);
    const { live, resident } = sampleMemory();
    const memory = `${live.toFixed()} MB live, ${resident.toFixed()} MB resident`;
    console.error(`${region} has returned; ${memory}; ${failed.length} failures so far. ${failed.at(-1) ?? ""}`);
  }
  await requests.stop();
  const { made } = requests;
  report(made);
  return [
    ...faultsOf(made, startedAt),
    ...(await requests.missingWrites(ids[0] as string)),
    ...(await requests.missingWrites(ids.at(-1) as string)),
    ...memoryFaults("live", startedAt),
    ...memoryFaults("resident", startedAt),
  ];
}

function faultsOf(made: readonly Made[], startedAt: number): string[] {
  return made.filter((each) => each.fault !== null && !wasOnItsWay(each)).map((each) => describe(each, startedAt));
}

function isUnderWay({ region, until }: Outage, id: string): boolean {
  return region === id && until === Number.POSITIVE_INFINITY;
}

async function killForAWhile(region: string): Promise<void> {
  const outage: Outage = { region, from: Date.now(), until: Number.POSITIVE_INFINITY };
  outages.push(outage);
  await planet.kill(region);
  await sleep(IS_DEAD_MS);
  await planet.revive(region);
  outage.until = Date.now();
}

/** True if the request's region was killed before it could answer. */
function wasOnItsWay({ region, at, endedAt }: Made): boolean {
  return outages.some((each) => each.region === region && at <= each.from && endedAt >= each.from);
}

function describe({ kind, region, at, endedAt, fault }: Made, startedAt: number): string {
  const second = ((at - startedAt) / 1_000).toFixed(1);
  return `second ${second}: ${kind} at ${region}, after ${endedAt - at} ms: ${fault}`;
}

function report(made: readonly Made[]): void {
  const rows = KINDS.map((kind) => {
    const all = made.filter((each) => each.kind === kind);
    const failed = all.filter(({ fault }) => fault !== null);
    const inFlight = failed.filter(wasOnItsWay).length;
    const took = all.map(({ at, endedAt }) => endedAt - at);
    const times = [median(took), p99(took), quantile(took, 1)].map(span);
    return [kind, all.length, inFlight, failed.length - inFlight, ...times];
  });
  printReport(
    {
      title: `Steady requests while regions were killed ${outages.length} times`,
      machine: thisMachine(),
      columns: ["request", "total", "in flight to the killed region", "other failures", "median", "p99", "worst"],
      rows,
      notes: [],
    },
    values.json,
  );
}

function sampleMemory(): Sample {
  const { at, processes } = memoryOf(planet.state.supervisor.pid);
  const sample = { at, live: sum(liveMbOf(planet)), resident: sum([...processes.values()]) };
  samples.push(sample);
  return sample;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, each) => all + each, 0);
}

function memoryFaults(kind: "live" | "resident", startedAt: number): string[] {
  const settled = samples.filter(({ at }) => at - startedAt > SETTLED_AFTER_MS).map((sample) => sample[kind]);
  const half = Math.ceil(settled.length / 2);
  const before = Math.max(...settled.slice(0, half));
  const after = Math.max(...settled.slice(half));
  return after > before * LEVEL ? [`${kind} memory grew from ${before.toFixed()} to ${after.toFixed()} MB`] : [];
}
