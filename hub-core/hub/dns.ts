/** Connects failover by DNS to the parts of the hub from which it reads. */
import { Dns } from "../sites/dns/dns.ts";
import { observersAmong } from "../sites/dns/observers.ts";
import type { HubOptions } from "./contract.ts";
import type { Hub } from "./hub.ts";

type Parts = Pick<Hub, "catchUp" | "config" | "decisions" | "declarations" | "notifications" | "registry" | "self">;

export function openDns(hub: Parts, outside: HubOptions["outside"]): Dns {
  const { self, config, declarations, registry } = hub;
  const { catalog } = registry;
  return new Dns({
    self: self.hubId,
    config,
    catalog,
    declarations,
    isNode: outside === "by-address",
    publish: (key, body, ctx) => registry.publish(key, body, "urgent", null, ctx),
    observers: () => {
      const members = [...catalog.hubs()].filter(({ region }) => !hub.decisions.removed.has(region));
      return observersAmong(members);
    },
    isSynced: (now) => hub.catchUp.done(now),
    announce: (announcement, ctx) => hub.notifications.announce(announcement, ctx),
  });
}
