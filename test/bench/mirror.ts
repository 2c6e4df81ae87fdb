/**
 * The catalog as edges hold it: bytes on the way and in memory, and how long an isolate and a hub are busy with one part of it.
 *   node test/bench/mirror.ts [--quick] [--json]
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Random } from "../../hub-core/base/random.ts";
import { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import { invariant } from "../../hub-core/base/types.ts";
import type { OfferedService } from "../../hub-core/base/wire/catalog.ts";
import { Follower, type MirrorAnswer, MirrorSource } from "../../hub-core/catalog/mirror/index.ts";
import { Router } from "../../hub-core/catalog/routing/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../hub-core/catalog/routing/testing/question.ts";
import { printReport, quantile, span, thisMachine } from "./table.ts";

const SIZES = process.argv.includes("--quick") ? [1_000, 10_000] : [1_000, 10_000, 100_000];
const HUBS = 200;
const SERVICES = 100;
const CHANGES = 50;
const MOST = 0.9;
const NOW = Date.UTC(2026, 0, 1);
const [SERVICE] = clusterView("any").record.services as [OfferedService];

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function memory(): number {
  // Collect several times, because array buffers are freed with a delay.
  for (let i = 0; i < 3; i++) collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const idOf = (i: number): string => `region-${i % 20}-cluster-${i}`;

function cluster(i: number, load: number) {
  const id = idOf(i);
  const at = { latitude: ((i * 7_919) % 140) - 70, longitude: ((i * 104_729) % 360) - 180 };
  const services = [{ ...SERVICE, name: `service-${i % SERVICES}`, version: `2.${i % 7}.0`, capacity: 400, load }];
  const times = { stateSince: NOW - i, updatedAt: NOW, checkRttMs: (i % 300) / 10 };
  const record = {
    region: `region-${i % 20}`,
    services,
    load,
    ...times,
    endpoints: [{ url: `https://${id}.example.com`, weight: 1 }],
  };
  return clusterView(id, { owner: `hub-${i % HUBS}`, at, record });
}

function catalogOf(clusters: number): MemoryCatalog {
  const catalog = new MemoryCatalog();
  for (let i = 0; i < HUBS; i++)
    catalog.putHub(
      hubView({ hubId: `hub-${i}`, at: { latitude: (i % 14) * 10 - 65, longitude: (i % 36) * 10 - 180 } }),
    );
  for (let i = 0; i < clusters; i++) catalog.putCluster(cluster(i, 0.25));
  return catalog;
}

/** Measures CPU time, which depends little on the machine's other work. */
function timed<T>(work: () => T): { readonly value: T; readonly ms: number } {
  const before = process.cpuUsage();
  const value = work();
  const { user, system } = process.cpuUsage(before);
  return { value, ms: (user + system) / 1_000 };
}

function measure(clusters: number): (string | number)[] {
  const catalog = catalogOf(clusters);
  const source = new MirrorSource("hub-0", catalog);
  const first = new Follower();
  const answers: MirrorAnswer[] = [];
  const asking: number[] = [];
  const taking: number[] = [];
  for (let isCurrent = false; !isCurrent;) {
    const asked = timed(() => source.since(first.request));
    const taken = timed(() => first.hear(asked.value));
    isCurrent = taken.value;
    asking.push(asked.ms);
    taking.push(taken.ms);
    answers.push(asked.value);
  }
  const bytes = answers.reduce((sum, { whole, changes }) => sum + (whole?.length ?? 0) + changes.length, 0);
  const before = memory();
  const follower = new Follower();
  for (const answer of answers) follower.hear(answer);
  const held = memory() - before;
  const { mirror } = follower;
  invariant(mirror !== null, "it has followed");
  for (let i = 0; i < CHANGES; i++) catalog.putCluster(cluster(i, 0.5));
  const change = source.since(follower.request).changes.length / CHANGES;
  const beforeRouting = memory();
  const self = mirror.hub("hub-0");
  invariant(self !== undefined, "a hub is in its own catalog");
  const options = {
    self,
    catalog: mirror,
    config: { maxGraphCacheSize: 1_000 },
    metrics: new Metrics(),
    random: new Random(1),
  };
  const router = new Router(options);
  const question = plainQuestion("service-7", { latitude: 48.85, longitude: 2.35 });
  const { value: reply, ms: deciding } = timed(() => router.route(question, NOW));
  invariant(reply.ok, "there is a cluster");
  const routing = memory() - beforeRouting;
  const mega = (n: number): string => `${(n / 1e6).toFixed(2)} MB`;
  return [
    clusters.toLocaleString("en"),
    mega(bytes),
    Math.round(change),
    mega(held),
    Math.round(held / clusters),
    span(quantile(asking, MOST)),
    span(quantile(taking, MOST)),
    span(deciding),
    mega(routing),
  ];
}

// Warm up, so that compiled code and caches do not count as catalog memory.
measure(2_000);
printReport(
  {
    title: "The catalog at an edge",
    machine: thisMachine(),
    columns: [
      "clusters",
      "snapshot",
      "bytes a change",
      "in memory",
      "bytes each",
      "hub, a part",
      "edge, a part",
      "first decision",
      "its tables",
    ],
    rows: SIZES.map(measure),
    notes: [`${HUBS} hubs, ${SERVICES} services; processor time; nine of ten parts take less`],
  },
  process.argv.includes("--json"),
);
