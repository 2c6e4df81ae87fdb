import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { GroupId, HubId } from "../../../../hub-core/base/types.ts";
import type { HubContext } from "../../../hub-client/index.ts";
import { askComplete } from "./sections.ts";

/**
 * Returns the hubs of `groups` whose latest writes may not have arrived here. Fails if all hubs of one of the
 * `required` groups have failed.
 */
export async function failedHubs(
  c: HubContext,
  groups: readonly GroupId[],
  required: readonly GroupId[],
): Promise<Reply<HubId[]>> {
  const status = await askComplete(c, { kind: "registry-status" });
  if (!status.ok) return status;
  const hubs = status.value.hubs.filter(({ tier, state }) => tier !== "global" && state !== "left");
  for (const [region, members] of Map.groupBy(hubs, (hub) => hub.region)) {
    if (required.includes(region) && members.every(({ state }) => state === "failed")) return unreachable(region);
  }
  // The catalog lacks a configured hub that has never connected.
  const states = new Map(status.value.hubs.map(({ hub_id, state }) => [hub_id, state]));
  const all = [...c.env.deployment.federation.hubs, ...status.value.hubs.map((hub) => ({ ...hub, id: hub.hub_id }))];
  const counted = all.filter(({ tier, region }) => tier === "global" || groups.includes(region)).map(({ id }) => id);
  return answered([...new Set(counted)].filter((id) => (states.get(id) ?? "failed") === "failed"));
}

export function unreachable(region: GroupId): Reply<never> {
  const detail = `No hub of ${region} is reachable, so the backup would lack its data. Bring the region back, or give its data up with mpreg regions remove ${region}.`;
  return refused(503, "region_unreachable", detail, { region });
}
