/**
 * Registers, updates and removes clusters until the catalog matches the declarations. Every hub compares the two, and
 * computes from the catalog whether a difference is its own to correct. A lean hub cannot tell that a cluster is missing,
 * so its coordinator assigns it those that it should register, and removes those that must go (LEAN-8).
 */

import { type ClusterView, type HubView, isLean } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import { type Refusal, refused } from "../../../base/problem.ts";
import { LONGEST_PATIENCE_MS } from "../../../base/time/patience.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type DurationMs, type HubId, type Millis } from "../../../base/types.ts";
import { type ClusterRecord, isGone, OFFER_CHARS } from "../../../base/wire/catalog.ts";
import { stampAfter } from "../model/merge.ts";
import type { Applicant } from "./capacity.ts";
import { type ClusterPlace, placeOf } from "./cluster-place.ts";
import { definitionOf } from "./definition.ts";
import type { Uses } from "./parts.ts";
import { nearestFirst, nearestIn, slotAt, withBestSlot } from "./placement.ts";
import { PlacementRound, placeKey } from "./placement-round.ts";
import {
  type ClusterRegistration,
  checkSize,
  inheritedDecisions,
  recordOf,
  validateRegistration,
} from "./registration.ts";

/** The clusters that one version of a namespace declares. */
export interface DeclaredSet {
  readonly namespace: string;
  readonly stamp: number;
  readonly clusters: readonly ClusterRegistration[];
  /** For each service, a number that changes with its `request_headers`, and that callers cannot predict. */
  readonly headers: ReadonlyMap<string, number>;
}

type Options = Uses<"owned" | "tombstones" | "assignments" | "outlines" | "draining" | "hasLogOf" | "occupancy">;

interface Wanted {
  readonly cluster: ClusterRegistration;
  readonly stamp: number;
}

/** The state of one pass over the differences. */
interface Pass {
  readonly placement: PlacementRound;
  /** Has an entry for each lean hub that lacks a cluster, even if none can be offered now. */
  readonly offers: Map<HubId, ClusterRecord[]>;
  /** The namespaces for which no hub has a slot. */
  readonly withoutSlot: Set<string>;
  /** How many more clusters may be offered. */
  room: number;
  /** True if a missing cluster may be in a log that is still on its way. */
  readonly awaitsLogs: boolean;
}

/** Time for a declaration to reach every hub. After it, the others act in place of a hub that lacks it. */
const SPREAD_MS: DurationMs = 5_000;
/** Every hub receives a record for each cluster that a declaration changes, which delays all its other messages. */
const SPREAD_PER_CLUSTER_MS: DurationMs = 4;
/** A cluster that vanishes may be changing its owner, or was removed by a declaration that is still on its way. */
const VANISHED_MS: DurationMs = 2_000;
/** Differences that last, such as a cluster for which no hub has room, are examined again at this interval. */
const RETRY_MS: DurationMs = 60_000;
/** Each record that arrives is a reason to examine all differences again, so many of them need pauses. */
const PAUSE_PER_CLUSTER_MS: DurationMs = 0.25;
/** The pause while this hub waits for a log, or has as many assignments under way as it may. */
const ASSIGN_AGAIN_MS: DurationMs = 1_000;
/** Bounds a step. After one of `SPREAD_MS`, the other hubs would register the same clusters too. */
const CHANGES_AT_ONCE = 500;

