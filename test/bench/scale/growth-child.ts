/** Measures a few hubs of one region and an edge beside a planet of the given size, and prints the rows as JSON. */
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { Mirror } from "../../../hub-core/catalog/mirror/index.ts";
import type { Hub } from "../../../hub-core/hub/index.ts";
import { cellsOf, ROLES, roleOf, type Work } from "./meter.ts";
import type { Size } from "./population.ts";
import { Region } from "./region.ts";

const LOCALS = 4;
const SECONDS = 30;

function heap(): number {
  // The second collection frees what weak maps held during the first.
  for (let round = 0; round < 2; round++) (globalThis as unknown as { gc(): void }).gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

const inMiB = (bytes: number): string => (bytes / 2 ** 20).toFixed(1);

/** Follows the regional hub with one call a second, while the loads change. Returns the edge's row. */
function follow(region: Region): string[] {
  const { mirror: source } = region.running[1] as Hub;
  const held = [new Mirror(source.since({ standing: null, protocolVersion: NEWEST_VERSION }))];
  const work: Work = { frames: 1, bytes: 0, ms: 0 };
  region.meter.reset();
  for (let second = 0; second < SECONDS; second++) {
    region.changeLoads();
    const answer = source.since({ standing: (held[0] as Mirror).standing, protocolVersion: NEWEST_VERSION });
    const began = performance.now();
    (held[0] as Mirror).follow(answer);
    work.ms += (performance.now() - began) / SECONDS;
    work.bytes += answer.changes.length / SECONDS;
  }
  const before = heap();
  held.pop();
  return ["edge", inMiB(before - heap()), ...cellsOf(work)];
}

const region = new Region(JSON.parse(process.argv[2] ?? "") as Size, LOCALS);
const empty = heap();
region.start();
region.addForeignClusters();
region.addOwnClusters();
const edge = follow(region);
const cells = ROLES.map((role) => cellsOf(region.meter.perSecond(role, region.running, SECONDS)));
const rows = ROLES.map((role, index) => {
  const hubs = region.world.hubs.filter(({ machine }) => machine && roleOf(machine as Hub) === role);
  const before = heap();
  for (const hub of hubs) region.world.kill(hub, "process");
  return [role, inMiB((before - heap()) / hubs.length), ...(cells[index] ?? [])];
});
console.log(JSON.stringify([...rows, ["records that they share", inMiB(heap() - empty), "", "", ""], edge]));
