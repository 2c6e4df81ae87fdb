/** The CPU time that the scripts need to start. `--against FILE` adds another build's `dist/worker/complete.js`. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { SITE_ENTRY, WORKER_ENTRY } from "../../infra/base/layout.ts";
import { compileWorker } from "../../infra/base/runtime/bundle.ts";
import { Runtime } from "./edge/runtime.ts";
import { firstRouteCpuMs } from "./start/first-route.ts";
import { startCpuMs } from "./start/isolates.ts";
import { medianAndRange, printReport, thisMachine } from "./table.ts";

const { values } = parseArgs({
  options: { against: { type: "string" }, quick: { type: "boolean" }, json: { type: "boolean" } },
});
const TRIALS = values.quick ? 1 : 5;
const FIRST_REQUESTS = ["/api/clusters", "/api/route?service=web&from=Nairobi"];

const vars = (url: string): Record<string, string> => ({
  MPREG_REGION: "us-east",
  MPREG_PEER_KEY: "the key by which the hubs of this benchmark know each other",
  MPREG_FEDERATION: `
federation: { name: start }
regions: [{ id: us-east, coordinates: { latitude: 39, longitude: -77 }, url: "${url}" }]
hubs: [{ id: top, region: us-east, hub_tier: global }, { id: hub, region: us-east, hub_tier: regional, parent_hub: top }]
security: { authentication: { method: none } }`,
});

/** Shows work that has only moved from the start to a request. */
async function untilAnswers(entry: string, directory: string): Promise<number> {
  const runtime = await Runtime.start({ name: crypto.randomUUID(), directory, entry, vars });
  try {
    for (const path of FIRST_REQUESTS) {
      const response = await fetch(runtime.url + path);
      const text = await response.text();
      if (response.status === 500) throw new Error(`${path}: ${text}`);
    }
    return runtime.cpuMs;
  } finally {
    await runtime.stop();
  }
}

const entries = { site: SITE_ENTRY, region: WORKER_ENTRY, ...(values.against && { other: resolve(values.against) }) };
const scripts = await Promise.all(
  Object.entries(entries).map(async ([name, entry]) => {
    const code = await compileWorker(entry, { minify: true });
    return { name, entry, code, starts: [] as number[], routes: [] as number[], answers: [] as number[] };
  }),
);
const directory = await mkdtemp(join(tmpdir(), "mpreg-start-"));
try {
  for (let trial = 0; trial < TRIALS; trial++) {
    for (const { entry, code, starts, routes, answers } of scripts) {
      const startMs = await startCpuMs(code, entry === SITE_ENTRY ? 40 : 5, directory);
      starts.push(startMs);
      if (entry === SITE_ENTRY) continue;
      routes.push(startMs + (await firstRouteCpuMs(code, 5, vars("http://127.0.0.1"), directory)));
      answers.push(await untilAnswers(entry, directory));
    }
  }
} finally {
  await rm(directory, { recursive: true });
}
printReport(
  {
    title: "CPU time to start, in ms",
    machine: thisMachine(),
    columns: ["script", "minified, KB", "an isolate", "with its first route", "a process until its first answers"],
    rows: scripts.map(({ name, code, starts, routes, answers }) => [
      name,
      Math.round(code.length / 1_000),
      ...[starts, routes, answers].map((times) => (times.length > 0 ? medianAndRange(times, 0) : "-")),
    ]),
    notes: [
      "The first route is that of an edge whose hubs already run in another isolate.",
      `The process starts two hubs, and answers ${FIRST_REQUESTS.join(" and ")}.`,
    ],
  },
  values.json ?? false,
);
