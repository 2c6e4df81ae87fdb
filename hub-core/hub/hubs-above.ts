/**
 * A local node stores the addresses of the group above, which no file tells it. If its region restarts without the
 * regional node, the acting coordinator has no other way to find the federation (COORD-15).
 */

import { isNode } from "../base/config/hub-config.ts";
import type { Context } from "../base/machine/outbox.ts";
import type { HubId, HubIdentity } from "../base/types.ts";
import type { Hub } from "./hub.ts";

type HubsAboveParts = Pick<Hub, "catchUp" | "config" | "registry" | "self">;

export class HubsAbove {
  readonly #hub: HubsAboveParts;
  /** Each stored hub's state and address at the time of the write. */
  readonly #stored: Map<HubId, string>;
  #seenChanges = -1;

  constructor(hub: HubsAboveParts, peers: readonly HubIdentity[]) {
    this.#hub = hub;
    this.#stored = new Map(peers.filter((peer) => this.#isAbove(peer)).map(({ hubId }) => [hubId, ""]));
  }

  review(ctx: Context): void {
    const { catchUp, config, registry, self } = this.#hub;
    const { catalog } = registry;
    if (self.tier !== "local" || !isNode(config)) return;
    if (catalog.changes.hubs === this.#seenChanges || !catchUp.done(ctx.now)) return;
    this.#seenChanges = catalog.changes.hubs;
    const expected = [...catalog.hubs()].filter((other) => {
      const { hubId, record } = other;
      return this.#isAbove(other) && record && (!record.leaving || record.keepsVote) && !registry.wasRemoved(hubId);
    });
    for (const { hubId, tier, region, parent, address, coordinates, state } of expected) {
      // An acting coordinator's membership deletes the row of a hub that has left, so a new state is written again.
      const written = `${state} ${address}`;
      if (this.#stored.get(hubId) === written) continue;
      this.#stored.set(hubId, written);
      ctx.persist({ table: "peer", hubId, value: { hubId, tier, region, parent, address, coordinates } });
    }
    // A region that is cut off cannot tell which hubs are gone.
    if (!expected.some(({ state }) => state === "alive")) return;
    for (const hubId of this.#stored.keys()) {
      if (expected.some((other) => other.hubId === hubId)) continue;
      this.#stored.delete(hubId);
      ctx.persist({ table: "peer", hubId, value: null });
    }
  }

  #isAbove({ hubId, tier }: HubIdentity): boolean {
    return tier !== "local" && hubId !== this.#hub.self.parent;
  }
}
