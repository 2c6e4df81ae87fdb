/** Divides a planet's regions into batches that start together. */
import type { Federation } from "../../hub-core/base/config/index.ts";

/**
 * Limits concurrent starts. When about 200 hubs opened their links at once on two cores, handshakes kept timing out and
 * no group elected a leader.
 */
const HUBS_PER_CORE = 15;
const HUBS_AT_LEAST = 30;

/** Returns batches of region ids, with the global hub's region first. Each batch waits for the previous one. */
export function startOrder({ regions, hubs }: Pick<Federation, "regions" | "hubs">, cores: number): string[][] {
  const most = Math.max(HUBS_AT_LEAST, HUBS_PER_CORE * cores);
  const first = hubs.find(({ tier }) => tier === "global")?.region;
  const lists: string[][] = [];
  let size = 0;
  for (const { id } of regions.toSorted((a, b) => Number(b.id === first) - Number(a.id === first))) {
    const added = hubs.filter(({ region }) => region === id).length;
    const list = lists.at(-1);
    if (list && size + added <= most) {
      list.push(id);
      size += added;
    } else {
      lists.push([id]);
      size = added;
    }
  }
  return lists;
}
