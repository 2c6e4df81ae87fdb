/**
 * Compares the edge with a minimal Worker in one run: a route against a constant response of the same size, and the
 * proxy against a plain `fetch`.
 *   node test/bench/edge.ts [--quick] [--json]
 */
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { issueToken } from "../../infra/local/tokens.ts";
import { DEFAULT_TOPOLOGY, loadTopology } from "../../infra/local/topology.ts";
import { load } from "./edge/load.ts";
import { Runtime } from "./edge/runtime.ts";
import { median, printReport, quantile, span, thisMachine } from "./table.ts";

const quick = process.argv.includes("--quick");
const json = process.argv.includes("--json");
const ROUNDS = quick ? 2 : 8;
const ROUND_MS = quick ? 1_000 : 2_500;
const CLIENTS = 16;
const REST_MS = quick ? 1_000 : 10_000;
const REGION = "us-east";
const SECRET = "the key that signs the tokens of this benchmark's users";

/** Use all clusters, but only one region's hubs, because the other regions do not run. */
const planet = await loadTopology(DEFAULT_TOPOLOGY);
const topology = {
  ...planet,
  regions: planet.regions.filter(({ id }) => id === REGION),
  hubs: planet.hubs.filter(({ region }) => region === REGION),
};
const directory = await mkdtemp(join(tmpdir(), "mpreg-edge-"));
const origin = createServer((_, answer) => answer.end("ok\n"));
await new Promise<void>((resolve) => origin.listen(0, "127.0.0.1", resolve));
const originUrl = `http://127.0.0.1:${(origin.address() as AddressInfo).port}`;

const edge = await Runtime.start({
  name: "edge",
  directory,
  vars: (url) => ({
    MPREG_REGION: REGION,
    MPREG_FEDERATION: JSON.stringify({ ...topology, clusters: [] }),
    MPREG_REGION_URLS: JSON.stringify({ [REGION]: url }),
    MPREG_LOG_LEVEL: "error",
    MPREG_PEER_KEY: "the key by which the hubs of this benchmark know each other",
    JWT_SECRET_KEY: SECRET,
  }),
});
const token = await issueToken(SECRET, topology.settings.security, {
  role: "operator",
  subject: "bench",
  expiresInMs: 600_000,
});

/** All clusters of the planet register here, as those of other regions would come by gossip. */
for (const cluster of topology.clusters) {
  const { id: cluster_id, coordinates, services } = cluster;
  const offered = services.map(({ name, version, tags }) => ({ name, ...(version && { version }), tags }));
  const body = JSON.stringify({ cluster_id, coordinates, services: offered, endpoints: [{ url: originUrl }] });
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const answer = await fetch(`${edge.url}/api/clusters`, { method: "POST", headers, body });
  if (!answer.ok) throw new Error(`${cluster_id}: ${answer.status} ${await answer.text()}`);
}
const service = topology.clusters[0]?.services[0]?.name ?? "";
const question = `/api/route?service=${service}&lat=48.85&lon=2.35`;
await sleep(2_000);
const routed = await fetch(edge.url + question);
const constant = await routed.text();
const framing = new Set(["content-length", "transfer-encoding", "connection", "date"]);
const borne = Object.fromEntries([...routed.headers].filter(([name]) => !framing.has(name)));
const explained = (await (await fetch(`${edge.url}${question}&explain=1`)).text()).length;
const bare = await Runtime.start({
  name: "bare",
  directory,
  entry: join(import.meta.dirname, "edge/bare-worker.ts"),
  vars: () => ({ CONSTANT: constant, HEADERS: JSON.stringify(borne), ORIGIN: originUrl }),
});

interface Subject {
  readonly title: string;
  readonly runtime: Runtime;
  readonly path: string;
  readonly against: number;
}

const subjects: readonly Subject[] = [
  { title: "a constant", runtime: bare, path: "/api/route", against: 0 },
  { title: "with a route's headers", runtime: bare, path: "/api/route/headers", against: 0 },
  { title: "a route", runtime: edge, path: question, against: 0 },
  { title: "a route, explained", runtime: edge, path: `${question}&explain=1`, against: 0 },
  {
    title: "a route by the word of a hub",
    runtime: edge,
    path: `/hubs/${topology.hubs.find(({ region }) => region === REGION)?.id}${question}`,
    against: 0,
  },
  { title: "fetch, passed on", runtime: bare, path: `/proxy/${service}/x`, against: 5 },
  { title: "the proxy", runtime: edge, path: `/proxy/${service}/x`, against: 5 },
];

/** The hubs of the region live in the edge's process, and have work of their own. */
const restedFrom = edge.cpuMs;
await sleep(REST_MS);
const hubsShare = (edge.cpuMs - restedFrom) / REST_MS;

const rounds = subjects.map((): { rate: number; cpuUs: number; latencies: readonly number[]; refused: number }[] => []);
for (let round = 0; round <= ROUNDS; round++) {
  for (const [i, { runtime, path }] of subjects.entries()) {
    const busy = runtime.cpuMs;
    const { requests, refused, elapsedMs, latenciesMs } = await load(runtime.url + path, CLIENTS, ROUND_MS);
    // The first round is a warm-up.
    if (round > 0)
      rounds[i]?.push({
        rate: requests / (elapsedMs / 1_000),
        cpuUs: ((runtime.cpuMs - busy - (runtime === edge ? hubsShare * elapsedMs : 0)) * 1_000) / requests,
        latencies: latenciesMs,
        refused,
      });
  }
}

const of = (subject: number, value: "rate" | "cpuUs"): number =>
  median((rounds[subject] ?? []).map((round) => round[value]));
printReport(
  {
    title: `The edge, ${CLIENTS} clients`,
    machine: thisMachine(),
    columns: ["", "requests/s", "×", "CPU each", "×", "p50", "p99", "refused"],
    rows: subjects.map(({ title, against }, i) => {
      const latencies = (rounds[i] ?? []).flatMap((round) => round.latencies);
      return [
        title,
        Math.round(of(i, "rate")),
        (of(i, "rate") / of(against, "rate")).toFixed(2),
        `${Math.round(of(i, "cpuUs"))} µs`,
        (of(against, "cpuUs") / of(i, "cpuUs")).toFixed(2),
        span(median(latencies)),
        span(quantile(latencies, 0.99)),
        (rounds[i] ?? []).reduce((sum, { refused }) => sum + refused, 0),
      ];
    }),
    notes: [
      `in the edge's process live ${topology.hubs.length} hubs, which take ${(hubsShare * 100).toFixed(1)} % of a core by themselves: that is not in "CPU each"`,
      `× is to the first of each kind, 1 being as fast; ${topology.clusters.length} clusters; answers of ${constant.length} bytes, explained ${explained}`,
    ],
  },
  json,
);
await Promise.all([edge.stop(), bare.stop()]);
origin.close();
await rm(directory, { recursive: true, force: true });
