/**
 * Finds new owners for the clusters of a hub that has failed, left or lost them, and for this hub's own while it drains.
 * Clusters move in small batches to avoid a burst. A cluster that fits nowhere stays where it is and is retried.
 */

import { isLoopback } from "../../../base/config/index.ts";
import type { HubView } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import { isHttp, isTunnelled } from "../../../base/network/endpoint-address.ts";
import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import { type ClusterRecord, type HubRecord, recordKeys } from "../../../base/wire/catalog.ts";
import { MAX_ASSIGNED } from "../../../base/wire/registry-messages.ts";
import { checkedUrlsOf } from "../health/checker.ts";
import { isSameEverywhere } from "../health/same-everywhere.ts";
import { adopterOf, type Slot } from "../owned/capacity.ts";
import { carries } from "../owned/owned-cluster.ts";
import type { Uses } from "../owned/parts.ts";
import { nearestIn, slotAt, withBestSlot } from "../owned/placement.ts";
import { numberAt } from "../records/own-log.ts";

type Options = Uses<"owned" | "assignments" | "succession" | "draining" | "occupancy" | "store">;
/** The clusters that the current batch offers to each hub. */
type Offers = Map<HubId, ClusterRecord[]>;

/** Clusters of one hub that need a new owner from `dueAt` on. */
interface Moving {
  readonly owner: HubView;
  readonly ids: readonly ClusterId[];
  readonly dueAt: Millis;
  readonly isEarly?: boolean;
}

const BATCH_INTERVAL_MS = 100;
/** Retry interval while all hubs are full or offers are still unanswered. */
const RETRY_MS = 1_000;
/** A hub with new storage usually recovers its clusters from its peers within this time. Otherwise they move twice. */
const RECOVERY_MS = 8_000;

export class Adoption {
  /** Number of orphaned clusters for which no hub had capacity in the last attempt. */
  waiting = 0;
  readonly #o: Options;
  /** The hubs with new storage. Their records below the number `firstSeq` are from the lost one. */
  readonly #emptied = new Map<HubId, { readonly firstSeq: number; readonly since: Millis }>();
  /** When this hub last saw each regional or global hub restart. */
  readonly #restartedAt = new Map<HubId, Millis>();
  /** Every step of an adoption asks about all remaining clusters, and parsing their URLs is slow. */
  readonly #checkable = new WeakMap<ClusterRecord, boolean>();
  #seenCatalog = 0;
  #seenOwned = -1;
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  #lastBatchAt: Millis = Number.NEGATIVE_INFINITY;
  /** True if the last attempt found no hub for any of this draining hub's clusters. */
  #isStuck = false;

  constructor(options: Options) {
    this.#o = options;
  }

