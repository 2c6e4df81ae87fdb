/** Tracks whether the publisher of each contribution is still alive and still has the same storage (replica id). */
import type { HubId, Millis } from "../../../base/types.ts";
import { isGone } from "../../../base/wire/catalog.ts";
import type { Source } from "./eventual-key.ts";
import type { EventualOptions } from "./options.ts";

interface ReplicaStatus {
  /** The hub's replica id in base 36, or "0" if it is not known yet. */
  readonly replica: string;
  readonly isHere: boolean;
  /** When this hub observed the last change of the fields above. */
  readonly since: Millis;
}

export class Presence {
  readonly #options: EventualOptions;
  #seenVersion = -1;
  #statuses: ReadonlyMap<HubId, ReplicaStatus> = new Map();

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
    const isSameReplica = !status || status.replica === "0" || status.replica === saidIn;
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
    const statuses = new Map<HubId, ReplicaStatus>();
    for (const { hubId, state, record } of catalog.hubs()) {
      const known = this.#statuses.get(hubId);
      const status = { replica: (record?.replica ?? 0).toString(36), isHere: !isGone(state), since: now };
      const isSame = known?.replica === status.replica && known.isHere === status.isHere;
      if (hubId !== self) statuses.set(hubId, isSame ? known : status);
    }
    const changed = new Set<HubId>();
    for (const hub of [...this.#statuses.keys(), ...statuses.keys()])
      if (this.#statuses.get(hub) !== statuses.get(hub)) changed.add(hub);
    this.#statuses = statuses;
    return changed;
  }
}
