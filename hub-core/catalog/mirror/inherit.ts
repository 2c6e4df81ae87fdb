import type { HubId } from "../../base/types.ts";
import type { Mirror } from "./mirror.ts";

/**
 * Gives a new mirror the clusters of `owners` that it lacks. Nobody checks them, so they are a last resort. Returns the
 * owners that had any.
 */
export function inherit(mirror: Mirror, former: Mirror, owners: readonly HubId[]): HubId[] {
  const inherited = new Set<HubId>();
  for (const { owner, record } of former.clusters()) {
    if (!owners.includes(owner) || mirror.cluster(record.clusterId)) continue;
    mirror.take({ kind: "cluster", owner, vouched: false, record });
    inherited.add(owner);
    const hub = former.hub(owner);
    if (hub && !mirror.hub(owner)) mirror.take({ kind: "hub", ...hub, state: "failed", since: former.hubSince(owner) });
  }
  return [...inherited];
}
