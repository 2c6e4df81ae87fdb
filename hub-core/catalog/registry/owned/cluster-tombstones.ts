/**
 * The tombstones of removed clusters. A tombstone has no expiry until every hub has confirmed it. Its origin then
 * publishes it again with one (REG-100).
 */

import type { RegistryConfig } from "../../../base/config/hub-config.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import { adviceOn, type Confirmer, type Settled, type TombstoneHolder } from "../../../base/machine/tombstones.ts";
import { type Refusal, refused } from "../../../base/problem.ts";
import { hash32 } from "../../../base/random.ts";
import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import { type ClusterRecord, type ClusterTombstone, type Rumor, recordKeys } from "../../../base/wire/catalog.ts";
import { MAX_OWN_UNCONFIRMED, MAX_UNCONFIRMED } from "../limits.ts";
import type { Catalog } from "../merged/catalog.ts";
import { endOfLifetime, isEndOfLifetime } from "../merged/lifetime.ts";
import type { OwnLog } from "../records/own-log.ts";
import type { StoredDeletions } from "../records/stored-deletions.ts";
import type { Succession } from "./succession.ts";

export interface ClusterTombstonesOptions {
  readonly self: HubId;
  readonly config: RegistryConfig;
  readonly catalog: Catalog;
  readonly log: OwnLog;
  readonly succession: Succession;
  readonly confirmer: Confirmer;
  /** Null unless the hub is a node. */
  readonly past: StoredDeletions | null;
  release(id: ClusterId, ctx: Context): void;
  offerOf(record: ClusterRecord): string;
  isAbroad(hub: HubId): boolean;
}

/** Every hub answers a request for confirmation. A hub therefore waits for this many tombstones, or for their TTL. */
const BATCH = 100;
/** The `offer` of a declared cluster's tombstone. It equals no real offer. */
const WAS_DECLARED = "declared";

export class ClusterTombstones implements TombstoneHolder {
  readonly #o: ClusterTombstonesOptions;
  /** The unconfirmed tombstones of all hubs, by origin and record key. */
  readonly #unconfirmed = new Map<HubId, Map<string, ClusterTombstone>>();
  #size = 0;
  /** The clusters whose records have changed in this step. */
  readonly #unreviewed = new Set<ClusterId>();
  /** When the oldest of this hub's own tombstones reaches its TTL. */
  #ripeAt: Millis = Number.POSITIVE_INFINITY;

  constructor(options: ClusterTombstonesOptions) {
    this.#o = options;
  }

  get hasTombstones(): boolean {
    return this.#size > 0;
  }

  get isCrowded(): boolean {
    return this.#size >= MAX_OWN_UNCONFIRMED / 2;
  }

