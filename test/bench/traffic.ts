/**
 * Measures what counting adds to a request to a site. Needs wrk and Linux.
 *   npm run bench -- traffic [--quick] [--json]
 */
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { requestsOf, sumOf } from "../../hub-core/sites/traffic/figures.ts";
import { HERE, PEER_KEY } from "../../workers/site/region.test-helper.ts";
import { feedOf, listen } from "../planet/site-lab.ts";
import { alternate, describe, ROUNDS_TEXT, ratioRow, type Subject } from "./edge/rounds.ts";
import { Runtime } from "./edge/runtime.ts";
import { isWrkInstalled } from "./edge/wrk.ts";
import { regionWith } from "./sites/region.ts";
import { printReport, thisMachine } from "./table.ts";

const COUNTED_ALONE = 1_000_000;
/** Enough for the reports that are waiting when the load ends. */
const DELIVERED_AFTER_MS = 5_000;

if (!isWrkInstalled()) {
  console.error("The traffic benchmark needs wrk. To install it, run apt-get install wrk.");
  process.exit(2);
}

const directory = await mkdtemp(join(tmpdir(), "mpreg-traffic-"));
const notes: string[] = [];
try {
  printReport(
    {
      title: `A site Worker with and without counting: ${ROUNDS_TEXT}`,
      machine: thisMachine(),
      columns: ["sites", "ratio of throughput, median (range)", "CPU time of counting alone", "share of a request"],
      rows: [await measure(1), await measure(1_000)],
      notes,
    },
    process.argv.includes("--json"),
  );
} finally {
  await rm(directory, { recursive: true, force: true });
}

async function measure(sites: number): Promise<string[]> {
  let received = 0;
  const application = createServer({ keepAliveTimeout: 0 }, ({ url }, answer) => {
    if (url === "/counted") received += 1;
    answer.end("ok\n");
  });
  const { region, hosts } = regionWith(sites, "none", await listen(application));
  const feed = feedOf(region);
  const MPREG_SITE_REGIONS = JSON.stringify([{ id: "region", url: await listen(feed), coordinates: HERE }]);
  const runtime = await Runtime.start({
    name: `sites-${sites}`,
    directory,
    entry: join(import.meta.dirname, "sites/counting-worker.ts"),
    vars: () => ({ MPREG_SITE_REGIONS, MPREG_PEER_KEY: PEER_KEY, MPREG_SELF_HOSTED: "1", MPREG_LOG_LEVEL: "error" }),
  });
  try {
    const visitors = hosts.map((host) => ({ host, cookie: "" }));
    const subject = (path: string): Subject => {
      return {
        title: `${sites} ${path}`,
        url: `${runtime.url}/${path}`,
        visitors,
        cpuMs: () => runtime.cpuMs,
        rounds: [],
      };
    };
    const [uncounted, counted] = [subject("uncounted"), subject("counted")];
    await alternate([uncounted, counted]);
    await sleep(DELIVERED_AFTER_MS);
    const delivered = requestsOf(sumOf(region.traffic.all()));
    notes.push(describe(uncounted), describe(counted), `${sites}: ${delivered} counted, ${received} received`);

    const before = runtime.cpuMs;
    await fetch(`${runtime.url}/count-only?requests=${COUNTED_ALONE}&sites=${sites}`);
    const countingUs = (1_000 * (runtime.cpuMs - before)) / COUNTED_ALONE;
    const requestUs = Math.min(...uncounted.rounds.map(({ cpuMs, requests }) => (1_000 * cpuMs) / requests));
    const share = `${((100 * countingUs) / requestUs).toFixed(1)} %`;
    return [String(sites), ratioRow(counted, uncounted)[2] as string, `${countingUs.toFixed(2)} µs`, share];
  } finally {
    await runtime.stop();
    for (const server of [application, feed]) server.close().closeAllConnections();
  }
}
