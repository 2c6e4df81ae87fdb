/**
 * The tombstones of removed clusters. A tombstone has no expiry until every hub has confirmed it. Its origin then
 * publishes it again with one (REG-100).
 */

import type { Context } from "../../../base/machine/outbox.ts";
import type { Deletion, Settled, TombstoneHolder } from "../../../base/machine/tombstones.ts";
import { hash32 } from "../../../base/random.ts";
import type { ClusterId, HubId, Millis } from "../../../base/types.ts";
import { type ClusterRecord, type ClusterTombstone, type Rumor, recordKeys } from "../../../base/wire/catalog.ts";
import type { Decisions } from "../../../base/wire/decisions.ts";
import { isEndOfLifetime } from "../../../base/wire/lifetime.ts";
import { decisionsOf, heldUntil, type Removal, tombstoneOf } from "../conversion/records.ts";
import { BRIEFLY_MS, MANY_UNCONFIRMED, MAX_CONFIRMED, MAX_UNCONFIRMED, maxTombstones } from "../limits.ts";
import { ends } from "../merged/cluster-index.ts";
import { addReceipt, decisionsIn, lapsed, type Stamp, stampAfter } from "../model/merge.ts";
import type { StoredDeletions } from "../records/stored-deletions.ts";
import type { Uses } from "./parts.ts";

interface Options extends Uses<"log" | "succession" | "outlines" | "occupancy" | "confirmer"> {
  readonly past: StoredDeletions;
  drop(id: ClusterId, now: Millis): void;
  offerOf(record: ClusterRecord): string;
}

interface Unconfirmed {
  readonly body: ClusterTombstone;
  readonly fingerprint: number;
  /** True once this hub has repeated it for an origin that is gone. */
  isAdopted: boolean;
}

/** Every hub answers a request for confirmation. A hub therefore waits for this many tombstones, or for their TTL. */
const BATCH = 100;
/** The `offer` of a declared cluster's tombstone. It equals no real offer. */
const WAS_DECLARED = "declared";

export class ClusterTombstones implements TombstoneHolder {
  readonly #o: Options;
  /** The unconfirmed tombstones of all hubs, by origin and record key. */
  readonly #unconfirmed = new Map<HubId, Map<string, Unconfirmed>>();
  #size = 0;
  /** The clusters whose records have changed in this step. */
  readonly #unreviewed = new Set<ClusterId>();
  /** Those of them whose tombstone was confirmed in this step. */
  readonly #justConfirmed = new Set<ClusterId>();
  /** When the oldest of this hub's own tombstones reaches its TTL. */
  #ripeAt: Millis = Number.POSITIVE_INFINITY;

  constructor(options: Options) {
    this.#o = options;
  }

  get hasTombstones(): boolean {
    return this.#size > 0;
  }

  get isCrowded(): boolean {
    return this.#o.occupancy.total().removals >= MAX_UNCONFIRMED / 2;
  }

  /** An operator's removal ends every registration so far, with the drain and the window. */
  remove(id: ClusterId, namespace: string, ctx: Context, request?: number): void {
    const entry = this.#o.catalog.claims.entry(id);
    const at = stampAfter(entry, ctx.now);
    const decisions = { ...decisionsIn(entry, namespace), drain: { at, isOn: false }, window: { at, period: null } };
    this.end(id, { namespace, registration: at, keptUntil: 0, decisions: addReceipt(decisions, request, at) }, ctx);
  }

  /** Ends one registration. The operator's drain and window wait for the next one, unless the cluster was declared. */
  leave(record: ClusterRecord, registration: Stamp, ctx: Context, request?: number): void {
    const { clusterId, namespace, declaredIn } = record;
    const keptMs = record.deregisterAfterMs ?? this.#o.config.registry.deregisterAfterMs;
    const keptUntil = declaredIn > 0 ? 0 : keptMs === 0 ? Number.MAX_SAFE_INTEGER : Math.floor(ctx.now + keptMs);
    const entry = this.#o.catalog.claims.entry(clusterId);
    const known = addReceipt(decisionsIn(entry, namespace), request, stampAfter(entry, ctx.now));
    const decisions = declaredIn > 0 ? lapsed(known) : known;
    const upTo = registration || stampAfter(entry, ctx.now);
    this.end(clusterId, { namespace, registration: upTo, keptUntil, decisions }, ctx);
  }