  get usage(): { readonly used: number; readonly max: number } {
    return { used: this.#unconfirmed.get(this.#o.self)?.size ?? 0, max: MAX_OWN_UNCONFIRMED };
  }

  get hasRoom(): boolean {
    return this.usage.used < MAX_OWN_UNCONFIRMED && this.#size < MAX_UNCONFIRMED;
  }

  /** Returns 507 if one more removal could not be remembered, otherwise null. */
  refusal(): Refusal | null {
    if (this.hasRoom) return null;
    const detail = `The cluster was not removed, because too many removals are unconfirmed. ${adviceOn(this.#o.confirmer.awaited())}`;
    return refused(507, "capacity_exhausted", detail, { limits: { unconfirmed_removals: this.usage } });
  }

  /**
   * Removes every record of the cluster up to `incarnation`. A deregistration is dated back to the last request that
   * this hub knows of, so that it yields to any other one (REG-38).
   */
  publish(clusterId: ClusterId, incarnation: number, ctx: Context): void {
    const directedAt = this.#o.catalog.claims.latestDirection(clusterId);
    const deletedAt = isEndOfLifetime(incarnation) ? Math.max(ctx.now, directedAt) : directedAt;
    const record = this.#o.catalog.cluster(clusterId)?.record;
    const offer = record?.declaredIn ? WAS_DECLARED : record ? this.#o.offerOf(record) : "";
    this.#publish({ kind: "tombstone", clusterId, incarnation, deletedAt, offer }, null, ctx);
  }

  /** Older builds let a tombstone expire unconfirmed. They published it as urgent, which a confirmed one never is. */
  start(ctx: Context): void {
    for (const { body, expiresAt, priority } of this.#o.log.rumors()) {
      if (body.kind === "tombstone" && expiresAt !== null && priority === "urgent") this.#publish(body, null, ctx);
    }
  }

  /** Call for every change of a cluster's record. `rumor` is undefined if the record was dropped. */
  changed(origin: HubId, key: string, rumor: Rumor | undefined, now: Millis): void {
    const body = rumor?.body;
    if (body && "clusterId" in body && (this.#o.past || body.kind === "tombstone" || origin === this.#o.self))
      this.#unreviewed.add(body.clusterId);
    const held = this.#unconfirmed.get(origin) ?? new Map<string, ClusterTombstone>();
    const before = held.size;
    if (rumor?.body.kind === "tombstone" && rumor.expiresAt === null) held.set(key, rumor.body);
    else held.delete(key);
    if (held.size > 0) this.#unconfirmed.set(origin, held);
    else this.#unconfirmed.delete(origin);
    this.#size += held.size - before;
    // A withdrawal can settle a tombstone.
    if (held.size !== before || (this.#size > 0 && rumor?.body.kind !== "cluster")) this.#o.confirmer.changed(now);
  }

  /** Stores users' removals, and repeats one that a record of an earlier registration has undone. */
  review(ctx: Context): void {
    const { catalog, past } = this.#o;
    for (const id of this.#unreviewed) {
      const { origin, body } = catalog.claims.winner(id) ?? {};
      if (body?.kind === "tombstone" && isEndOfLifetime(body.incarnation) && body.deletedAt > this.removedAt(id))
        past?.storeRemoval(body, ctx);
      if (body?.kind !== "cluster" || !this.hasRoom) continue;
      const removal = this.#undoneRemoval(body, origin === this.#o.self, ctx.now);
      if (!removal) continue;
      this.#o.release(id, ctx);
      this.#publish(removal, null, ctx);
    }
    this.#unreviewed.clear();
  }

  /**
   * An earlier copy of a disk can undo a removal whose tombstone has gone (FENCE-6). A record can also outrank a later
   * removal, because its hub gave it a new lifetime to beat an earlier one (REG-60).
   */
  #undoneRemoval(winner: ClusterRecord, isOwn: boolean, now: Millis): ClusterTombstone | undefined {
    const stored = this.#o.past?.removalOf(winner.clusterId);
    if (stored && winner.incarnation <= stored.incarnation && precedes(winner, stored, now)) return stored;
    for (const { body } of isOwn ? this.#o.catalog.claims.of(winner.clusterId) : [])
      if (body.kind === "tombstone" && isRequested(body) && precedes(winner, body, now))
        return { ...body, incarnation: endOfLifetime(winner.incarnation) };
    return undefined;
  }

  /** A new registration must be dated after this time, even if the clock was set back. */
  removedAt(id: ClusterId): Millis {
    return this.#o.past?.removalOf(id)?.deletedAt ?? 0;
  }

  *settled(now: Millis): Iterable<Settled> {
    const isRipe = this.#oldestRipeAt() <= now || this.usage.used >= BATCH || this.isCrowded;
    for (const [origin, held] of this.#unconfirmed) {
      for (const body of held.values()) {
        if (this.#o.catalog.claims.suppresses(body)) continue;
        const fingerprint = fingerprintOf(body);
        if (this.#o.isAbroad(origin) && !this.#o.confirmer.speaksForRegion(fingerprint)) continue;
        yield { fingerprint, isRipe: isRipe && origin === this.#o.self };
      }
    }
  }

  collect(ctx: Context): void {
    const { now } = ctx;
    const { catalog, config, confirmer } = this.#o;
    for (const body of this.#own()) {
      if (confirmer.isConfirmed(fingerprintOf(body), true) && !catalog.claims.suppresses(body))
        this.#publish(body, now + config.tombstoneTtlMs, ctx);
    }
    this.#adoptOrphans(ctx);
    const ripeAt = this.#oldestRipeAt();
    this.#ripeAt = ripeAt > now ? ripeAt : Number.POSITIVE_INFINITY;
  }

  nextDeadline(): Millis {
    return this.#ripeAt;
  }

  tick(now: Millis): void {
    if (this.#ripeAt > now) return;
    this.#ripeAt = Number.POSITIVE_INFINITY;
    this.#o.confirmer.changed(now);
  }

  /** Stores the tombstones of hubs that are gone, which the other hubs may hold only in memory. */
  #adoptOrphans(ctx: Context): void {
    const { catalog, succession } = this.#o;
    const isHere = (hub: HubId): boolean => !catalog.directory.isGone(hub);
    for (const [origin, held] of [...this.#unconfirmed]) {
      const hub = catalog.hub(origin);
      if (isHere(origin) || !hub || !succession.decidesFor(hub)) continue;
      for (const body of held.values()) {
        if (this.hasRoom && !catalog.claims.isCovered(body, isHere)) this.#publish(body, null, ctx);
      }
    }
  }

  #oldestRipeAt(): Millis {
    return Math.min(...this.#own().map(({ deletedAt }) => deletedAt)) + this.#o.config.tombstoneTtlMs;
  }

  #own(): ClusterTombstone[] {
    return [...(this.#unconfirmed.get(this.#o.self)?.values() ?? [])];
  }

  #publish(body: ClusterTombstone, expiresAt: Millis | null, ctx: Context): void {
    const priority = expiresAt === null ? "urgent" : "normal";
    this.#o.log.publish({ key: recordKeys.cluster(body.clusterId), body, priority, expiresAt, durable: true }, ctx);
  }
}

/** A hub may apply a declaration long after it was made, so the time of that removal says nothing about a user's intent. */
function isRequested({ incarnation, offer }: ClusterTombstone): boolean {
  return isEndOfLifetime(incarnation) && offer !== WAS_DECLARED;
}

/** Declarations decide about their own clusters. A record from an older build has no time of registration. */
function precedes({ declaredIn, registeredAt }: ClusterRecord, { deletedAt }: ClusterTombstone, now: Millis): boolean {
  return declaredIn === 0 && registeredAt > 0 && registeredAt <= deletedAt && deletedAt <= now;
}

function fingerprintOf({ clusterId, incarnation }: ClusterTombstone): number {
  const text = `${recordKeys.cluster(clusterId)} ${incarnation}`;
  return hash32(text, 1) * 0x10_0000 + (hash32(text, 2) & 0xf_ffff);
}
