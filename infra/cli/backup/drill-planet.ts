/** Builds the smallest federation that can hold a backup: the same name and regions, with one hub per group. */
import type { BackupDocument, Summary } from "./documents.ts";

const GLOBAL = "global";
const ROUND_TRIP_MS = 20;
/** The highest value that the configuration allows for the limits on clusters, proposals and eventual keys. */
const HIGHEST_LIMIT = 10_000;
const MAX_CHILD_HUBS = 200;

/** Returns a federation file as JSON, which is valid YAML. */
export function planetFor(
  { federation, groups, clusters, unreachable_groups }: Summary,
  clustersPerHub: number,
): string {
  const regions = groups
    .map(({ group }) => group)
    .filter((group) => group !== GLOBAL)
    .concat(unreachable_groups);
  const pairs = regions.flatMap((a, i) => regions.slice(i + 1).map((b) => [a, b]));
  const furtherHubs = Math.max(0, Math.ceil((clusters ?? 0) / clustersPerHub) - regions.length - 1);
  return JSON.stringify({
    federation: { name: federation, profile: "responsive" },
    regions: regions.map((id, i) => ({ id, coordinates: { latitude: 0, longitude: i } })),
    hubs: [
      { id: "drill-global", region: regions[0], hub_tier: GLOBAL },
      ...regions.map((region) => ({
        id: `drill-${region}`,
        region,
        hub_tier: "regional",
        parent_hub: "drill-global",
      })),
      ...Array.from({ length: furtherHubs }, (_, i) => {
        const region = regions[i % regions.length];
        return { id: `drill-${region}-${i}`, region, hub_tier: "local", parent_hub: `drill-${region}` };
      }),
    ],
    latency: pairs.map((between) => ({ between, rtt_ms: ROUND_TRIP_MS })),
    limits: {
      max_regional_hubs: Math.max(10, regions.length),
      max_child_hubs: MAX_CHILD_HUBS,
      max_clusters: HIGHEST_LIMIT,
      max_consensus_proposals: HIGHEST_LIMIT,
      max_strong_bytes: "48 MiB",
    },
    state: { max_keys: HIGHEST_LIMIT },
  });
}

/** Returns how many clusters a hub of the drill can own. A limit that was set by ballot overrides the drill's own. */
export async function clustersPerHub(documents: AsyncIterable<BackupDocument>): Promise<number> {
  for await (const { groups } of documents) {
    const config = groups.find(({ group }) => group === GLOBAL)?.keys.find(({ key }) => key === "mpreg/config");
    if (config) return (config.value as { limits?: { max_clusters?: number } }).limits?.max_clusters ?? HIGHEST_LIMIT;
  }
  return HIGHEST_LIMIT;
}
