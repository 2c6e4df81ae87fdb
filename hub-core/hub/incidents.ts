/** Connects the state machine of incidents to the parts of the hub from which it reads. */
import type { TrafficRow } from "../base/machine/traffic-rows.ts";
import type { Millis } from "../base/types.ts";
import { type Counted, Incidents } from "../sites/incidents/index.ts";
import { abandonedOf, errorsOf, isCurrent, requestsOf } from "../sites/traffic/figures.ts";
import type { HubOptions } from "./contract.ts";
import type { Hub } from "./hub.ts";

type IncidentParts = Pick<
  Hub,
  | "active"
  | "agreement"
  | "canaries"
  | "catchUp"
  | "config"
  | "declarations"
  | "dns"
  | "notifications"
  | "passiveHealth"
  | "registry"
  | "self"
  | "startedAt"
>;

export function openIncidents(hub: IncidentParts, outside: HubOptions["outside"]): Incidents {
  const { self, startedAt, config, registry } = hub;
  const { catalog, audits } = registry;
  return new Incidents({
    self,
    startedAt,
    config,
    outside,
    store: {
      publish: (key, body, ctx) => registry.publish(key, body, "normal", null, ctx),
      isCrowded: () => registry.isCrowdedWithIncidents,
    },
    sources: {
      catalog,
      audited: () =>
        [...audits.hubs()].flatMap((hubId) => [...audits.of(hubId)].map((record) => [hubId, record] as const)),
      splits: () => hub.canaries.splits,
      isPausedInDns: (namespace, service) => hub.dns.isPaused(namespace, service),
      sick: () => hub.passiveHealth.sick,
      declarations: () => hub.declarations.all().map(({ declaration }) => declaration),
      active: (namespace, service) => hub.active.of(namespace, service),
    },
    isSynced: (now) => hub.catchUp.done(now),
    groups: (now) => hub.agreement.all().map((consensus) => ({ group: consensus.group, ...consensus.status(now) })),
    announce: (announcement, ctx) => hub.notifications.announce(announcement, ctx),
  });
}

export function countedOf(rows: readonly TrafficRow[], now: Millis): Counted[] {
  return rows
    .filter((row) => isCurrent(row, now))
    .map((row) => {
      const { namespace, service, cluster, failovers } = row;
      return {
        namespace,
        service,
        clusterId: cluster || null,
        requests: requestsOf(row),
        failed: errorsOf(row),
        abandoned: abandonedOf(row),
        failovers,
      };
    });
}
