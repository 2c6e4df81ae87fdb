/**
 * Redeploys clusters with real agents and real signals in random orders, while clients ask for routes. No route may fail
 * while one release is healthy and undrained, except for 5 s after a kill.
 *   npm run bench -- redeploys [--count N] [--clusters N] [--seed N] [--quick] [--json]
 */
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Random } from "../../hub-core/base/random.ts";
import { LocalPlanet, until } from "../planet/local-planet.ts";
import { Release, type Signal } from "./redeploys/release.ts";
import { printReport, span, thisMachine } from "./table.ts";

const { values } = parseArgs({
  options: {
    count: { type: "string", default: "200" },
    clusters: { type: "string", default: "10" },
    seed: { type: "string", default: "1" },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const COUNT = values.quick ? 20 : Number(values.count);
const EXCUSED_MS = 5_000;
const ROUTE_EVERY_MS = 100;
const GAPS_MS = [0, 100, 1_000, 2_500];
const PATIENCE_MS = 120_000;
/** The ways in which a release ends. The new release starts before, between or after these signals. */
const ENDINGS: readonly (readonly Signal[])[] = [
  ["SIGTERM"],
  ["SIGKILL"],
  ["crash"],
  ["SIGTERM", "crash"],
  ["SIGSTOP", "SIGTERM", "SIGCONT"],
  ["SIGSTOP", "crash"],
];

interface Redeploy {
  readonly order: string;
  routes: number;
  /** The times of the routes that broke the rule. */
  readonly failedAt: number[];
}

/** One cluster id, which is redeployed again and again. */
class Lane {
  readonly #id: string;
  #releases: Release[] = [];
  #killedAt = Number.NEGATIVE_INFINITY;

  constructor(id: string) {
    this.#id = id;
  }

  async run(): Promise<void> {
    let serving = await this.#start();
    await this.#untilServed(serving);
    while (redeploys.length < COUNT) serving = await this.#redeploy(serving);
    serving.signal("crash");
  }

  async #redeploy(old: Release): Promise<Release> {
    const random = new Random(Number(values.seed) * 100_000 + redeploys.length);
    const signals = random.pick(ENDINGS) ?? [];
    // One redeploy in four is taken back, by ending the new release instead of the old one.
    const isTakenBack = random.below(4) === 0;
    const startsAt = isTakenBack ? 0 : random.below(signals.length + 1);
    const steps = (signals as readonly (Signal | "start")[]).toSpliced(startsAt, 0, "start");
    const redeploy = { order: `${isTakenBack ? "new" : "old"}: ${steps.join(", ")}`, routes: 0, failedAt: [] };
    redeploys.push(redeploy);
    const asked: Promise<void>[] = [];
    const traffic = setInterval(() => asked.push(this.#judge(redeploy)), ROUTE_EVERY_MS);
    let next = old;
    for (const step of steps) {
      if (step === "start") {
        next = await this.#start();
        if (isTakenBack || random.below(2) === 0) await next.registered;
      } else (isTakenBack ? next : old).signal(step);
      if (step === "SIGKILL" || step === "crash") this.#killedAt = performance.now();
      await sleep(random.pick(GAPS_MS));
    }
    const [ended, serving] = isTakenBack ? [next, old] : [old, next];
    await ended.exited;
    await this.#untilServed(serving);
    await sleep(1_000);
    clearInterval(traffic);
    await Promise.all(asked);
    ended.signal("crash");
    this.#releases = [serving];
    return serving;
  }

  async #start(): Promise<Release> {
    const release = await Release.start(planet, this.#id);
    this.#releases.push(release);
    return release;
  }

  async #untilServed(release: Release): Promise<void> {
    for (const edge of EDGES)
      await until(`${this.#id} is served`, PATIENCE_MS, async () => (await this.#route(edge)) === release);
  }

  async #judge(redeploy: Redeploy): Promise<void> {
    const askedAt = performance.now();
    const owed = this.#releases.filter((release) => release.isHealthyAndUndrained);
    const chosen = await this.#route(EDGES[redeploy.routes++ % EDGES.length] as string);
    const isOwed = owed.some((release) => release.isHealthyAndUndrained) && askedAt - this.#killedAt > EXCUSED_MS;
    if (!isOwed || chosen?.answers) return;
    if (redeploy.failedAt.push(askedAt) > 1) return;
    const shown = await planet.call(null, `/api/clusters/${this.#id}`).catch(() => null);
    const { state = "unknown", reason = "" } = (shown?.body ?? {}) as { state?: string; reason?: string };
    process.stderr.write(`${this.#id} fails in "${redeploy.order}", and is ${state} ${reason}\n`);
  }

  async #route(edge: string): Promise<Release | undefined> {
    const answer = await planet.call(edge, `/api/route?service=${this.#id}`).catch(() => null);
    const { chosen } = (answer?.body ?? {}) as { chosen?: { url: string } };
    return this.#releases.find(({ url }) => url === chosen?.url);
  }
}

const EDGES = ["us-east", "eu-west"];
const redeploys: Redeploy[] = [];
const planet = await LocalPlanet.at(join(import.meta.dirname, "../planet/two-regions.yaml"));
const loadBefore = loadavg()[0] ?? 0;
try {
  await planet.start();
  await Promise.all(Array.from({ length: Number(values.clusters) }, (_, i) => new Lane(`web-${i}`).run()));
} finally {
  for (const release of Release.running) release.signal("crash");
  await planet.remove();
}

function rowOf(title: string, all: readonly Redeploy[]): (string | number)[] {
  const harmed = all.filter(({ failedAt }) => failedAt.length > 0).map(({ failedAt }) => failedAt);
  const longestMs = Math.max(...harmed.map((times) => Math.max(...times) - Math.min(...times) + ROUTE_EVERY_MS));
  const routes = all.reduce((sum, each) => sum + each.routes, 0);
  return [title, all.length, routes, harmed.flat().length, harmed.length, harmed.length > 0 ? span(longestMs) : ""];
}

const byOrder = [...Map.groupBy(redeploys, ({ order }) => order)].sort(([a], [b]) => a.localeCompare(b));
printReport(
  {
    title: `${redeploys.length} redeploys of ${values.clusters} clusters, with seed ${values.seed}`,
    machine: thisMachine(),
    columns: ["order", "redeploys", "routes", "failed", "redeploys with failures", "longest failure"],
    rows: [...byOrder.map(([order, all]) => rowOf(order, all)), rowOf("all", redeploys)],
    notes: [
      "order: the release that gets the signals, and when the new one starts. A crash kills the agent and its service",
      "failed: the route named no running service while a release was healthy and undrained, over 5 s after a kill",
      "a release is healthy and undrained from its agent's first registration until a signal, also on standby",
      `load average ${loadBefore.toFixed(1)} before, ${(loadavg()[0] ?? 0).toFixed(1)} after`,
    ],
  },
  values.json,
);
if (redeploys.some(({ failedAt }) => failedAt.length > 0)) process.exitCode = 1;
