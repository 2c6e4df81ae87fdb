/**
 * Compares the edge with a minimal Worker in one run: a route against a constant response of the same size, and the
 * proxy against a plain `fetch`. With `--runtimes`, it compares edges under different settings of workerd instead.
 *   node test/bench/edge.ts [--runtimes] [--quick] [--json]
 */
import { EXPLAINED, PROXIED, ROUTE, sampleOf, startBare, startEdge, stopAll, topology, WRITER } from "./edge/lab.ts";
import { CLIENTS, compare, type Subject } from "./edge/measure.ts";
import { printReport, type Report, thisMachine } from "./table.ts";

type Results = Pick<Report, "columns" | "rows" | "notes">;

const ROUNDS = process.argv.includes("--quick") ? 4 : 40;
const SEMI_SPACES_MB = [1, 2, 4, 16];
const CLOUDFLARE_HEADERS = {
  accept: "*/*",
  "user-agent": "bench",
  "cf-connecting-ip": "203.0.113.9",
  "cf-ipcountry": "FR",
  "cf-ray": "8f1d2c3b4a596877",
  "cf-visitor": '{"scheme":"https"}',
  "x-forwarded-proto": "https",
  "x-real-ip": "203.0.113.9",
};

/** A percent-encoded first letter makes a request unusual without changing its meaning. */
function onFullPath({ title, path, ...rest }: Subject): Subject {
  return { ...rest, title: `${title}, full path`, path: `/%${path.charCodeAt(1).toString(16)}${path.slice(2)}` };
}

function fromCloudflare(subject: Subject): Subject {
  return { ...subject, title: `${subject.title}, Cloudflare's headers`, headers: CLOUDFLARE_HEADERS };
}

async function compareRequests(): Promise<Results> {
  const edge = await startEdge();
  const bare = await startBare(edge);
  const constant = { title: "a constant", runtime: bare, path: "/api/route" };
  const route = { title: "a route", runtime: edge, path: ROUTE };
  const proxy = { title: "the proxy", runtime: edge, path: PROXIED };
  const write = { title: "a write", runtime: edge, path: "/api/state/k", method: "PUT", headers: WRITER, body: "1" };
  const groups = [
    [
      constant,
      { title: "limit for a route", runtime: bare, path: "/limit/route" },
      route,
      { title: "limit for an explained route", runtime: bare, path: "/limit/explained" },
      { title: "an explained route", runtime: edge, path: EXPLAINED },
      onFullPath(route),
      { title: "a route that a hub decides", runtime: edge, path: `/hubs/${topology.hubs[0]?.id}${ROUTE}` },
    ],
    [constant, route].map(fromCloudflare),
    [
      { title: "a forwarded fetch", runtime: bare, path: PROXIED },
      { title: "limit for the proxy", runtime: bare, path: "/limit/proxy" },
      proxy,
      onFullPath(proxy),
    ],
    [onFullPath(write), write],
  ];
  const sizes = await Promise.all(
    [ROUTE, EXPLAINED].map(async (path) => (await sampleOf(edge.url + path)).body.length),
  );
  const notes = [
    `${topology.clusters.length} clusters; a route has ${sizes[0]} bytes, and an explained one ${sizes[1]}`,
    `the edge's CPU time includes that of the ${topology.hubs.length} hubs in its process`,
  ];
  return { ...(await compare(groups, ROUNDS)), notes };
}

async function compareRuntimes(): Promise<Results> {
  const edges: Pick<Subject, "title" | "runtime">[] = [];
  for (const semiSpaceMb of SEMI_SPACES_MB) {
    edges.push({ title: `semi-space of ${semiSpaceMb} MB`, runtime: await startEdge({ semiSpaceMb }) });
  }
  edges.push({
    title: "16 MB, emulated platform limits",
    runtime: await startEdge({ semiSpaceMb: 16, platformLimits: "on" }),
  });
  const startMb = edges.map(({ runtime }) => Math.round(runtime.peakMb));
  const groups = Object.entries({ route: ROUTE, proxy: PROXIED }).map(([kind, path]) =>
    edges.map(({ title, runtime }) => ({
      title: `${kind}, ${title}`,
      runtime,
      path,
      headers: { "user-agent": "bench" },
    })),
  );
  const table = await compare(groups, ROUNDS);
  const notes = edges.map(
    ({ title, runtime }, i) =>
      `${title}: peak memory ${startMb[i]} MB before the load, ${Math.round(runtime.peakMb)} MB under it`,
  );
  return { ...table, notes };
}

try {
  const results = await (process.argv.includes("--runtimes") ? compareRuntimes() : compareRequests());
  printReport(
    { title: `The edge, ${CLIENTS} clients`, machine: thisMachine(), ...results },
    process.argv.includes("--json"),
  );
} finally {
  await stopAll();
}
