/** Periodic store maintenance. It expires records, forgets hubs that left long ago and abandons gaps that no hub can fill. */
import type { HubConfig } from "../../../base/config/hub-config.ts";
import { isLean } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import type { DurationMs, HubId, HubIdentity, Millis } from "../../../base/types.ts";
import type { Rumor } from "../../../base/wire/catalog.ts";
import { COMPACT_EVERY_MS } from "../limits.ts";
import type { OwnLog } from "../records/own-log.ts";
import type { RecordStore } from "../records/record-store.ts";
import type { Catalog } from "./catalog.ts";

export interface UpkeepOptions {
  readonly self: HubIdentity;
  readonly config: HubConfig;
  readonly store: RecordStore;
  readonly catalog: Catalog;
  readonly log: OwnLog;
}

/** Minimum interval between two scans of the store. */
const SPACING_MS = 5_000;
/** A dead hub's gaps are abandoned after this time, when anti-entropy has tried every live peer. */
const GAP_PATIENCE_MS: DurationMs = 120_000;
const RECHECK_MS = 60_000;

export class Upkeep {
  readonly #o: UpkeepOptions;
  /** When this hub first saw each dead hub as gone. The times are not stored, so a restart resets them. */
  readonly #goneSince = new Map<HubId, Millis>();
  #seenPresence = -1;
  #scannedAt: Millis = 0;
  #ripeAt: Millis = Number.POSITIVE_INFINITY;

  constructor(options: UpkeepOptions) {
    this.#o = options;
  }

  /** Tracks which hubs are gone, and since when. Call whenever a hub changes in the catalog. */
  review(ctx: Context): void {
    const { now } = ctx;
    const { catalog, store, self } = this.#o;
    if (catalog.changes.presence === this.#seenPresence) return;
    this.#seenPresence = catalog.changes.presence;
    for (const { hubId } of catalog.hubs()) {
      const since = this.#goneSince.get(hubId);
      const gone = hubId !== self.hubId && catalog.directory.isGone(hubId);
      if (gone && since === undefined) this.#goneSince.set(hubId, now);
      if (gone || since === undefined) continue;
      this.#goneSince.delete(hubId);
      if (store.reopen(hubId)) ctx.log("info", "gaps_asked_for_again", { hub: hubId });
    }
    this.#plan(now);
  }

  nextDeadline(): Millis {
    const { store } = this.#o;
    const ripe = Math.min(store.nextExpiry, this.#ripeAt);
    return ripe === Number.POSITIVE_INFINITY ? ripe : Math.max(ripe, this.#scannedAt + this.#spacing());
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.nextDeadline() > now) return;
    this.#scannedAt = now;
    const { store, catalog } = this.#o;
    this.#expire(ctx);
    const gapped = new Set(store.gapped());
    for (const [hubId, since] of this.#goneSince) {
      if (gapped.has(hubId) && now - since >= GAP_PATIENCE_MS) store.giveUpGaps(hubId);
      const long = now - since >= this.#forgetAfterMs();
      // A lean hub does not see an adoption by another region, and its full hubs keep what is left to adopt.
      const isNeeded = catalog.claims.ownedBy(hubId).length > 0 && !isLean(catalog.hub(this.#o.self.hubId));
      if (!long || !this.#hasLeft(hubId) || isNeeded) continue;
      store.collect(hubId, now);
      if (!catalog.hub(hubId)) this.#goneSince.delete(hubId);
    }
    this.#plan(now);
  }

  /** A confirmed tombstone takes its id's withdrawals with it, because no hub holds the records that those replace. */
  #expire(ctx: Context): void {
    const { self, store, catalog, log } = this.#o;
    for (const { origin, key, body } of store.expire(ctx.now, (rumor) => this.#isNeeded(rumor))) {
      const isOver = body.kind === "tombstone" && !catalog.claims.winner(body.clusterId);
      const withdrawn = isOver ? [...store.hubs()].filter((hub) => store.drop(hub, key, ctx.now)) : [];
      if ([origin, ...withdrawn].includes(self.hubId)) log.forget([key], ctx);
    }
  }

  /** Schedules the next scan for when a dead hub reaches an age threshold. */
  #plan(now: Millis): void {
    const forgetAfterMs = this.#forgetAfterMs();
    let next = Number.POSITIVE_INFINITY;
    for (const [hubId, since] of this.#goneSince) {
      for (const age of [GAP_PATIENCE_MS, forgetAfterMs]) if (since + age > now) next = Math.min(next, since + age);
      // The hub still owns clusters that have not been adopted, so check again later.
      const isOverdue = now >= since + forgetAfterMs && this.#hasLeft(hubId) && this.#o.store.holds(hubId);
      if (isOverdue) next = Math.min(next, now + RECHECK_MS);
    }
    this.#ripeAt = next;
  }

  /** A hub that returns after this time compacts its log at once, which restores our copy of it. */
  #forgetAfterMs(): DurationMs {
    return Math.max(this.#o.config.registry.tombstoneTtlMs, COMPACT_EVERY_MS);
  }

  #hasLeft(hubId: HubId): boolean {
    return this.#o.catalog.hub(hubId)?.state === "left";
  }

  #spacing(): DurationMs {
    return Math.min(SPACING_MS, this.#o.config.limits.cleanupIntervalMs);
  }

  /** Keeps an expired tombstone while it suppresses a record. Only older builds let hub records expire. */
  #isNeeded({ body }: Rumor): boolean {
    return body.kind === "hub" || (body.kind === "tombstone" && this.#o.catalog.claims.suppresses(body));
  }
}