  /** Ends only this hub's claim, so that the removal yields to a concurrent adoption (REG-38). */
  expire(record: ClusterRecord, ctx: Context): void {
    const { clusterId, namespace, incarnation, registeredAt, usedSince, directedAt: deletedAt } = record;
    const decisions = decisionsOf(record);
    const offer = this.#offerOf(record);
    const removal = { namespace, registration: registeredAt, at: Math.floor(ctx.now), keptUntil: 0, decisions };
    this.#publish({ kind: "tombstone", clusterId, incarnation, deletedAt, offer, removal, usedSince }, null, ctx);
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
    const last = catalog.claims.winner(id)?.body;
    const offer = last?.kind === "tombstone" ? last.offer : this.#offerOf(catalog.cluster(id)?.record);
    const highest = catalog.claims.highestIncarnation(id);
    drop(id, ctx.now);
    const at = Math.floor(ctx.now);
    this.#publish(tombstoneOf(id, highest, { ...removal, at }, offer, at), null, ctx);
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
    const { past, log } = this.#o;
    if (body && "clusterId" in body) {
      const wasRemoved = past.has(key) || log.newest(key)?.body.kind === "tombstone";
      if (body.kind !== "cluster" || wasRemoved) this.#unreviewed.add(body.clusterId);
      if (body.kind === "tombstone" && rumor.expiresAt !== null) this.#justConfirmed.add(body.clusterId);
    }
    const held = this.#unconfirmed.get(origin) ?? new Map<string, Unconfirmed>();
    const before = held.size;
    if (body?.kind === "tombstone" && rumor?.expiresAt === null)
      held.set(key, { body, fingerprint: fingerprintOf(body), isAdopted: false });
    else held.delete(key);
    if (held.size > 0) this.#unconfirmed.set(origin, held);
    else this.#unconfirmed.delete(origin);
    this.#size += held.size - before;
    // A withdrawal can settle a tombstone.
    if (held.size !== before || (this.#size > 0 && rumor?.body.kind !== "cluster")) this.#o.confirmer.changed(now);
  }

  /** Stores users' removals, and repeats one that stale storage has undone (FENCE-6, REG-109). */
  review(ctx: Context): void {
    const { catalog, log, past } = this.#o;
    for (const id of this.#unreviewed) {
      const body = catalog.claims.winner(id)?.body;
      if (body?.kind === "tombstone" && isEndOfLifetime(body.incarnation)) this.#storeRemoval(body, ctx);
      // The next registration has the drain and the window now, and may end them.
      const own = log.newest(recordKeys.cluster(id));
      if (own?.body.kind === "tombstone" && own.expiresAt === heldUntil(own.body) && body !== own.body)
        this.#publish(own.body, this.#expiryOf(own.body, ctx.now), ctx);
      const stored = body?.kind === "cluster" && past.removalOf(id);
      if (stored && undoes(body, stored, ctx.now)) this.repeat(stored, ctx);
    }
    this.#unreviewed.clear();
    this.#justConfirmed.clear();
  }

  #storeRemoval(body: ClusterTombstone, ctx: Context): void {
    const { past, confirmer } = this.#o;
    const deletion = { fingerprint: fingerprintOf(body), usedSince: body.usedSince };
    const isReleased = this.#justConfirmed.has(body.clusterId) && confirmer.concernsLeftHub(deletion);
    const stale = isReleased ? "left-hub" : "disk-copy";
    if (past.guardsAgainst(stale)) past.storeRemoval(body, stale, ctx);
  }

  /** A new registration must be dated after this time, even if the clock was set back. By default, all namespaces count. */
  removedAt(id: ClusterId, namespace?: string): Millis {
    const { deletedAt = 0, removal } = this.#o.past.removalOf(id) ?? {};
    return removal && namespace !== undefined && removal.namespace !== namespace ? 0 : deletedAt;
  }

  *settled(now: Millis): Iterable<Settled> {
    const isRipe = this.#size >= MANY_UNCONFIRMED / 2 || this.#own().length >= BATCH || this.#oldestRipeAt() <= now;
    for (const [origin, held] of this.#unconfirmed) {
      const isOwn = origin === this.#o.self.hubId;
      const isAbroad = this.#o.outlines.isAbroad(origin);
      for (const one of held.values()) {
        if (this.#o.catalog.claims.suppresses(one.body)) continue;
        if (isAbroad && !this.#o.confirmer.speaksForRegion(one.fingerprint)) continue;
        yield { ...this.#deletionOf(one, origin), isRipe: isRipe && isOwn };
      }
    }
  }

  /** While there are few, all wait for an absent hub, because it may have registered the same id on its own. */
  #deletionOf({ body: { usedSince }, fingerprint }: Unconfirmed, origin: HubId): Deletion {
    return this.#size < MANY_UNCONFIRMED ? { fingerprint, origin } : { fingerprint, origin, usedSince };
  }

  collect(ctx: Context): void {
    const { now } = ctx;
    const { self, catalog, confirmer } = this.#o;
    const { isCrowded } = this;
    const confirmed = this.#own().filter((one) => confirmer.isConfirmed(this.#deletionOf(one, self.hubId), isCrowded));
    for (const { body } of confirmed)
      if (!catalog.claims.suppresses(body)) this.#publish(body, this.#expiryOf(body, now), ctx);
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
      for (const one of held.values()) {
        if (one.isAdopted || catalog.claims.isCovered(one.body, isHere)) continue;
        this.repeat(one.body, ctx);
        one.isAdopted = catalog.claims.isCovered(one.body, isHere);
      }
    }
  }

  #expiryOf(body: ClusterTombstone, now: Millis): Millis {
    const { self, config, catalog, log } = this.#o;
    const isLast = catalog.claims.winner(body.clusterId)?.origin === self.hubId;
    const share = Math.min(maxTombstones(config), MAX_CONFIRMED / [...catalog.hubs()].length);
    // `DeclaredClusters.isReturning` needs the offer.
    const isBrief = log.count("tombstone") >= share && body.offer === "";
    const keptMs = Math.min(config.registry.tombstoneTtlMs, isBrief ? BRIEFLY_MS : Number.POSITIVE_INFINITY);
    return Math.max(now + keptMs, isLast ? heldUntil(body) : 0);
  }

  #oldestRipeAt(): Millis {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { body } of this.#own()) oldest = Math.min(oldest, body.removal?.at ?? body.deletedAt);
    return oldest + this.#o.config.registry.tombstoneTtlMs;
  }

  #own(): Unconfirmed[] {
    return [...(this.#unconfirmed.get(this.#o.self.hubId)?.values() ?? [])];
  }

  #publish(given: ClusterTombstone, expiresAt: Millis | null, ctx: Context): void {
    const body = { ...given, usedSince: this.#o.catalog.claims.usedSince(given.clusterId, given.usedSince) };
    const priority = expiresAt === null ? "urgent" : "normal";
    this.#o.log.publish({ key: recordKeys.cluster(body.clusterId), body, priority, expiresAt, durable: true }, ctx);
  }
}

/** Declarations decide about their own clusters. A record from before protocol version 7 has no time of registration. */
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
