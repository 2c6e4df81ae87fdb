/** Connects failover by DNS to the parts of the hub from which it reads. */

import type { HubView } from "../base/machine/catalog-view.ts";
import { Dns } from "../sites/dns/dns.ts";
import { observersAmong } from "../sites/dns/observers.ts";
import { withheldByCanary } from "../sites/serving/serving.ts";
import type { HubOptions } from "./contract.ts";
import { hearsOtherRegions } from "./cut-off.ts";
import type { Hub } from "./hub.ts";

type Parts = Pick<
  Hub,
  | "canaries"
  | "catchUp"
  | "config"
  | "decisions"
  | "declarations"
  | "groups"
  | "known"
  | "notifications"
  | "now"
  | "registry"
  | "self"
>;

export function openDns(hub: Parts, outside: HubOptions["outside"]): Dns {
  const { self, config, declarations, registry } = hub;
  const { catalog } = registry;
  // After a restart, the catalog lacks a peer until it answers or is declared failed. It must count all the same.
  let unseen = hub.known().map((peer): HubView => ({ ...peer, state: "failed", incarnation: 0, record: null }));
  // The catalog forgets a hub some time after it has left, but one that is still configured may return.
  const forgotten = (): HubView[] =>
    hub
      .known()
      .filter(({ hubId }) => !catalog.hub(hubId))
      .filter(({ hubId, address }) => config.named.includes(hubId) || config.seedUrls?.includes(address))
      .map((peer) => ({ ...peer, state: "left", incarnation: 0, record: null }));
  return new Dns({
    self: self.hubId,
    config,
    catalog,
    declarations,
    isNode: outside === "by-address",
    publish: (key, body, ctx) => registry.publish(key, body, "urgent", null, ctx),
    observers: () => {
      unseen = unseen.filter(({ hubId }) => !catalog.hub(hubId));
      const members = [...catalog.hubs(), ...unseen, ...forgotten()].filter(
        ({ region }) => !hub.decisions.removed.has(region),
      );
      return observersAmong(members, !hearsOtherRegions(hub.groups, config.membership, hub.now));
    },
    peers: {
      linked: () => hub.groups.flatMap(({ membership }) => membership.linked()),
      ping: (id, ctx) => {
        for (const { membership } of hub.groups) membership.ping(id, ctx);
      },
    },
    withheld: (namespace, service) => withheldByCanary(catalog, hub.canaries.splits, namespace, service),
    isSynced: (now) => hub.catchUp.done(now),
    announce: (announcement, ctx) => hub.notifications.announce(announcement, ctx),
  });
}
