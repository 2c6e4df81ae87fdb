/**
 * Hands a draining hub's clusters to other hubs in small batches. The hub keeps checking each cluster until the new
 * owner's record arrives. Clusters that fit nowhere stay and are retried.
 */
import type { Context } from "../../../base/machine/outbox.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { MAX_ASSIGNED } from "../../../base/wire/registry-messages.ts";
import type { OwnedClusters } from "../owned/owned-clusters.ts";
import { newOwnerOf, type Within } from "../owned/placement.ts";

export interface EvacuationOptions extends Within {
  readonly owned: OwnedClusters;
  readonly metrics: Metrics;
  draining(): boolean;
}

const BATCH_INTERVAL_MS = 100;
/** Retry interval while all hubs are full or offers are still unanswered. */
const RETRY_MS = 1_000;

export class Evacuation {
  readonly #o: EvacuationOptions;
  #seenOwned = -1;
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  /** True if no hub had capacity in the last attempt. */
  #isStuck = false;

  constructor(options: EvacuationOptions) {
    this.#o = options;
  }

  nextDeadline(): Millis {
    return this.#wakeAt;
  }

  get isUnderWay(): boolean {
    const { owned, assignments, draining } = this.#o;
    return (
      draining() && [...owned.records()].some(({ clusterId }) => assignments.isPending(clusterId) || !this.#isStuck)
    );
  }

  /** Schedules the next batch of handovers if this hub is draining. Call after every catalog change. */
  review(now: Millis): void {
    const { owned, draining } = this.#o;
    if (!draining()) {
      this.#wakeAt = Number.POSITIVE_INFINITY;
      this.#seenOwned = -1;
    } else if (owned.changes !== this.#seenOwned) {
      this.#seenOwned = owned.changes;
      if (owned.size > 0) this.#wakeAt = Math.min(this.#wakeAt, now + BATCH_INTERVAL_MS);
    }
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.#wakeAt > now) return;
    const { self, owned, assignments, metrics } = this.#o;
    const waiting = [...owned.records()].filter(({ clusterId }) => !assignments.isPending(clusterId));
    waiting.sort((a, b) => (a.clusterId < b.clusterId ? -1 : 1));
    const batch = waiting.slice(0, Math.min(MAX_ASSIGNED, assignments.room));
    const offers = new Map<HubId, ClusterRecord[]>();
    for (const record of batch) {
      const target = newOwnerOf(record, self.region, this.#o, offers, false, now);
      if (target) offers.set(target.hubId, [...(offers.get(target.hubId) ?? []), record]);
    }
    for (const [hub, records] of offers) {
      assignments.offer("adoption", hub, records, ctx);
      metrics.count("registry_clusters_evacuated_total", records.length);
    }
    this.#isStuck = batch.length > 0 && offers.size === 0;
    const more = offers.size > 0 && waiting.length > batch.length;
    if (owned.size === 0) this.#wakeAt = Number.POSITIVE_INFINITY;
    else this.#wakeAt = now + (more ? BATCH_INTERVAL_MS : RETRY_MS);
  }
}
