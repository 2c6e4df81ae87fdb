/** Fills a planet's catalog with ordinary records until it refuses them, and checks a backup and a restore of that. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { MAX_PAGE } from "../../../hub-core/base/page-size.ts";
import { LocalPlanet, until } from "../../planet/local-planet.ts";
import { bodyOf, clusterOf } from "../scale/population.ts";

const AT_ONCE = 8;
const WITHIN_MS = 120_000;
const NAMESPACE = "filler";
/** It owns a tenth of the clusters, like a region of the largest topology. The others stand for the rest of the planet. */
export const LARGE_REGION = "us-east";

interface Page {
  readonly clusters: readonly Readonly<Record<string, unknown>>[];
  readonly next_cursor: string | null;
}

/** Registers clusters at all regions at once. Returns the accepted ids, and the reason of the last refusal. */
export async function fill(planet: LocalPlanet, checkedAt: string): Promise<{ ids: string[]; refusal: string }> {
  const { hubs } = (await planet.call(null, "/api/registry/status")).body as {
    hubs: { region: string; coordinates: { latitude: number; longitude: number } }[];
  };
  const filled = { ids: [] as string[], refusal: "" };
  const inside = hubs.filter(({ region }) => region === LARGE_REGION);
  const outside = hubs.filter(({ region }) => region !== LARGE_REGION);
  let next = 0;
  const register = async (): Promise<void> => {
    for (let number = next++; ;) {
      const owners = number % 10 === 0 ? inside : outside;
      const { region, coordinates } = owners[Math.floor(number / 10) % owners.length] as (typeof hubs)[number];
      const cluster = clusterOf(number, coordinates, checkedAt);
      const body = { ...bodyOf(cluster), region, namespace: NAMESPACE };
      const answer = await planet
        .call(region, "/api/clusters", { method: "POST", role: "operator", body })
        .catch(() => null);
      if (answer?.status === 507) {
        filled.refusal = (answer.body as { detail: string }).detail;
        return;
      }
      if (!answer || answer.status === 429 || answer.status >= 500) await sleep(500);
      else {
        assert.ok(answer.status < 300, JSON.stringify(answer.body));
        filled.ids.push(cluster.clusterId);
        number = next++;
      }
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, register));
  return filled;
}

/** Returns the bytes that each region counts as taken. */
export function spaceUsed(planet: LocalPlanet): Promise<number[]> {
  return Promise.all(
    planet.state.regions.map(async ({ region }) => {
      const { body } = await planet.call(region, "/api/status", { role: "admin" });
      return (body as { limits: { catalog_space: { used: number } } }).limits.catalog_space.used;
    }),
  );
}

/** Throws unless every region has the accepted ids, and a new planet has the same definitions after a restore. */
export async function backUpAndRestore(planet: LocalPlanet, ids: readonly string[]): Promise<number> {
  let before = new Map<unknown, string>();
  for (const { region } of planet.state.regions)
    await until(`${region} has all accepted clusters`, WITHIN_MS, async () => {
      before = await definitionsAt(planet, region);
      return ids.every((id) => before.has(id));
    });
  const file = join(planet.stateDir, "full.backup");
  await planet.mpregJson("backup", file, "--plain");
  await planet.stop();
  const fresh = await LocalPlanet.at(planet.topology);
  try {
    await fresh.start();
    await fresh.mpregJson("restore", file);
    for (const { region } of fresh.state.regions)
      await until(`${region} has all restored clusters`, WITHIN_MS, async () => {
        const after = await definitionsAt(fresh, region);
        const wrong = [...before.keys(), ...after.keys()].filter((id) => after.get(id) !== before.get(id));
        if (wrong.length > 0) throw new Error(`${new Set(wrong).size} clusters differ, such as ${wrong[0]}`);
        return true;
      });
  } finally {
    await fresh.remove();
  }
  return before.size;
}

async function definitionsAt(planet: LocalPlanet, region: string): Promise<Map<unknown, string>> {
  const definitions = new Map<unknown, string>();
  const hub = planet.region(region).hubs.find((id) => id.startsWith("regional"));
  for (let query: string | null = ""; query !== null;) {
    const { body } = await planet.call(region, `/hubs/${hub}/api/clusters?limit=${MAX_PAGE}${query}`, {
      role: "admin",
    });
    const { clusters, next_cursor: cursor } = body as Page;
    // A backup leaves out the clusters that send heartbeats, because they register again by themselves.
    for (const { cluster_id, namespace, endpoints, metadata } of clusters.filter(({ ttl_ms }) => !ttl_ms))
      definitions.set(
        cluster_id,
        JSON.stringify([namespace, (endpoints as { url: string }[]).map(({ url }) => url), metadata]),
      );
    query = cursor && `&cursor=${encodeURIComponent(cursor)}`;
  }
  return definitions;
}
