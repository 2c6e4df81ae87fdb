/**
 * Sends visitors to a user's Worker, and counts the requests that the hubs get meanwhile.
 *   npm run bench -- worker [--quick] [--json]
 */
import { Client } from "undici";
import { connect } from "../../client/index.ts";
import { startShop } from "../planet/client-methods/shop.ts";
import { median, p99, printReport, thisMachine } from "./table.ts";

const VISITORS = process.argv.includes("--quick") ? 1_000 : 10_000;
const WARM_UP = 500;
const HUBS = ["global-hub", "regional-eu"];
const KINDS = {
  "/constant": "answers without MPREG",
  "/uncached": "reads a flag",
  "/cached": "reads it with `maxAgeMs: 5_000`",
  "/basket": "also forwards the request",
};

await using shop = await startShop();
const { edges, token } = shop.access;
const visitor = new Client(shop.url);
await connect(shop.access).state.put("flags/closed", false);

async function visit(path: string): Promise<number> {
  const startedAt = performance.now();
  const { statusCode, body } = await visitor.request({ method: "GET", path });
  const text = await body.text();
  if (statusCode !== 200) throw new Error(`${path} answered ${statusCode}: ${text}`);
  return performance.now() - startedAt;
}

async function hubRequests(): Promise<number> {
  let sum = 0;
  for (const hub of HUBS) {
    const response = await fetch(`${edges[0]}/hubs/${hub}/metrics`, { headers: { authorization: `Bearer ${token}` } });
    sum += Number(/^\w*federation_requests_total\S* (\d+)/m.exec(await response.text())?.[1]);
  }
  return sum;
}

const rows: string[][] = [];
for (const [path, title] of Object.entries(KINDS)) {
  for (let i = 0; i < WARM_UP; i++) await visit(path);
  const before = await hubRequests();
  const timesMs: number[] = [];
  while (timesMs.length < VISITORS) timesMs.push(await visit(path));
  const seconds = timesMs.reduce((sum, ms) => sum + ms) / 1_000;
  const times = [median(timesMs), p99(timesMs)].map((ms) => `${ms.toFixed(2)} ms`);
  rows.push([title, ...times, `${seconds.toFixed()} s`, String((await hubRequests()) - before)]);
}
await visitor.close();
printReport(
  {
    title: `${VISITORS} visitors of a Worker with a binding, one at a time`,
    machine: thisMachine(),
    columns: ["the Worker", "median", "p99", "all visits", "requests to hubs"],
    rows,
    notes: ["The requests to hubs include those that read the counters."],
  },
  process.argv.includes("--json"),
);
