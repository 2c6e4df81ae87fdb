import { MAX_HUBS } from "../base/config/hub-config.ts";
import type { Drops } from "../base/telemetry/drops.ts";
import type { HubId, HubIdentity } from "../base/types.ts";

/**
 * Addresses of known hubs, from the configuration, introductions, handshakes and storage. Ignores new hubs beyond
 * MAX_HUBS.
 */
export class Directory {
  readonly #drops: Drops | undefined;
  readonly #self: HubId;
  readonly #hubs = new Map<HubId, HubIdentity>();

  constructor(self: HubId, hubs: readonly HubIdentity[], drops?: Drops) {
    this.#drops = drops;
    this.#self = self;
    for (const hub of hubs) this.remember(hub);
  }

  remember(hub: HubIdentity): void {
    if (hub.hubId === this.#self) return;
    if (this.#hubs.has(hub.hubId) || this.#hubs.size < MAX_HUBS) this.#hubs.set(hub.hubId, hub);
    else this.#drops?.dropped("hub_addresses");
  }

  find(id: HubId): HubIdentity | undefined {
    return this.#hubs.get(id);
  }

  /** Returns all hubs, sorted by id. */
  all(): HubIdentity[] {
    return [...this.#hubs.values()].sort((a, b) => (a.hubId < b.hubId ? -1 : 1));
  }
}
