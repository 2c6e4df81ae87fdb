/**
 * The tombstones of removed clusters. A tombstone has no expiry until every hub has confirmed it. Its origin then
 * publishes it again with one (REG-100).
 */

import type { Context } from "../../../base/machine/outbox.ts";
import { adviceOn, type Confirmer, type Settled, type TombstoneHolder } from "../../../base/machine/tombstones.ts";
import { type Refusal, refused } from "../../../base/problem.ts";
import { hash32 } from "../../../base/random.ts";
import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import { type ClusterRecord, type ClusterTombstone, type Rumor, recordKeys } from "../../../base/wire/catalog.ts";
import type { Decisions } from "../../../base/wire/decisions.ts";
import { isEndOfLifetime } from "../../../base/wire/lifetime.ts";
import { decisionsOf, heldUntil, type Removal, tombstoneOf } from "../conversion/records.ts";
import { MAX_OWN_UNCONFIRMED, MAX_UNCONFIRMED } from "../limits.ts";
import { ends } from "../merged/cluster-index.ts";
import { decisionsIn, lapsed, type Stamp, stampAfter } from "../model/merge.ts";
import type { StoredDeletions } from "../records/stored-deletions.ts";
import type { Uses } from "./parts.ts";

interface Options extends Uses<"log" | "succession" | "outlines"> {
  readonly confirmer: Confirmer;
  /** Null unless the hub is a node. */
  readonly past: StoredDeletions | null;
  drop(id: ClusterId, now: Millis): void;
  offerOf(record: ClusterRecord): string;
}

/** Every hub answers a request for confirmation. A hub therefore waits for this many tombstones, or for their TTL. */
const BATCH = 100;
/** The `offer` of a declared cluster's tombstone. It equals no real offer. */
const WAS_DECLARED = "declared";

export class ClusterTombstones implements TombstoneHolder {
  readonly #o: Options;
  /** The unconfirmed tombstones of all hubs, by origin and record key. */
  readonly #unconfirmed = new Map<HubId, Map<string, ClusterTombstone>>();
  #size = 0;
  /** The clusters whose records have changed in this step. */
  readonly #unreviewed = new Set<ClusterId>();
  /** When the oldest of this hub's own tombstones reaches its TTL. */
  #ripeAt: Millis = Number.POSITIVE_INFINITY;

  constructor(options: Options) {
    this.#o = options;
  }

  get hasTombstones(): boolean {
    return this.#size > 0;
  }

  get isCrowded(): boolean {
    return this.#size >= MAX_OWN_UNCONFIRMED / 2;
  }