export class DeclaredClusters {
  readonly #o: Options;
  #stamps: ReadonlyMap<string, number> = new Map();
  #wanted: ReadonlyMap<ClusterId, Wanted> = new Map();
  #stamp = 0;
  #headers: ReadonlyMap<string, DeclaredSet["headers"]> = new Map();
  /** The clusters whose record differs from the declarations, and since when. */
  readonly #open = new Map<ClusterId, Millis>();
  /** When the declarations last changed, or this hub became synced. */
  #changedAt: Millis = Number.NEGATIVE_INFINITY;
  #spreadMs: DurationMs = SPREAD_MS;
  /** The hubs that were alive at `#changedAt`. */
  #wereAlive: ReadonlySet<HubId> = new Set();
  #isSynced = false;
  #isLean = false;
  /** True if a lean hub still lacked one of its clusters at the last tick. */
  #isAssigning = false;
  /** The lowest number of missing clusters since `#changedAt`, and when it was reached. */
  #fewest = { missing: Number.POSITIVE_INFINITY, at: 0 };
  /** The live hubs whose clusters have all been here once. */
  #received: ReadonlySet<HubId> = new Set();
  /** The places of missing clusters, by `placeKey` of what they declare. Finding one takes a search among all hubs. */
  readonly #places = new Map<string, ClusterPlace>();
  #placesVersion = -1;
  #seenVersion: number | null = null;
  #seenHubs = -1;
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  #pausedUntil: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: Options) {
    this.#o = options;
  }

  /** True if a live hub has a newer declaration. */
  get isOutdated(): boolean {
    return this.#isBehind(({ state }) => state === "alive");
  }

  /** The stamp of the newest declaration that this hub knows, or 0. */
  get stamp(): number {
    return this.#stamp;
  }

  /**
   * Describes which addresses get which headers. Empty if the namespace declares nothing, or if the text is too long.
   * A short hash would let a caller find another address with the same one.
   */
  offerOf({ namespace = DEFAULT_NAMESPACE, services, endpoints }: ClusterRegistration | ClusterRecord): string {
    const headers = this.#headers.get(namespace);
    const lists = [
      services.map(({ name }) => `${name} ${headers?.get(name) ?? ""}`).sort(),
      endpoints.map(({ url }) => url).sort(),
    ];
    const offer = JSON.stringify([namespace, ...lists]);
    return headers && offer.length <= OFFER_CHARS ? offer : "";
  }

  /** True if the cluster has left, and offered the same at that time. */
  isReturning(cluster: ClusterRegistration): boolean {
    const last = this.#o.catalog.claims.winner(cluster.clusterId)?.body;
    return last?.kind === "tombstone" && last.offer !== "" && last.offer === this.offerOf(cluster);
  }

  set(sets: readonly DeclaredSet[], now: Millis): void {
    const oldestFirst = sets.toSorted((a, b) => a.stamp - b.stamp);
    this.#stamp = oldestFirst.at(-1)?.stamp ?? 0;
    this.#stamps = new Map(sets.map(({ namespace, stamp }) => [namespace, stamp]));
    this.#headers = new Map(sets.map(({ namespace, headers }) => [namespace, headers]));
    this.#wanted = wantedIn(oldestFirst);
    this.#startOver(now);
  }

  /** Until this call, a cluster that is missing may only not have arrived yet. */
  synced(now: Millis): void {
    if (this.#isSynced) return;
    this.#isSynced = true;
    this.#startOver(now);
  }

  /** Returns 409 if only an apply may register or remove the cluster. */
  refusal(id: ClusterId): Refusal | null {
    if (!this.#wanted.has(id) && !this.#o.catalog.cluster(id)?.record.declaredIn) return null;
    const detail = `Cluster ${id} is declared in a sites file. To change or remove it, edit that file and run mpreg apply. To take it out of service, drain it. To add another cluster, choose another id.`;
    return refused(409, "cluster_declared", detail, { cluster_id: id });
  }

  /** Returns how many more clusters the namespace can have at the live hubs, with the slots of REG-106. */
  slotsFor(namespace: string): number {
    let all = 0;
    for (const hub of this.#o.catalog.hubs()) {
      let slots = 0;
      while (slotAt(hub, this.#o.occupancy, { namespace, by: "registration" }, slots)) slots += 1;
      all += slots;
    }
    return all;
  }

  /** The clusters of the namespace that still have to be registered, updated or removed. */
  pending(namespace: string): ClusterId[] {
    return [...this.#open.keys()].filter(
      (id) => (this.#wanted.get(id)?.cluster ?? this.#o.catalog.cluster(id)?.record)?.namespace === namespace,
    );
  }

  /**
   * False while a live hub knows a newer declaration, or a declared cluster is about to appear or go. One that stays
   * missing counts too if a hub has failed, because that hub may have it, and it may well be serving.
   */
  isComplete(now: Millis): boolean {
    const { catalog } = this.#o;
    if (!this.#isSynced || this.isOutdated || this.#awaitsClusters(now)) return false;
    // New rules must not meet a standby that their declaration has removed.
    if (now < this.#changedAt + 2 * SPREAD_MS && [...this.#open.keys()].some((id) => !this.#wanted.has(id)))
      return false;
    const isMissing = [...this.#open.keys()].some((id) => !catalog.cluster(id));
    return !isMissing || ![...catalog.hubs()].some(({ state }) => state === "failed");
  }

  /** Returns the error that a registration of `cluster` would get. */
  mistakeIn(cluster: ClusterRegistration, now: Millis): Refusal | null {
    return validateRegistration(cluster, this.#o) ?? checkSize(this.recordFor(cluster, Number.MAX_SAFE_INTEGER, now));
  }

  /** Returns the record that `cluster` would get here. It keeps the drain and the window of the present record. */
  recordFor(cluster: ClusterRegistration, stamp: number, now: Millis, place?: ClusterPlace): ClusterRecord {
    const { self, config, catalog, owned } = this.#o;
    const { clusterId } = cluster;
    const former = catalog.cluster(clusterId)?.record;
    const namespace = cluster.namespace ?? DEFAULT_NAMESPACE;
    const record = recordOf(cluster, {
      self: self.hubId,
      ...(place ?? this.#placeOf(cluster, former)),
      incarnation: catalog.claims.highestIncarnation(clusterId) + 1,
      known: owned.record(clusterId),
      former,
      // This is no request of a user, so it must not outrank a removal that this hub has not seen.
      registration: former?.registeredAt || stampAfter(catalog.claims.entry(clusterId), 0),
      decisions: inheritedDecisions(catalog, clusterId, namespace, now),
      config: config.registry,
      now,
    });
    // An edit of the declaration renews no token. It drops an expired one, whose agent may be gone for good.
    const token = former?.declaredIn ? former.expiringToken : null;
    return { ...record, declaredIn: stamp, expiringToken: token && token.expiresAt > now ? token : null };
  }

  /** Call after every change of the catalog. */
  review(now: Millis): void {
    const { catalog } = this.#o;
    if (this.#isLean !== this.#o.outlines.lacksDetails) {
      this.#isLean = !this.#isLean;
      this.#received = new Set();
      return this.#startOver(now);
    }
    const mayHaveRoom = this.#open.size > 0 && catalog.changes.room !== this.#seenHubs;
    if (this.#stamp === 0 || (catalog.version === this.#seenVersion && !mayHaveRoom)) return;
    const changed = this.#seenVersion === null ? null : catalog.changedSince(this.#seenVersion);
    let hasNews = catalog.changes.room !== this.#seenHubs;
    this.#seenVersion = catalog.version;
    this.#seenHubs = catalog.changes.room;
    const wanted = this.#isLean ? [] : this.#wanted.keys();
    for (const id of changed ?? [...wanted, ...this.#open.keys(), ...catalog.sortedClusterIds()]) {
      if (this.#matches(id)) hasNews = this.#open.delete(id) || hasNews;
      else {
        this.#open.set(id, this.#open.get(id) ?? now);
        hasNews = true;
      }
    }
    if (this.#open.size === 0) {
      this.#wakeAt = Number.POSITIVE_INFINITY;
      if (this.#places.size > 0) this.#places.clear();
    } else if (hasNews) this.#wakeAt = Math.min(this.#wakeAt, Math.max(now, this.#pausedUntil));
  }

  nextDeadline(): Millis {
    return this.#wakeAt;
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.#wakeAt > now) return;
    this.review(now);
    const times = [...new Set(this.#open.values())].flatMap((since) => [since + VANISHED_MS, since + SPREAD_MS]);
    const arrivesUntil = this.#arrivesUntil(now);
    times.push(this.#changedAt + this.#spreadMs, this.#busyUntil, arrivesUntil);
    this.#pausedUntil = now + Math.floor(this.#open.size * PAUSE_PER_CLUSTER_MS);
    this.#wakeAt = Math.max(this.#pausedUntil, Math.min(now + RETRY_MS, ...times.filter((at) => at > now)));
    // Even a failed hub proves with its stamp that this hub's declarations are outdated.
    if (!this.#isSynced || this.#isBehind(() => true)) return;
    const pass = this.#beginPass(now);
    const { offers, awaitsLogs } = pass;
    // New clusters come before removals, so that a service whose clusters are replaced is never without one.
    const awaitsNew = this.#isAssigning || awaitsLogs || now < arrivesUntil || this.#awaitsClusters(now);
    const mayRemove = !this.#isLean && !awaitsNew;
    const lastVersion = this.#o.catalog.version + CHANGES_AT_ONCE;
    for (const [id, since] of this.#open) {
      if (this.#o.catalog.version >= lastVersion) {
        this.#wakeAt = now + 1;
        break;
      }
      const view = this.#o.catalog.cluster(id);
      const wanted = this.#wantedFor(id, view?.record);
      if (wanted) this.#register(wanted, view, since, pass, ctx);
      else if (view && mayRemove) this.#remove(view, ctx);
    }
    const { assignments } = this.#o;
    if (this.#isAssigning || offers.size > 0 || awaitsLogs)
      this.#wakeAt = Math.min(this.#wakeAt, Math.max(this.#pausedUntil, now + ASSIGN_AGAIN_MS));
    this.#isAssigning = offers.size > 0;
    for (const [hub, records] of offers) assignments.offer("declaration", hub, records, ctx);
  }

  #startOver(now: Millis): void {
    this.#changedAt = now;
    this.#wereAlive = new Set(this.#informedHubs(now).map(({ hubId }) => hubId));
    this.#open.clear();
    this.#places.clear();
    this.#fewest = { missing: Number.POSITIVE_INFINITY, at: now };
    this.#seenVersion = null;
    this.review(now);
    this.#spreadMs = SPREAD_MS + this.#open.size * SPREAD_PER_CLUSTER_MS;
  }

  #matches(id: ClusterId): boolean {
    if (this.#isLean && !this.#o.owned.has(id)) return true;
    const record = this.#o.catalog.cluster(id)?.record;
    if (!record) return !this.#wanted.has(id);
    if (record.declaredIn === 0) return !this.#wanted.has(id);
    return record.declaredIn >= (this.#stamps.get(record.namespace) ?? 0);
  }

  /** An id that moves to another namespace is removed first, so that nothing of the old cluster is carried over. */
  #wantedFor(id: ClusterId, record: ClusterRecord | undefined): Wanted | undefined {
    const wanted = this.#wanted.get(id);
    return record && record.namespace !== wanted?.cluster.namespace ? undefined : wanted;
  }

  #register({ cluster, stamp }: Wanted, view: ClusterView | undefined, since: Millis, pass: Pass, ctx: Context): void {
    const { now } = ctx;
    const { placement, offers, awaitsLogs } = pass;
    const { self, owned, assignments } = this.#o;
    const { clusterId } = cluster;
    const isOwn = owned.isOwner(clusterId);
    const hasJustVanished = since > this.#changedAt && now < since + VANISHED_MS;
    const mayWait = view ? !this.#isLeftBehind(view.owner, now) : awaitsLogs || hasJustVanished;
    if (!isOwn && mayWait) return;
    const present = view && this.recordFor(cluster, stamp, now);
    if (present && definitionOf(view.record) === definitionOf(present)) {
      if (isOwn) owned.republish(clusterId, ctx, { declaredIn: stamp });
      return;
    }
    // Every pass meets the thousands of clusters that other hubs have yet to register, so those get no record.
    const place = present ?? this.#placeOfMissing(cluster);
    const applicant = { namespace: cluster.namespace ?? DEFAULT_NAMESPACE, by: "registration" } as const;
    const owner = isOwn ? self.hubId : (placement.take(place) ?? this.#spareOwner(place, applicant, pass, now));
    if (owner === undefined || (owner !== self.hubId && !this.#actsFor(owner))) return;
    const offered = owner === self.hubId ? null : (offers.get(owner) ?? []);
    if (offered) {
      offers.set(owner, offered);
      if (pass.room === 0 || assignments.isPending(clusterId) || assignments.avoids(owner, now)) return;
      if (assignments.isArriving(clusterId, now)) return;
      pass.room -= 1;
    }
    const record = present ?? this.recordFor(cluster, stamp, now, place);
    if (offered) return void offered.push({ ...record, homeHub: owner });
    if (!owned.has(clusterId)) owned.makeRoom(applicant, ctx);
    owned.register(record, ctx, this.#open.size > CHANGES_AT_ONCE);
    ctx.log("info", "declared_cluster_registered", { cluster_id: clusterId });
  }

  /** Returns the nearest full hub that has a slot all the same (REG-106). */
  #spareOwner({ region, coordinates }: ClusterPlace, applicant: Applicant, pass: Pass, now: Millis): HubId | undefined {
    if (!pass.placement.hasOverflowed || pass.withoutSlot.has(applicant.namespace)) return undefined;
    const { self, owned, occupancy, draining } = this.#o;
    const hubs = withBestSlot(this.#owners(now), (hub) => {
      const slot =
        hub.hubId !== self.hubId ? slotAt(hub, occupancy, applicant) : draining() ? null : owned.slotFor(applicant);
      // The placement has given the free slots to other clusters.
      return slot === "free" ? null : slot;
    });
    if (hubs.length === 0) pass.withoutSlot.add(applicant.namespace);
    return nearestIn(region, hubs, coordinates)?.hubId;
  }

  #actsFor(hubId: HubId): boolean {
    const { self, catalog } = this.#o;
    const hub = catalog.hub(hubId);
    return isLean(hub) && catalog.coordinatorOf(hub?.parent ?? "")?.hubId === self.hubId;
  }

  #remove({ owner, record }: ClusterView, ctx: Context): void {
    const { self, catalog, tombstones } = this.#o;
    const isOrphan = catalog.directory.isGone(owner) || this.#isLeftBehind(owner, ctx.now);
    const full = (): HubView[] => this.#informedHubs(ctx.now).filter((hub) => !isLean(hub));
    const remover = isOrphan ? nearestFirst(full(), record.coordinates)[0]?.hubId : owner;
    if (remover === undefined || (remover !== self.hubId && !this.#actsFor(remover))) return;
    tombstones.leave(record, record.registeredAt, ctx);
    ctx.notify({ kind: "removed", action: "cluster.undeclare", target: record.clusterId });
  }

  #placeOfMissing(cluster: ClusterRegistration): ClusterPlace {
    const { region, coordinates } = cluster;
    if (region !== undefined && coordinates !== undefined) return { region, coordinates };
    const key = placeKey(cluster);
    return this.#places.getOrInsertComputed(key, () => this.#placeOf(cluster, undefined));
  }

  #placeOf(cluster: ClusterRegistration, former: ClusterRecord | undefined): ClusterPlace {
    if (cluster.region !== undefined || cluster.coordinates !== undefined) return placeOf(cluster, former, this.#o);
    // Every hub must arrive at the same region for a cluster without a place, so its own region cannot be the default.
    const home = former?.region ?? [...this.#o.catalog.hubs()].find(({ tier }) => tier === "global")?.region;
    return placeOf({ region: home }, former, this.#o);
  }

  #beginPass(now: Millis): Pass {
    const { catalog, assignments } = this.#o;
    if (this.#placesVersion !== catalog.changes.presence) this.#places.clear();
    this.#placesVersion = catalog.changes.presence;
    const placement = new PlacementRound(this.#owners(now), this.#o.self.region, (hub) => this.#roomAt(hub));
    return {
      placement,
      offers: new Map(),
      withoutSlot: new Set(),
      room: assignments.room,
      awaitsLogs: this.#awaitsLogs(now),
    };
  }

  /** A published count would not do. It includes clusters that are still missing here, or lacks some that have arrived. */
  #roomAt({ hubId, record }: HubView): number {
    const { self, catalog, owned, draining } = this.#o;
    if (hubId === self.hubId) return draining() ? 0 : owned.capacity - owned.size;
    return record && !record.draining ? record.capacity - catalog.claims.ownedBy(hubId).length : 0;
  }

  /** A later gap in a log does not count, because the hubs of a large apply would otherwise wait for each other. */
  #awaitsLogs(now: Millis): boolean {
    const { catalog, hasLogOf } = this.#o;
    const live = [...catalog.hubs()].filter(({ state }) => !isGone(state));
    const hasArrived = ({ hubId, record }: HubView): boolean =>
      this.#received.has(hubId) ||
      (record !== null && (hasLogOf(hubId) || record.clusters <= catalog.claims.ownedBy(hubId).length));
    this.#received = new Set(live.filter(hasArrived).map(({ hubId }) => hubId));
    return this.#received.size < live.length && now < this.#changedAt + LONGEST_PATIENCE_MS;
  }

  /** Until this time, a hub that seems to have failed may only be busy with the declaration. */
  get #busyUntil(): Millis {
    return this.#changedAt + this.#spreadMs - SPREAD_MS;
  }

  /** Taking over from a busy hub would register its clusters twice, and handing them back takes minutes. */
  #owners(now: Millis): HubView[] {
    if (now >= this.#busyUntil) return this.#informedHubs(now);
    return [...this.#o.catalog.hubs()].filter(
      ({ hubId, state }) => state === "alive" || (state !== "left" && this.#wereAlive.has(hubId)),
    );
  }

  #informedHubs(now: Millis): HubView[] {
    return [...this.#o.catalog.hubs()].filter(
      ({ hubId, state }) => state === "alive" && !this.#isLeftBehind(hubId, now),
    );
  }

  /** A region gets no declarations while its regional hub is down, although its other hubs go on. */
  #isLeftBehind(hubId: HubId, now: Millis): boolean {
    const hub = this.#o.catalog.hub(hubId);
    return now >= this.#changedAt + this.#spreadMs && (hub?.record?.declaredStamp ?? 0) < this.#stamp;
  }

  #isBehind(counts: (hub: HubView) => boolean): boolean {
    for (const hub of this.#o.catalog.hubs())
      if ((hub.record?.declaredStamp ?? 0) > this.#stamp && counts(hub)) return true;
    return false;
  }

  /** Returns until when missing clusters are expected. Only their coordinator knows whether they are being assigned. */
  #arrivesUntil(now: Millis): Millis {
    let missing = 0;
    for (const id of this.#open.keys()) if (!this.#o.catalog.cluster(id)) missing += 1;
    if (missing < this.#fewest.missing) this.#fewest = { missing, at: now };
    return missing > 0 ? this.#fewest.at + this.#spreadMs : now;
  }

  #awaitsClusters(now: Millis): boolean {
    for (const [id, since] of this.#open) {
      const service = this.#wanted.get(id)?.cluster.services[0]?.name;
      const offered = this.#o.catalog.cluster(id)?.record.services[0]?.name;
      if (service !== undefined && service !== offered && now < since + SPREAD_MS) return true;
    }
    return false;
  }
}

/** The hubs of an isolate share equal sets, and so can share their index. The key is the newest set. */
const indexes = new WeakMap<DeclaredSet, { sets: readonly DeclaredSet[]; wanted: ReadonlyMap<ClusterId, Wanted> }>();

function wantedIn(sets: readonly DeclaredSet[]): ReadonlyMap<ClusterId, Wanted> {
  const newest = sets.at(-1);
  const known = newest && indexes.get(newest);
  if (known?.sets.every((set, i) => set === sets[i])) return known.wanted;
  const wanted = new Map<ClusterId, Wanted>();
  for (const { clusters, stamp } of sets)
    for (const cluster of clusters) wanted.set(cluster.clusterId, { cluster, stamp });
  // A namespace that stays unchanged must not keep an outdated index alive.
  for (const set of sets) indexes.delete(set);
  if (newest) indexes.set(newest, { sets, wanted });
  return wanted;
}
