/** Connects simulations to the parts of the hub from which they read. */
import { type Active, type HubUsage, LossWatch, policyOf } from "../sites/what-if/index.ts";
import type { Hub } from "./hub.ts";

/** The facts besides the catalog that a simulation at an edge needs. */
export interface Circumstances {
  readonly usages: readonly HubUsage[];
  readonly actives: readonly Active[];
}

type WatchParts = Pick<
  Hub,
  "active" | "canaries" | "catchUp" | "config" | "declarations" | "notifications" | "registry" | "self"
>;

export function openLossWatch(hub: WatchParts): LossWatch {
  const { self, config, registry } = hub;
  return new LossWatch({
    self,
    catalog: registry.catalog,
    config: config.registry,
    policy: () => policyOf(hub.canaries.splits, activesOf(hub)),
    closed: () => hub.declarations.closed,
    isSynced: (now) => hub.catchUp.done(now),
    publish: (key, body, ctx) => registry.publish(key, body, "normal", null, ctx),
    announce: (announcement, ctx) => hub.notifications.announce(announcement, ctx),
  });
}

export function circumstancesOf(hub: Pick<Hub, "active" | "lossWatch">): Circumstances {
  return { usages: hub.lossWatch.usages, actives: activesOf(hub) };
}

/** A change that is under way counts as done. */
function activesOf({ active }: Pick<Hub, "active">): Active[] {
  return [...active.services.values()].map((governed) => {
    const { namespace, service, cluster_id, change, standby, automatic_failover } = active.describe(governed);
    return { namespace, service, cluster_id: change?.to ?? cluster_id, standby, automatic_failover };
  });
}
