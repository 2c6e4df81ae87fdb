/** Runs the commands and opens the console's pages on a planet with 20,000 clusters. It has three hubs with raised limits. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import pLimit from "p-limit";
import { invariant } from "../../../hub-core/base/types.ts";
import { startBrowser } from "../../console/browser.ts";
import { LocalPlanet, until } from "../../planet/local-planet.ts";
import { processUse } from "../process-use.ts";
import { printReport, span, thisMachine } from "../table.ts";

const [DECLARED, CLUSTERS] = process.argv.includes("--quick") ? [800, 2_000] : [8_000, 20_000];
const PER_SERVICE = 100;
const PAGE_OPEN_MS = 3_000;
const PAGES = [
  ...["sites", "incidents", "map?region=us-east", "routes", "state", "events", "membership", "gossip", "consensus"],
  ...["metrics", "service?name=service-7", "cluster?id=cluster-7", "what-if?fail=cluster-7"],
];
const TOPOLOGY = `
federation: { name: large }
limits: { max_clusters: 10000 }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-hub, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: local-hub, region: us-east, hub_tier: local, parent_hub: regional-hub }
`;

const folder = mkdtempSync(join(tmpdir(), "mpreg-large-"));
const topology = join(folder, "federation.yaml");
const sites = join(folder, "sites.yaml");
const backup = join(folder, "backup");
const rows: (string | number)[][] = [];
const serviceOf = (i: number): string => `service-${Math.floor(i / PER_SERVICE)}`;
const placeOf = (i: number) => ({ latitude: 30 + (i % 10), longitude: -80 - (i % 50) });
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
/** The clusters have no checks and no sites, so nothing connects to them. */
const urlOf = (i: number): string => `http://127.0.0.1:9/${i}`;

/** The time of the planet, and of the commands that have ended. */
function cpuMs({ state }: LocalPlanet): number {
  const [user = 0, system = 0] = readFileSync("/proc/self/stat", "utf8").split(" ").slice(15, 17).map(Number);
  return processUse([state.supervisor.pid]).cpuMs + 10 * (user + system);
}

async function measure(planet: LocalPlanet, line: string, clusters = CLUSTERS): Promise<void> {
  const before = cpuMs(planet);
  const startedAt = Date.now();
  const { code, stdout, stderr } = await planet.mpreg(...line.split(" "));
  invariant(code === 0, `mpreg ${line} succeeds: ${stderr}`);
  await until("all clusters", 120_000, async () => (await planet.registry(null)).clusters.total === clusters);
  rows.push([
    line.replace(`${folder}/`, ""),
    span(cpuMs(planet) - before),
    span(Date.now() - startedAt),
    stdout.split("\n").length - 1,
  ]);
}

function register(planet: LocalPlanet, i: number): Promise<unknown> {
  const body = {
    cluster_id: `cluster-${i}`,
    coordinates: placeOf(i),
    endpoints: [{ url: urlOf(i) }],
    services: [{ name: serviceOf(i) }],
  };
  const send = () => planet.call("us-east", "/api/clusters", { method: "POST", role: "operator", body });
  return until("a registration", 30_000, async () => {
    const answer = await send();
    invariant(answer.status < 300, `cluster-${i} is registered: ${JSON.stringify(answer.body)}`);
    return true;
  });
}

/** Counts the bytes of each call before compression, including those of streams. */
async function largestCall({ state }: LocalPlanet): Promise<string> {
  const browser = await startBrowser();
  try {
    const page = await browser.newPage();
    const devtools = await page.context().newCDPSession(page);
    const calls = new Map<string, { readonly path: string; bytes: number }>();
    const faults: string[] = [];
    page.on("pageerror", ({ message }) => faults.push(message));
    devtools.on("Network.responseReceived", ({ requestId, response: { url, status } }) => {
      if (status >= 400) faults.push(`${status} from ${url}`);
      if (!url.includes("/console/")) calls.set(requestId, { path: new URL(url).pathname, bytes: 0 });
    });
    devtools.on("Network.dataReceived", ({ requestId, dataLength }) => {
      const call = calls.get(requestId);
      if (call) call.bytes += dataLength;
    });
    await devtools.send("Network.enable");
    for (const path of PAGES) {
      await page.goto(`${state.url}/console/${path}#token=${state.tokens.admin}`);
      await page
        .getByRole("status")
        .getByText(`${CLUSTERS.toLocaleString("en")} clusters`)
        .waitFor();
      await page.waitForTimeout(PAGE_OPEN_MS);
    }
    await page.getByText("Mean round trip").waitFor();
    invariant(faults.length === 0, `the console works: ${faults.join("; ")}`);
    const { path, bytes } = [...calls.values()].reduce((a, b) => (b.bytes > a.bytes ? b : a));
    return `the largest of ${calls.size} calls on ${PAGES.length} pages of the console: ${Math.round(bytes / 1_000)} KB from ${path}`;
  } finally {
    await browser.close();
  }
}

const services = [...Map.groupBy(range(0, DECLARED), serviceOf)].flatMap(([name, own]) => [
  `  - name: ${name}\n    clusters:`,
  ...own.map(
    (i) => `      - { id: cluster-${i}, coordinates: ${JSON.stringify(placeOf(i))}, endpoints: ["${urlOf(i)}"] }`,
  ),
]);
writeFileSync(topology, TOPOLOGY);
writeFileSync(sites, ["services:", ...services].join("\n"));
const first = await LocalPlanet.at(topology);
const second = await LocalPlanet.at(topology);
try {
  await first.start();
  await measure(first, `apply ${sites}`, DECLARED);
  await pLimit(8).map(range(DECLARED, CLUSTERS), (i) => register(first, i));
  for (const line of ["route --service service-7", "status", "clusters", "sites", "simulate --fail cluster-7"])
    await measure(first, line);
  await measure(first, `backup ${backup} --plain`);
  const notes = [await largestCall(first)];
  await first.stop();
  await second.start();
  await measure(second, `restore ${backup}`);
  const title = `Commands with ${CLUSTERS} clusters, of which ${DECLARED} are declared`;
  const columns = ["command", "processor time, with the planet's", "time", "lines"];
  printReport({ title, machine: thisMachine(), columns, rows, notes }, process.argv.includes("--json"));
} finally {
  await Promise.all([first.remove(), second.remove()]);
  rmSync(folder, { recursive: true });
}
