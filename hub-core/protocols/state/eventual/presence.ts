/** Tracks whether the publisher of each contribution is still alive and still has the same storage (replica id). */
import type { HubId, Millis } from "../../../base/types.ts";
import { isGone } from "../../../base/wire/catalog.ts";
import type { Source } from "./eventual-key.ts";
import type { EventualOptions } from "./options.ts";

interface ReplicaStatus {
  /** The hub's replica id, or 0 if it is not known yet. */
  readonly replica: number;
  readonly isHere: boolean;
  /** When this hub observed the last change of the fields above. */
  readonly since: Millis;
}

export class Presence {
  readonly #options: EventualOptions;
  #seenVersion = -1;
  readonly #statuses = new Map<HubId, ReplicaStatus>();

  constructor(options: EventualOptions) {
    this.#options = options;
  }

  get isDue(): boolean {
    return this.#options.catalog.changes.presence !== this.#seenVersion;
  }

  /**
   * Returns when a contribution was orphaned, or null if its publisher is alive. For an unknown publisher, this is the
   * time of receipt.
   */
  goneSince({ origin, saidIn, since }: Source): Millis | null {
    const { self, catalog } = this.#options;
    if (origin === self) return null;
    const status = this.#statuses.get(origin);
    const view = catalog.hub(origin);
    if (!view || isGone(view.state)) return Math.max(since, catalog.hubSince(origin));
    // A hub that lost its storage no longer holds the contribution until it republishes it under its new replica id.
    const isSameReplica = !status || status.replica === 0 || status.replica.toString(36) === saidIn;
    return isSameReplica ? null : Math.max(since, status.since);
  }

  /** Returns when this hub observed the arrival of `hub`, or -Infinity for this hub itself and for untracked hubs. */
  hereSince(hub: HubId): Millis {
    return this.#statuses.get(hub)?.since ?? Number.NEGATIVE_INFINITY;
  }

  /** Returns the hubs that joined, departed or changed their replica id. */
  review(now: Millis): ReadonlySet<HubId> {
    const { self, catalog } = this.#options;
    this.#seenVersion = catalog.changes.presence;
    const changed = new Set<HubId>();
    for (const { hubId, state, record } of catalog.hubs()) {
      const known = this.#statuses.get(hubId);
      const replica = record?.replica ?? 0;
      const isHere = !isGone(state);
      if (hubId === self || (known?.replica === replica && known.isHere === isHere)) continue;
      this.#statuses.set(hubId, { replica, isHere, since: now });
      changed.add(hubId);
    }
    for (const hubId of this.#statuses.keys()) {
      if (catalog.hub(hubId)) continue;
      this.#statuses.delete(hubId);
      changed.add(hubId);
    }
    return changed;
  }
}
