/** Builds the smallest federation that can hold a backup: the same name and regions, with one hub per group. */
import type { Summary } from "./documents.ts";

const GLOBAL = "global";
const ROUND_TRIP_MS = 20;

/** Returns a federation file as JSON, which is valid YAML. */
export function planetFor({ federation, groups }: Summary): string {
  const regions = groups.map(({ group }) => group).filter((group) => group !== GLOBAL);
  const pairs = regions.flatMap((a, i) => regions.slice(i + 1).map((b) => [a, b]));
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
    ],
    latency: pairs.map((between) => ({ between, rtt_ms: ROUND_TRIP_MS })),
    limits: { max_regional_hubs: Math.max(10, regions.length) },
  });
}
