/**
 * Compares the hourly work of idle hubs with the model of `mpreg plan`. Without `--quick`, it also measures an edge's
 * cost per request and writes it to infra/deploy/bill/measured.json.
 *
 * A hub is awake while it cannot hibernate, not counting the time in which it uses the CPU. With `economy`, a check
 * interval below 9 s wakes a hub more often than `mpreg plan` assumes.
 */
import { readFileSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import measured from "../../infra/deploy/bill/measured.json" with { type: "json" };
import type { LocalPlanet } from "../planet/local-planet.ts";
import { hubHours, onPlanet, WORK_COLUMNS, workCells } from "./hub-hours/measure.ts";
import { printReport, thisMachine } from "./table.ts";

const ROOT = join(import.meta.dirname, "../..");
const HUBS = 8;
const CLUSTERS_PER_HUB = 4;
const QUESTIONS = 2_000;
/** The unit in which Linux reports CPU time in /proc. */
const TICK_MS = 10;
const quick = process.argv.includes("--quick");
/** Whole beats, in which each link is renewed once. */
const LEASE_MS = quick ? 90_000 : 837_000;
const SPANS = {
  responsive: { settlesMs: 30_000, observedMs: quick ? 60_000 : 120_000 },
  economy: { settlesMs: 135_000, observedMs: LEASE_MS, leaseMs: LEASE_MS },
} as const;

/** CPU time of the region's whole process. It includes the hubs, so it is an upper bound for the edge. */
async function edgeCpuMs(planet: LocalPlanet): Promise<number> {
  const { region, pid } = planet.region("eu-west");
  const ask = () => planet.call(region, "/api/route?service=checkout&from=London");
  for (let i = 0; i < QUESTIONS / 4; i++) await ask();
  const before = cpuMs(pid);
  for (let i = 0; i < QUESTIONS; i++) await ask();
  return Number(((cpuMs(pid) - before) / QUESTIONS).toPrecision(2));
}

function cpuMs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]?.split(" ") ?? [];
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

const rows: (string | number)[][] = [];
for (const profile of ["responsive", "economy"] as const) {
  const { counted, modelled } = await hubHours(profile, CLUSTERS_PER_HUB, SPANS[profile]);
  for (const [source, work] of Object.entries({ counted, modelled }))
    rows.push([profile, source, ...workCells([work], HUBS)]);
}
printReport(
  {
    title: "An hour of an idle hub, and what 720 of them cost",
    machine: thisMachine(),
    columns: ["profile", "", ...WORK_COLUMNS],
    rows,
    notes: [
      `mean of ${HUBS} hubs in three regions, each with ${CLUSTERS_PER_HUB} clusters, at list prices, nothing free`,
    ],
  },
  process.argv.includes("--json"),
);
if (!quick) {
  const topology = await readFile(join(ROOT, "test/planet/three-regions.yaml"), "utf8");
  const updated = { ...measured, edgeCpuMsPerRequest: await onPlanet(topology, edgeCpuMs) };
  await writeFile(join(ROOT, "infra/deploy/bill/measured.json"), `${JSON.stringify(updated, null, 2)}\n`);
}
