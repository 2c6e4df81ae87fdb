/**
 * Reassigns the clusters of a failed or departed hub to the nearest reachable hub with free capacity. Clusters move in
 * small batches to avoid a burst. A cluster that fits nowhere stays unchecked and is retried.
 */
import type { HubConfig } from "../../../base/config/hub-config.ts";
import type { HubView } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubId, HubIdentity, Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { MAX_ASSIGNED } from "../../../base/wire/registry-messages.ts";
import type { Catalog } from "../merged/catalog.ts";
import type { Assignments } from "../owned/assignments.ts";
import type { OwnedClusters } from "../owned/owned-clusters.ts";
import { newOwnerOf } from "../owned/placement.ts";
import type { Succession } from "../owned/succession.ts";

export interface AdoptionOptions {
  readonly self: HubIdentity;
  readonly config: HubConfig;
  readonly catalog: Catalog;
  readonly owned: OwnedClusters;
  readonly assignments: Assignments;
  readonly succession: Succession;
  readonly metrics: Metrics;
  /** This hub takes no clusters while it drains. */
  draining(): boolean;
}

const BATCH_INTERVAL_MS = 100;
/** Retry interval while all hubs are full or offers are still unanswered. */
const RETRY_MS = 1_000;

export class Adoption {
  readonly #o: AdoptionOptions;
  #seenOrphans = 0;
  #seenHubs = 0;
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  #lastBatchAt: Millis = Number.NEGATIVE_INFINITY;
  #waiting = 0;

  constructor(options: AdoptionOptions) {
    this.#o = options;
  }

  /** Number of clusters for which no hub had capacity in the last attempt. */
  get waiting(): number {
    return this.#waiting;
  }

  nextDeadline(): Millis {
    return this.#wakeAt;
  }

  /**
   * Schedules the next adoptions. Call after every catalog change. Returns quickly if no hub or orphaned cluster has
   * changed.
   */
  review(now: Millis): void {
    const { orphansVersion, hubsVersion } = this.#o.catalog;
    if (orphansVersion === this.#seenOrphans && hubsVersion === this.#seenHubs) return;
    this.#seenOrphans = orphansVersion;
    this.#seenHubs = hubsVersion;
    this.#plan(now);
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.#wakeAt > now) return;
    if (now < this.#lastBatchAt + BATCH_INTERVAL_MS) {
      this.#wakeAt = this.#lastBatchAt + BATCH_INTERVAL_MS;
      return;
    }
    const orphans = this.#orphans(now);
    this.#lastBatchAt = now;
    const left = this.#place(orphans, ctx);
    if (left === "more") this.#wakeAt = now + BATCH_INTERVAL_MS;
    else if (left === "waiting") this.#wakeAt = now + RETRY_MS;
    else this.#plan(now);
  }

  /** Schedules the next tick for the time at which a dead hub's clusters become due for adoption. */
  #plan(now: Millis): void {
    let next = Number.POSITIVE_INFINITY;
    for (const { hub, dueAt } of this.#dead()) {
      const open = this.#o.catalog.claims.ownedBy(hub.hubId).some((id) => !this.#o.assignments.isPending(id));
      next = Math.min(next, Math.max(dueAt, now + (open ? 0 : RETRY_MS)));
    }
    this.#wakeAt = next;
  }

  /** Yields the dead hubs whose clusters this hub must reassign. A hub that left on purpose gets no grace period. */
  *#dead(): IterableIterator<{ hub: HubView; dueAt: Millis }> {
    const { catalog, succession, config } = this.#o;
    const gone = [...catalog.claims.owners()].filter((owner) => catalog.directory.isGone(owner));
    for (const owner of gone.sort()) {
      const hub = catalog.hub(owner);
      if (!hub || !succession.decidesFor(hub)) continue;
      const wait = hub.state === "left" ? 0 : config.registry.adoptAfterMs;
      yield { hub, dueAt: catalog.silentSince(owner) + wait };
    }
  }

  #orphans(now: Millis): { readonly owner: HubView; readonly record: ClusterRecord }[] {
    const { catalog, assignments } = this.#o;
    const orphans: { owner: HubView; record: ClusterRecord }[] = [];
    for (const { hub, dueAt } of this.#dead()) {
      if (dueAt > now) continue;
      for (const id of catalog.claims.ownedBy(hub.hubId).toSorted()) {
        const record = catalog.cluster(id)?.record;
        if (record && !assignments.isPending(id)) orphans.push({ owner: hub, record });
      }
    }
    return orphans;
  }

  #place(
    orphans: readonly { readonly owner: HubView; readonly record: ClusterRecord }[],
    ctx: Context,
  ): "none" | "more" | "waiting" {
    const { self, owned, assignments, metrics } = this.#o;
    const offers = new Map<HubId, ClusterRecord[]>();
    const batch = Math.min(MAX_ASSIGNED, assignments.room);
    let placed = 0;
    let homeless = 0;
    for (const { owner, record } of orphans) {
      if (placed >= batch) break;
      const hasRoomHere = this.#hasRoomHere() && !owned.hasRivalOf(record);
      const target = newOwnerOf(record, owner.region, this.#o, offers, hasRoomHere, ctx.now);
      if (!target) {
        homeless += 1;
        continue;
      }
      placed += 1;
      if (target.hubId === self.hubId) {
        owned.take(record, ctx);
        metrics.count("registry_clusters_adopted_total");
      } else {
        offers.set(target.hubId, [...(offers.get(target.hubId) ?? []), record]);
      }
      ctx.log("info", "cluster_assigned", { cluster_id: record.clusterId, from: owner.hubId, to: target.hubId });
    }
    for (const [hub, records] of offers) assignments.offer("adoption", hub, records, ctx);
    this.#waiting = homeless;
    if (homeless > 0) metrics.count("registry_adoptions_without_room_total", homeless);
    if (placed > 0 && orphans.length > placed + homeless) return "more";
    return orphans.length > placed ? "waiting" : "none";
  }

  #hasRoomHere(): boolean {
    return this.#o.owned.hasRoom && !this.#o.draining();
  }
}