  /** True while this draining hub is still handing clusters to other hubs. It checks them until their new records arrive. */
  get evacuates(): boolean {
    const { self, catalog, assignments, draining } = this.#o;
    return draining() && catalog.claims.ownedBy(self.hubId).some((id) => assignments.isPending(id) || !this.#isStuck);
  }

  nextDeadline(): Millis {
    return this.#wakeAt;
  }

  /**
   * Call before a hub's record enters the catalog. If a hub loses its storage while its whole region restarts, only
   * the other regions still have its clusters. Its neighbours take its new log for the whole one (REG-107).
   */
  noteStorage(hubId: HubId, { replica, startedAt }: HubRecord, now: Millis): void {
    const { self, catalog, store } = this.#o;
    const hub = catalog.hub(hubId);
    if (self.tier === "local" || !hub?.record) return;
    if (hub.tier !== "local" && hub.record.startedAt !== startedAt) this.#restartedAt.set(hubId, now);
    if (hub.tier === "local" ? hub.parent === self.hubId : hub.region === self.region) return;
    if (!hub.record.replica || !replica || hub.record.replica === replica) return;
    // After a second start on the new storage, the hub's numbers lie below the time of that start.
    const firstSeq = Math.min(numberAt(startedAt), store.newest(hubId, recordKeys.hub)?.seq ?? 0);
    this.#emptied.set(hubId, { firstSeq, since: now });
  }

  /** Call after every catalog change. Returns quickly if no hub, and no cluster that must move, has changed. */
  review(now: Millis): void {
    const { orphans, hubs } = this.#o.catalog.changes;
    const ownedVersion = this.#o.draining() ? this.#o.owned.changes : -1;
    if (orphans + hubs === this.#seenCatalog && ownedVersion === this.#seenOwned) return;
    [this.#seenCatalog, this.#seenOwned] = [orphans + hubs, ownedVersion];
    if (ownedVersion < 0) this.#isStuck = false;
    this.#plan(now);
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.#wakeAt > now) return;
    // A batch that takes longer than the interval would leave no time for probes.
    this.#wakeAt = ctx.health.caughtUpAt(this.#lastBatchAt + BATCH_INTERVAL_MS);
    if (this.#wakeAt > now && this.#lastBatchAt <= now) return;
    this.#lastBatchAt = now;
    const { self, catalog, owned, assignments, metrics } = this.#o;
    // Lost clusters cannot wait for the usual pace, because their owner's next compaction voids them.
    // Nor can clusters whose grace is running.
    if (this.#emptied.size > 0 || catalog.nextDeadline() < Number.POSITIVE_INFINITY)
      assignments.settle((id, { to }) => catalog.claims.winner(id)?.origin === to);
    const due = this.#due(now);
    const offers = new Map() as Offers;
    const batch = Math.min(MAX_ASSIGNED, assignments.room);
    let tried = 0;
    let placed = 0;
    let kept = 0;
    this.waiting = 0;
    for (const { owner, record, isEarly } of due) {
      if (placed >= batch || kept >= batch) break;
      tried += 1;
      const isOwn = owner.hubId === self.hubId;
      const to = this.#newOwnerOf(record, owner, offers, now)?.hubId;
      if (to === undefined) {
        if (isOwn) kept += 1;
        else this.waiting += 1;
        continue;
      }
      placed += 1;
      const offered = isEarly ? { ...record, verified: false } : record;
      if (to === self.hubId) {
        owned.adopt(offered, ctx);
        metrics.count("registry_clusters_adopted_total");
      } else offers.getOrInsert(to, []).push(offered);
      if (isOwn) metrics.count("registry_clusters_evacuated_total");
      else ctx.log("info", "cluster_assigned", { cluster_id: record.clusterId, from: owner.hubId, to });
    }
    for (const [hub, records] of offers) assignments.offer("adoption", hub, records, ctx);
    if (this.waiting > 0) metrics.count("registry_adoptions_without_room_total", this.waiting);
    this.#isStuck = kept > 0 && placed === 0;
    if (due.length === placed) this.#plan(now);
    else this.#wakeAt = now + (placed > 0 && due.length > tried ? BATCH_INTERVAL_MS : RETRY_MS);
  }

  /** Schedules the next tick for the time at which a hub's clusters become due. */
  #plan(now: Millis): void {
    this.#wakeAt = Number.POSITIVE_INFINITY;
    for (const { ids, dueAt } of this.#formerOwners()) {
      const open = ids.some((id) => !this.#o.assignments.isPending(id));
      this.#wakeAt = Math.min(this.#wakeAt, Math.max(dueAt, now + (open ? 0 : RETRY_MS)));
    }
    if (this.#wakeAt === Number.POSITIVE_INFINITY) this.waiting = 0;
  }

  /** Yields the hubs whose clusters this hub must reassign. A hub that left on purpose gets no grace period. */
  *#formerOwners(): IterableIterator<Moving> {
    const { self, catalog, store, succession, config, draining } = this.#o;
    for (const hubId of [...catalog.claims.owners()].filter((hub) => catalog.directory.isGone(hub)).sort()) {
      const owner = catalog.hub(hubId);
      if (!owner || !succession.decidesFor(owner)) continue;
      const graceMs = owner.state === "left" ? 0 : config.registry.adoptAfterMs;
      const mayHurry = graceMs > 0 && config.registry.adoptsEarly && !catalog.hasReclaimed(hubId);
      const groups = Map.groupBy(catalog.claims.ownedBy(hubId), (id) => mayHurry && this.#isCheckable(id, owner));
      for (const [isEarly, ids] of groups)
        yield { owner, ids, isEarly, dueAt: catalog.silentSince(hubId) + (isEarly ? 0 : graceMs) };
    }
    for (const [hubId, { firstSeq, since }] of this.#emptied) {
      const isLost = (id: ClusterId): boolean =>
        catalog.claims.winner(id)?.origin === hubId &&
        (store.newest(hubId, recordKeys.cluster(id))?.seq ?? 0) < firstSeq;
      const owner = catalog.hub(hubId);
      const ids = catalog.claims.ownedBy(hubId).filter(isLost);
      if (!owner || ids.length === 0) this.#emptied.delete(hubId);
      else if (!catalog.directory.isGone(hubId) || !succession.decidesFor(owner)) {
        if (this.#hasRestartedNeighbour(owner, since)) yield { owner, ids, dueAt: since };
        else if (owner.tier === "local") yield { owner, ids, dueAt: since + RECOVERY_MS };
      }
    }
    const owner = draining() && catalog.claims.ownedBy(self.hubId).length > 0 && catalog.hub(self.hubId);
    if (owner) yield { owner, ids: catalog.claims.ownedBy(self.hubId), dueAt: 0 };
  }

  /** A neighbour that has restarted at about the same time has lost its copy of the log, so waiting would not help. */
  #hasRestartedNeighbour({ hubId, region }: HubView, since: Millis): boolean {
    const isNeighbour = (other: HubId): boolean => other !== hubId && this.#o.catalog.hub(other)?.region === region;
    return this.#restartedAt.entries().some(([other, at]) => Math.abs(at - since) < RECOVERY_MS && isNeighbour(other));
  }

  /**
   * True if the cluster has clients to lose, and another hub's check would reach the same machines. A check of any other
   * cluster could take it out of service during a mere restart of its hub.
   */
  #isCheckable(id: ClusterId, owner: HubView): boolean {
    const { self, catalog } = this.#o;
    const record = catalog.cluster(id)?.record;
    if (!record) return false;
    const known = this.#checkable.get(record);
    if (known !== undefined) return known;
    const isReached = (url: string): boolean =>
      isHttp(url) &&
      ((self.region === owner.region && !isLoopback(new URL(url).hostname)) ||
        isSameEverywhere(url, [...catalog.hubs()]));
    const urls = [...checkedUrlsOf(record).keys()];
    const isCheckable = carries(record.state) && !isTunnelled(record) && urls.length > 0 && urls.every(isReached);
    this.#checkable.set(record, isCheckable);
    return isCheckable;
  }

  #due(now: Millis): { readonly owner: HubView; readonly record: ClusterRecord; readonly isEarly: boolean }[] {
    const { catalog, assignments } = this.#o;
    return [...this.#formerOwners()].flatMap(({ owner, ids, dueAt, isEarly = false }) =>
      (dueAt > now ? [] : ids.toSorted()).flatMap((id) => {
        const record = catalog.cluster(id)?.record;
        return record && !assignments.isPending(id) ? [{ owner, record, isEarly }] : [];
      }),
    );
  }

  /** Returns the nearest reachable hub with free capacity, preferably in the former owner's region. */
  #newOwnerOf(record: ClusterRecord, { region }: HubView, offers: Offers, now: Millis): HubView | undefined {
    const { self, catalog, owned, assignments, occupancy, draining } = this.#o;
    const applicant = adopterOf(record);
    const slotOf = (hub: HubView): Slot | null => {
      const { hubId } = hub;
      if (hubId === self.hubId) return draining() || owned.hasRivalOf(record) ? null : owned.slotFor(applicant);
      if (!catalog.directory.isMember(hubId) || assignments.avoids(hubId, now)) return null;
      return slotAt(hub, occupancy, applicant, assignments.promisedTo(hubId) + (offers.get(hubId)?.length ?? 0));
    };
    return nearestIn(region, withBestSlot(catalog.hubs(), slotOf), record.coordinates);
  }
}
