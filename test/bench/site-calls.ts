/**
 * Measures the CPU time of one call from a site Worker to a region, on workerd. Without `--quick`, it writes the result
 * to infra/deploy/bill/measured.json, for `mpreg plan` and the benchmark `bill`. Needs Linux.
 */
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import measured from "../../infra/deploy/bill/measured.json" with { type: "json" };
import { call, Planet, SOON } from "../hubs/region.ts";
import { until } from "../planet/local-planet.ts";
import { cpuMsOf } from "./edge/runtime.ts";
import { oneRegion } from "./isolates/federation.ts";
import { median, medianAndRange, printReport, thisMachine } from "./table.ts";

const quick = process.argv.includes("--quick");
const ROUNDS = quick ? 2 : 5;

/** Miniflare does not reveal the id of workerd's process. The other child of this one is the idle bundler. */
function runtimeCpuMs(): number {
  const children = readFileSync(`/proc/self/task/${process.pid}/children`, "utf8").match(/\d+/g) ?? [];
  return children.reduce((sum, pid) => sum + cpuMsOf(Number(pid)), 0);
}

const planet = await Planet.start(["east"], {
  federation: JSON.stringify({ ...JSON.parse(oneRegion(2).file), proxy: { site_freshness: 2 } }),
  // All simulated isolates share one invocation, so its limits would apply to their sum.
  platformLimits: "off",
  workerEntry: join(import.meta.dirname, "site-calls/worker.ts"),
});
try {
  const region = planet.region("east");
  const clusters = ["a", "b"].map((id) => cluster(id, "east", { endpoints: [{ url: region.url.origin }] }));
  const body = { declaration: declaration([service("web", clusters)]), force: true };
  await until("the site is applied", SOON, async () => {
    const { status } = await call(region, "/api/sites/apply", { method: "POST", role: "operator", body });
    return status === 200;
  });
  const samples: number[] = [];
  // The first round warms up.
  for (let round = 0; round <= ROUNDS; round++) {
    const before = runtimeCpuMs();
    const { status, body: calls } = await call(region, "/site-calls");
    if (status !== 200) throw new Error(`the calls have failed: ${JSON.stringify(calls)}`);
    if (round > 0) samples.push((runtimeCpuMs() - before) / Number(calls));
  }
  printReport(
    {
      title: "CPU time of a site Worker's call to a region",
      machine: thisMachine(),
      columns: ["work", "ms, median (range)"],
      rows: [["site Worker, shared copy, edge and hub", medianAndRange(samples, 2)]],
      notes: ["This includes the hubs, whose CPU time is not billed, and excludes HTTP between the two Workers"],
    },
    process.argv.includes("--json"),
  );
  const updated = { ...measured, cpuMsPerSiteCall: Number(median(samples).toPrecision(2)) };
  const file = join(import.meta.dirname, "../../infra/deploy/bill/measured.json");
  if (!quick) await writeFile(file, `${JSON.stringify(updated, null, 2)}\n`);
} finally {
  await planet.stop();
}
