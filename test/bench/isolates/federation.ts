import { OPEN_PATHS } from "../../../hub-core/base/config/settings.ts";
import type { WorldHub } from "../../../hub-core/hub/hub-world.test-helper.ts";

/** A federation of one region with a global hub, a regional hub, and local hubs for the rest. */
export function oneRegion(size: number): { hubs: WorldHub[]; file: string } {
  const hubs = Array.from(
    { length: size },
    (_, i): WorldHub => ({
      id: `hub-${i}`,
      region: "east",
      tier: i === 0 ? "global" : i === 1 ? "regional" : "local",
      parent: i === 0 ? null : `hub-${Math.min(1, i - 1)}`,
    }),
  );
  const file = JSON.stringify({
    federation: { name: "test", profile: "responsive" },
    regions: [{ id: "east", coordinates: { latitude: 0, longitude: 0 } }],
    hubs: hubs.map(({ id, region, tier, parent }) => ({ id, region, hub_tier: tier, parent_hub: parent ?? undefined })),
    security: { authorization: { open: OPEN_PATHS } },
  });
  return { hubs, file };
}
