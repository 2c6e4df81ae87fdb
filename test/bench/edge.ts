/**
 * The CPU time of a busy edge with varied traffic, next to a bare Hono Worker that gets the same requests. Needs wrk and Linux.
 *   npm run bench -- edge [--against=CLONE --quick --json]
 *
 * Each request has one of 100 tokens and one of 50 services. A route also has one of 1,000 positions and a new sticky key.
 * The bare Worker returns a constant of the same length, or forwards the request. As on Cloudflare, there is no gate.
 */
import { join } from "node:path";
import { parseArgs } from "node:util";
import { Random } from "../../hub-core/base/random.ts";
import { alternate, describe, overall, ROUNDS_TEXT, type Subject } from "./edge/rounds.ts";
import { isWrkInstalled, type Sent } from "./edge/wrk.ts";
import { SERVICES, serviceOf } from "./scale/population.ts";
import { medianAndRange, printReport, thisMachine } from "./table.ts";
import { CITIES, edgeOf, Lab, tokenOf, VISITOR } from "./uploaded/lab.ts";
import type { Process } from "./uploaded/process.ts";
import { plainWorker } from "./uploaded/upload.ts";

if (!isWrkInstalled()) {
  console.error("The edge benchmark needs wrk. To install it, run apt-get install wrk.");
  process.exit(2);
}

const { values } = parseArgs({
  options: { against: { type: "string" }, quick: { type: "boolean" }, json: { type: "boolean" } },
});
const SIZES = values.quick ? [20] : [20, 2_000];
const REQUESTS = 50_000;
const TOKENS = await Promise.all(Array.from({ length: 100 }, (_, at) => tokenOf("viewer", `program-${at}`)));

/** Each request has a random service, position, sticky key and token. 20 clusters offer only some of the services. */
function requestsOf(kind: "route" | "proxy", services: number): Sent[] {
  const random = new Random(1);
  const any = <T>(all: readonly T[]): T => all[random.uint32() % all.length] as T;
  return Array.from({ length: REQUESTS }, () => {
    const service = serviceOf(random.uint32() % services);
    const { latitude, longitude } = any(CITIES);
    const headers = { ...VISITOR, authorization: `Bearer ${any(TOKENS)}` };
    if (kind === "proxy") return { path: `/proxy/${service}/items/${random.uint32() % 1_000}`, headers };
    const sticky = `user-${random.uint32().toString(36)}`;
    return { path: `/api/route?service=${service}&lat=${latitude}&lon=${longitude}&sticky=${sticky}`, headers };
  });
}

const subjectOf = (title: string, process: Process, requests: readonly Sent[]): Subject => ({
  title,
  url: process.urlOf("edge"),
  requests,
  cpuMs: () => process.cpuMs,
  rounds: [],
});

const routes = requestsOf("route", SERVICES);
const proxied = requestsOf("proxy", SERVICES);
const lab = await Lab.open();
try {
  const edges: { readonly title: string; readonly process: Process }[] = [];
  for (const { suffix, script } of await lab.builds(values.against)) {
    for (const clusters of SIZES) {
      const process = await lab.startFederation(script, clusters, [edgeOf("edge", script)]);
      edges.push({ title: `${clusters.toLocaleString("en")} clusters${suffix}`, process });
    }
  }
  const [{ path, headers }] = routes as [Sent];
  const CONSTANT = await (await fetch(`${edges[0]?.process.urlOf("edge")}${path}`, { headers })).text();
  const script = await plainWorker(join(import.meta.dirname, "edge/hono-worker.ts"), { CONSTANT });
  const bare = await lab.start([{ name: "edge", script }]);
  const groups = [
    [
      subjectOf("a constant string", bare, routes),
      ...edges.map((it) => subjectOf(`a route, ${it.title}`, it.process, routes)),
    ],
    [
      subjectOf("a forwarded fetch", bare, proxied),
      ...edges.map((it) => subjectOf(`/proxy, ${it.title}`, it.process, proxied)),
    ],
  ] as [baseline: Subject, ...measured: Subject[]][];
  for (const group of groups) await alternate(group);
  const cpuOf = (each: Subject): string => `${overall(each).cpuUs.toFixed()} µs`;
  const ratiosOf = ({ rounds }: Subject, baseline: Subject): number[] =>
    rounds.map(
      (round, at) => overall({ rounds: [round] }).cpuUs / overall({ rounds: baseline.rounds.slice(at, at + 1) }).cpuUs,
    );
  printReport(
    {
      title: `The CPU time of a busy edge, next to a bare Hono Worker: ${ROUNDS_TEXT}`,
      machine: thisMachine(),
      columns: ["request", "baseline", "CPU time", "of the baseline", "ratio, median (range)"],
      rows: groups.flatMap(([baseline, ...measured]) =>
        measured.map((each) => [
          each.title,
          baseline.title,
          cpuOf(each),
          cpuOf(baseline),
          medianAndRange(ratiosOf(each, baseline), 1),
        ]),
      ),
      notes: groups.flat().map(describe),
    },
    values.json ?? false,
  );
} finally {
  await lab.close();
}
