/**
 * Returns adopted clusters to their home hub, or to another hub of their region if the home hub cannot take them. The
 * rate is limited, so that a recovering region is not flooded.
 */

import type { HubView } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { Belonging } from "../owned/guests.ts";
import type { Uses } from "../owned/parts.ts";
import { hasRoom, nearestFirst } from "../owned/placement.ts";

type Options = Uses<"owned" | "assignments">;

/** A recovered hub must stay alive for this long before it gets clusters back. */
const STABLE_MS: DurationMs = 5_000;
/**
 * A region's hubs recover one after another. The home hub gets this long to return before another hub receives its
 * clusters.
 */
const HOME_FIRST_MS: DurationMs = 30_000;
const BATCH_INTERVAL_MS = 1_000;

export class HandBack {
  readonly #o: Options;
  #seenHubs = -1;
  #seenRoom = -1;
  #seenOwned = -1;
  #seenOffers = -1;
  /** True if a cluster here belongs to another hub. Only then does it matter who has room. */
  #hasGuests = false;
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  #lastBatchAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: Options) {
    this.#o = options;
  }

  nextDeadline(): Millis {
    return this.#wakeAt;
  }

  review(now: Millis): void {
    const { assignments, catalog, owned } = this.#o;
    assignments.settle((id, { isHandedBack = false }) => isHandedBack && !owned.has(id));
    const hasSameHubs = this.#hasGuests
      ? catalog.changes.room === this.#seenRoom
      : catalog.changes.hubs === this.#seenHubs;
    if (hasSameHubs && owned.changes === this.#seenOwned && assignments.room === this.#seenOffers) return;
    this.#seenOffers = assignments.room;
    this.#seenHubs = catalog.changes.hubs;
    this.#seenRoom = catalog.changes.room;
    this.#seenOwned = owned.changes;
    this.#plan(now);
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.#wakeAt > now) return;
    const { config, assignments } = this.#o;
    const batch = Math.min(Math.max(1, config.registry.handBackPerSecond), assignments.room);
    const offers = new Map<HubId, ClusterRecord[]>();
    let offered = 0;
    for (const record of this.#movable(now)) {
      if (offered === batch) break;
      const promised = (hub: HubId): number => offers.get(hub)?.length ?? 0;
      const target = assignments.isPending(record.clusterId) ? undefined : this.#target(record, promised, now);
      if (!target) continue;
      // A home hub outside the cluster's region was only a fallback, so replace it.
      const homeHub = this.#hasHomeInRegion(record) ? record.homeHub : target;
      offers.getOrInsert(target, []).push({ ...record, homeHub });
      offered += 1;
    }
    for (const [hub, records] of offers) assignments.offer("hand-back", hub, records, ctx);
    this.#lastBatchAt = now;
    this.#plan(now);
  }

  #plan(now: Millis): void {
    const earliest = Math.max(now, this.#lastBatchAt + BATCH_INTERVAL_MS);
    let next = Number.POSITIVE_INFINITY;
    this.#hasGuests = false;
    for (const group of this.#o.owned.guests.groups()) {
      for (const [hub, stableMs] of this.#candidates(group)) {
        this.#hasGuests = true;
        next = Math.min(next, Math.max(earliest, this.#readyAt(hub, stableMs, 0)));
      }
    }
    this.#wakeAt = next;
  }

  /** Returns the clusters for which some hub is ready, sorted by id. */
  #movable(now: Millis): ClusterRecord[] {
    const { owned } = this.#o;
    return [...owned.guests.groups()]
      .filter((group) => this.#candidates(group).some(([hub, stableMs]) => this.#readyAt(hub, stableMs, 0) <= now))
      .flatMap(({ ids }) => [...ids])
      .sort()
      .flatMap((id) => owned.record(id) ?? []);
  }

  /** Returns the home hub if it is ready, otherwise the nearest ready hub. */
  #target(record: ClusterRecord, promised: (hub: HubId) => number, now: Millis): HubId | undefined {
    const ready = this.#candidates(record)
      .filter(([hub, stableMs]) => this.#readyAt(hub, stableMs, promised(hub.hubId)) <= now)
      .map(([hub]) => hub);
    const home = ready.find(({ hubId }) => hubId === record.homeHub);
    return (home ?? nearestFirst(ready, record.coordinates)[0])?.hubId;
  }

  /** Hubs that should have the cluster rather than this one, and how long each must have been alive. */
  #candidates(record: Belonging): [hub: HubView, stableMs: DurationMs][] {
    const { self, catalog } = this.#o;
    const hasHome = this.#hasHomeInRegion(record);
    if (hasHome && record.homeHub === self.hubId) return [];
    if (self.region === record.region) {
      const home = catalog.hub(record.homeHub);
      return hasHome && home ? [[home, STABLE_MS]] : [];
    }
    return [...catalog.hubs()]
      .filter(({ region }) => region === record.region)
      .map((hub) => [hub, hasHome && hub.hubId !== record.homeHub ? HOME_FIRST_MS : STABLE_MS]);
  }

  #hasHomeInRegion({ homeHub, region }: Belonging): boolean {
    return this.#o.catalog.hub(homeHub)?.region === region;
  }

  /**
   * Returns when `hub` may receive clusters, or Infinity if it is down, full or unreachable. `review` replans when that
   * changes.
   */
  #readyAt(hub: HubView, stableMs: DurationMs, promised: number): Millis {
    const { catalog, assignments } = this.#o;
    const { hubId } = hub;
    if (!hasRoom(hub, assignments.promisedTo(hubId) + promised) || assignments.nextHop(hubId) === null) {
      return Number.POSITIVE_INFINITY;
    }
    return Math.max(catalog.directory.changedAt(hubId) + stableMs, assignments.avoidsUntil(hubId));
  }
}
