/**
 * One simulated canary with the default steps. Two regions each have a hub, an edge and a cluster of each version. The
 * hubs' `Canaries`, the edges' counting and their outlier detection are the real code.
 */
import type { Context } from "../../../hub-core/base/machine/outbox.ts";
import { Random } from "../../../hub-core/base/random.ts";
import { type DurationMs, invariant, type Millis } from "../../../hub-core/base/types.ts";
import { armsOf } from "../../../hub-core/catalog/routing/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import type { Canary } from "../../../hub-core/services/canary/answers.ts";
import { Canaries, type CanaryAnswers } from "../../../hub-core/services/canary/index.ts";
import { DEFAULT_PLAN } from "../../../hub-core/services/canary/requests.ts";
import { TrafficOutbox } from "../../../hub-core/services/traffic/batches.ts";
import { mayRepeat } from "../../../lib/proxy/decisions.ts";
import { endingOf, isCausedByCluster } from "../../../lib/proxy/ending.ts";
import { Outliers } from "../../../lib/proxy/outliers.ts";
import type { Case } from "./cases.ts";

export interface Result {
  readonly canary: Canary;
  /** The new version's failed attempts, until the last edge has learned of the end. */
  readonly failed: number;
  readonly afterMs: DurationMs;
}

export const REQUESTS_PER_SECOND = 20;
const REGIONS = ["east", "west"];
/** The edges report in turn, so each does once a second. Gossip takes one turn. */
const TURN_MS: DurationMs = 500;
const GIVE_UP_MS: DurationMs = 3_600_000;
const MAX_ATTEMPTS = 3;
const SERVICE = { namespace: "default", service: "web" };
const PLAN = { ...DEFAULT_PLAN, everyMs: 120_000 };
const NO_SPLITS = {};

const CLUSTERS = REGIONS.flatMap((name, region) =>
  [false, true].map((isNew) => ({ cluster_id: `${name}-${isNew ? 2 : 1}`, region, isNew })),
);
const CATALOG = new MemoryCatalog();
for (const region of REGIONS) CATALOG.putHub(hubView({ hubId: region, region, at: { latitude: 0, longitude: 0 } }));
for (const { cluster_id, region, isNew } of CLUSTERS) {
  const service = { name: SERVICE.service, version: isNew ? "2" : "1" };
  CATALOG.putCluster(clusterView(cluster_id, { service, record: { region: REGIONS[region] as string } }));
}

class Edge {
  readonly traffic = new TrafficOutbox(() => "edge");
  share = 0;
  failed = 0;
  readonly #outliers = new Outliers();
  /** The clusters of the old and of the new version, the nearer one first. */
  readonly #sides: (typeof CLUSTERS)[];

  constructor(region: number) {
    const nearestFirst = CLUSTERS.toSorted((a, b) => Number(b.region === region) - Number(a.region === region));
    this.#sides = [false, true].map((isNew) => nearestFirst.filter((cluster) => cluster.isNew === isNew));
  }

  serve(behaviour: Case, random: Random, now: Millis): void {
    const side = Number(random.float() < this.share);
    const page = random.float();
    const order = [...this.#outliers.order(this.#sides[side] ?? [], true, now), ...(this.#sides[1 - side] ?? [])];
    const tried: string[] = [];
    let status = 0;
    let tookMs = 0;
    for (const { cluster_id, region, isNew } of order) {
      const attempt = { isNew, region, atMs: now, page, random };
      status = behaviour.status(attempt);
      // The median is 62 ms, and the 99th percentile 296 ms.
      tookMs += (20 + exponential(60, random)) * (behaviour.slowness?.(attempt) ?? 1);
      tried.push(cluster_id);
      this.failed += Number(isNew && status >= 500);
      const ending = endingOf({ status, headers: { get: () => null } });
      this.#outliers.asked(cluster_id, now);
      if (isCausedByCluster(ending)) this.#outliers.note(cluster_id, ending, now);
      if (tried.length === MAX_ATTEMPTS || !mayRepeat("GET", ending)) break;
    }
    this.traffic.count({ namespace: "default", service: "web", site: "", tried, status, tookMs, origin: "" }, now);
  }
}

export function rollOut(behaviour: Case, seed: number): Result {
  const random = new Random(seed);
  const gossip: (() => void)[] = [];
  const hubs = REGIONS.map((self) => {
    const hub: Canaries = new Canaries({
      self,
      catalog: CATALOG,
      configured: () => NO_SPLITS,
      isSynced: () => true,
      isSingleActive: () => false,
      declaredVersions: () => [],
      announce: () => undefined,
      publish: (record) => {
        const deliver = (to: Canaries) => to.changed(self, `canary/${record.slot}`, record);
        deliver(hub);
        gossip.push(() => hubs.filter((other) => other !== hub).forEach(deliver));
      },
    });
    return hub;
  });
  const edges = REGIONS.map((_, region) => new Edge(region));
  const first = hubs[0] as Canaries;
  first.request({ kind: "canary-start", id: "run", version: "2", ...SERVICE, ...PLAN }, contextAt(0));

  let now = 0;
  let requestAt = 0;
  let ended = 0;
  for (let turn = 0; ended < edges.length && now < GIVE_UP_MS; turn++) {
    now += TURN_MS;
    for (; requestAt < now; requestAt += exponential(1_000 / REQUESTS_PER_SECOND, random))
      random.pick(edges)?.serve(behaviour, random, Math.floor(requestAt));
    for (const deliver of gossip.splice(0)) deliver();
    const hub = hubs[turn % hubs.length] as Canaries;
    const edge = edges[turn % edges.length] as Edge;
    const batch = edge.traffic.next();
    edge.traffic.acknowledge(batch);
    hub.counted(batch?.rows ?? [], now);
    // A hub answers the edge before it reviews the counts.
    const arm = armsOf(hub.splits, SERVICE.namespace, SERVICE.service)?.[0];
    edge.share = arm?.share ?? 0;
    ended = arm && arm.canary !== "running" ? ended + 1 : 0;
    for (const each of hubs) each.review(contextAt(now));
  }
  const listed = first.request({ kind: "canary-list" }, contextAt(now));
  invariant(listed.ok, "a list is never refused");
  const [canary] = (listed.value as CanaryAnswers["canary-list"]).canaries;
  return { canary: canary as Canary, failed: edges.reduce((sum, edge) => sum + edge.failed, 0), afterMs: now };
}

function exponential(mean: number, random: Random): number {
  return -mean * Math.log(1 - random.float());
}

/** `Canaries` only logs with it, and passes it on. */
function contextAt(now: Millis): Context {
  return { now, log: () => undefined } as unknown as Context;
}
