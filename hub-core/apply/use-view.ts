/** Reports whether visitors still use a cluster, as far as this hub knows. */

import { isLean } from "../base/machine/catalog-view.ts";
import type { Context } from "../base/machine/outbox.ts";
import type { ClusterId } from "../base/types.ts";
import type { Host, States } from "../hub/feature.ts";
import type { UseView } from "../services/traffic/cluster-use.ts";

export function useOf(
  hub: Pick<Host, "registry" | "self"> & States<"declarations" | "dns" | "traffic">,
  id: ClusterId,
  ctx: Context,
): UseView {
  const { now } = ctx;
  const record = hub.registry.catalog.cluster(id)?.record;
  const declared = (record && hub.declarations.of(record.namespace)?.declaration.services) ?? [];
  const keptUntil = declared.flatMap(({ name, affinity, failover, drain_time_ms }) =>
    affinity === "cookie" &&
    failover !== "single_active" &&
    record?.state === "draining" &&
    record.services.some((each) => each.name === name)
      ? record.stateSince + drain_time_ms
      : [],
  );
  const listed = hub.dns.list({ namespace: record?.namespace }, ctx);
  // A lean hub does not see that a cluster of another region is withheld, and so wants other records than the writer.
  const hosts = isLean(hub.registry.catalog.hub(hub.self.hubId)) ? [] : listed;
  const dns = hosts.flatMap(({ host, addresses, wanted, published }) =>
    addresses
      .filter(({ cluster_id }) => cluster_id === id)
      .map(({ value, clear_in_ms, stays }, _, own) => {
        const isIn = (records: typeof wanted): boolean => records.some((each) => each.value === value);
        // An address that the hubs can never reach, as without IPv6, must not hold up a release.
        const isUp = own.some(({ state }) => state === "up");
        return { host, clear_in_ms, stays, is_back: isIn(wanted) ? isIn(published) : isUp };
      }),
  );
  const busyAt = hub.traffic.ledger.busyAt.get(id);
  return {
    hub_id: hub.self.hubId,
    state: record?.state ?? null,
    keeps_ms: Math.max(now, ...keptUntil) - now,
    idle_ms: busyAt === undefined ? null : Math.abs(now - busyAt),
    dns,
    readiness: hub.registry.readiness(id, now),
    in_flight: hub.registry.inFlight(id),
  };
}
