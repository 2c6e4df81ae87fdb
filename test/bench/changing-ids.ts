/**
 * Registers and removes a million ids on simulated hubs while a region is down, and then brings that region back. It exits
 * with 1 if a request is refused, a removed cluster returns, or the last fifth needs a tenth more room than the second.
 *   npm run bench -- changing-ids [--ids N] [--quick] [--json]
 */
import { parseArgs } from "node:util";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { FEATURES } from "../../hub-core/features.ts";
import type { Hub } from "../../hub-core/hub/index.ts";
import { strike } from "../simulation/histories.ts";
import { hubsWith } from "../simulation/hub-kind.ts";
import { federation } from "../simulation/topology.ts";
import { Trace } from "../simulation/trace.ts";
import { BURST_EVERY_MS, Turnover } from "../simulation/turnover.ts";
import { World } from "../simulation/world.ts";
import { printReport, thisMachine } from "./table.ts";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

const { values } = parseArgs({
  options: { ids: { type: "string" }, quick: { type: "boolean" }, json: { type: "boolean", default: false } },
});
const IDS = Number(values.ids ?? (values.quick ? 20_000 : 1_000_000));
const PARTS = 5;
/** Lets the last confirmations end, so that all readings are taken at the same point of their cycle. */
const REST_MS = 120_000;

const topology = federation(4, "responsive", 3);
const world = new World({ seed: 1, topology, kind: hubsWith(FEATURES), trace: new Trace({ keep: 1 }) });
const turnover = new Turnover(world, REST_MS);
for (const hub of world.hubs) world.start(hub);
world.run(10_000);
turnover.deploy(10 * BURST_EVERY_MS);
const revive = strike(world, "kill", world.hubs.slice(-1), 0, true);

const rows: number[][] = [];
for (let part = 1; part <= PARTS; part++) {
  while (turnover.removed < (part * IDS) / PARTS) turnover.deploy(BURST_EVERY_MS);
  world.run(REST_MS);
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const records = (world.hubs[0]?.machine as Hub | undefined)?.registry.status().limits.records.used ?? Number.NaN;
  const stored = world.hubs.reduce((sum, { storage }) => sum + storage.load().records.size, 0);
  rows.push([turnover.removed, Math.round((heapUsed + arrayBuffers) / 2 ** 20), records, stored]);
  console.error(rows.at(-1)?.join(" | "));
}
revive();
turnover.judge();

const title = "Changing ids at three simulated hubs, while a fourth is down";
const columns = ["ids removed", "heap of all hubs, MiB", "records at a hub", "stored records of all hubs"];
const notes = ["No request was refused, and no removed cluster came back with the fourth hub."];
printReport({ title, machine: thisMachine(), columns, rows, notes }, values.json);
if (rows.at(-1)?.some((last, column) => column > 0 && last > 1.1 * (rows[1]?.[column] ?? 0))) process.exitCode = 1;