  get usage(): { readonly used: number; readonly max: number } {
    return { used: this.#unconfirmed.get(this.#o.self.hubId)?.size ?? 0, max: MAX_OWN_UNCONFIRMED };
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

  /** An operator's removal ends every registration so far, with the drain and the window. */
  remove(id: ClusterId, namespace: string, ctx: Context): void {
    const entry = this.#o.catalog.claims.entry(id);
    const at = stampAfter(entry, ctx.now);
    const decisions = { ...decisionsIn(entry, namespace), drain: { at, isOn: false }, window: { at, period: null } };
    this.end(id, { namespace, registration: at, keptUntil: 0, decisions }, ctx);
  }

  /** Ends one registration. The operator's drain and window wait for the next one, unless the cluster was declared. */
  leave(record: ClusterRecord, registration: Stamp, ctx: Context): void {
    const { clusterId, namespace, declaredIn } = record;
    const keptMs = record.deregisterAfterMs ?? this.#o.config.registry.deregisterAfterMs;
    const keptUntil = declaredIn > 0 ? 0 : keptMs === 0 ? Number.MAX_SAFE_INTEGER : Math.floor(ctx.now + keptMs);
    const entry = this.#o.catalog.claims.entry(clusterId);
    const known = decisionsIn(entry, namespace);
    const decisions = declaredIn > 0 ? lapsed(known) : known;
    const upTo = registration || stampAfter(entry, ctx.now);
    this.end(clusterId, { namespace, registration: upTo, keptUntil, decisions }, ctx);
  }

  /** Ends only this hub's claim, so that the removal yields to a concurrent adoption (REG-38). */
  expire(record: ClusterRecord, ctx: Context): void {
    const { clusterId, namespace, incarnation, registeredAt, directedAt: deletedAt } = record;
    const [decisions, offer] = [decisionsOf(record), this.#offerOf(record)];
    const removal = { namespace, registration: registeredAt, at: Math.floor(ctx.now), keptUntil: 0, decisions };
    this.#publish({ kind: "tombstone", clusterId, incarnation, deletedAt, offer, removal }, null, ctx);
  }

  /** Replaces the decisions that this hub's tombstone keeps. */
  amend(body: ClusterTombstone, decisions: Decisions, ctx: Context): void {
    this.#publish({ ...body, removal: body.removal && { ...body.removal, decisions } }, null, ctx);
  }

  /** Publishes an earlier tombstone as this hub's own, unless its one record of the id is needed for something else. */
  repeat(body: ClusterTombstone, ctx: Context): void {
    const { self, catalog, drop } = this.#o;
    const own = catalog.claims.of(body.clusterId).find(({ origin }) => origin === self.hubId);
    if (own && own.body.kind !== "withdrawn" && !ends(body, own)) return;
    const decisions = decisionsIn(catalog.claims.entry(body.clusterId, body), body.removal?.namespace ?? "");
    drop(body.clusterId, ctx.now);
    this.amend(body, decisions, ctx);
  }

  end(id: ClusterId, removal: Omit<Removal, "at">, ctx: Context): void {
    const { catalog, drop } = this.#o;
    const offer = this.#offerOf(catalog.cluster(id)?.record);
    const highest = catalog.claims.highestIncarnation(id);
    drop(id, ctx.now);
    this.#publish(tombstoneOf(id, highest, { ...removal, at: Math.floor(ctx.now) }, offer), null, ctx);
  }

  #offerOf(record: ClusterRecord | undefined): string {
    return record?.declaredIn ? WAS_DECLARED : record ? this.#o.offerOf(record) : "";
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
    if (body && "clusterId" in body && (this.#o.past || this.#o.log.newest(key)?.body.kind === "tombstone"))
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

  /** Stores users' removals, and repeats one that an earlier copy of a disk has undone (FENCE-6). */
  review(ctx: Context): void {
    const { catalog, log, past } = this.#o;
    for (const id of this.#unreviewed) {
      const body = catalog.claims.winner(id)?.body;
      if (body?.kind === "tombstone" && isEndOfLifetime(body.incarnation) && body.deletedAt > this.removedAt(id))
        past?.storeRemoval(body, ctx);
      // The next registration has the drain and the window now, and may end them.
      const own = log.newest(recordKeys.cluster(id));
      if (own?.body.kind === "tombstone" && own.expiresAt === heldUntil(own.body) && body !== own.body)
        this.#publish(own.body, this.#expiryOf(own.body, ctx.now), ctx);
      const stored = body?.kind === "cluster" && this.hasRoom && past?.removalOf(id);
      if (stored && undoes(body, stored, ctx.now)) this.repeat(stored, ctx);
    }
    this.#unreviewed.clear();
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
        if (this.#o.outlines.isAbroad(origin) && !this.#o.confirmer.speaksForRegion(fingerprint)) continue;
        yield { fingerprint, isRipe: isRipe && origin === this.#o.self.hubId };
      }
    }
  }

  collect(ctx: Context): void {
    const { now } = ctx;
    const { catalog, confirmer } = this.#o;
    for (const body of this.#own()) {
      if (confirmer.isConfirmed(fingerprintOf(body), true) && !catalog.claims.suppresses(body))
        this.#publish(body, this.#expiryOf(body, now), ctx);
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
        if (this.hasRoom && !catalog.claims.isCovered(body, isHere)) this.repeat(body, ctx);
      }
    }
  }

  #expiryOf(body: ClusterTombstone, now: Millis): Millis {
    const isLast = this.#o.catalog.claims.winner(body.clusterId)?.origin === this.#o.self.hubId;
    return Math.max(now + this.#o.config.registry.tombstoneTtlMs, isLast ? heldUntil(body) : 0);
  }

  #oldestRipeAt(): Millis {
    const times = this.#own().map(({ deletedAt, removal }) => removal?.at ?? deletedAt);
    return Math.min(...times) + this.#o.config.registry.tombstoneTtlMs;
  }

  #own(): ClusterTombstone[] {
    return [...(this.#unconfirmed.get(this.#o.self.hubId)?.values() ?? [])];
  }

  #publish(body: ClusterTombstone, expiresAt: Millis | null, ctx: Context): void {
    const priority = expiresAt === null ? "urgent" : "normal";
    this.#o.log.publish({ key: recordKeys.cluster(body.clusterId), body, priority, expiresAt, durable: true }, ctx);
  }
}

/** Declarations decide about their own clusters. A record from an older build has no time of registration. */
function undoes(record: ClusterRecord, { incarnation, deletedAt, removal }: ClusterTombstone, now: Millis): boolean {
  const { declaredIn, registeredAt, namespace } = record;
  if (declaredIn > 0 || record.incarnation > incarnation || (removal?.namespace ?? namespace) !== namespace)
    return false;
  return registeredAt > 0 && registeredAt <= deletedAt && deletedAt <= now;
}

function fingerprintOf({ clusterId, incarnation }: ClusterTombstone): number {
  const text = `${recordKeys.cluster(clusterId)} ${incarnation}`;
  return hash32(text, 1) * 0x10_0000 + (hash32(text, 2) & 0xf_ffff);
}
