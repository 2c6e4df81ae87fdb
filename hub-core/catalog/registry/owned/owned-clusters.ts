/** Manages the clusters that this hub owns: checks, heartbeats, publication and removal. */

import type { Ejection } from "../../../base/checks/endpoints.ts";
import { type CheckOutcome, type Context, MAX_CHECKS_AT_ONCE, MAX_HUNG_CHECKS } from "../../../base/machine/outbox.ts";
import { type ClusterId, invariant, type Millis } from "../../../base/types.ts";
import { type ClusterRecord, isGone, recordKeys } from "../../../base/wire/catalog.ts";
import { type Decisions, MAX_OTHER_NAMESPACES } from "../../../base/wire/decisions.ts";
import { endOfLifetime } from "../../../base/wire/lifetime.ts";
import { decisionsOf, withDecisions } from "../conversion/records.ts";
import type { HeartbeatReport } from "../health/cluster-load.ts";
import { LoadPacer } from "../health/load-pacer.ts";
import { Overflow } from "../health/overflow.ts";
import { hasSameEnds, type Trip } from "../health/round-trip.ts";
import { asRestored } from "../health/stored-load.ts";
import { MAX_OPINIONS_ASKED } from "../limits.ts";
import { decisionsIn } from "../model/merge.ts";
import { type Applicant, adopterOf, mostOwned, type Slot, spareSlot } from "./capacity.ts";
import { Guests } from "./guests.ts";
import { spaceOf } from "./occupancy.ts";
import type { Opinion, OpinionExchange, OpinionRequest } from "./opinion-exchange.ts";
import { type Announcement, carries, OwnedCluster, type Surroundings } from "./owned-cluster.ts";
import type { Uses } from "./parts.ts";
import { Schedule } from "./schedule.ts";

interface Options extends Uses<"log" | "tombstones" | "random" | "occupancy"> {
  readonly opinions: OpinionExchange;
  /** Called when the number of clusters changes. */
  counted(now: Millis): void;
  /** See `Overflow`. */
  spilling(): readonly number[] | undefined;
}

/** After a start, the first checks are spread over this period. Adopted clusters are checked immediately. */
export const FIRST_CHECKS_MS = 2_000;

export class OwnedClusters {
  readonly #o: Options;
  readonly #clusters = new Map<ClusterId, OwnedCluster>();
  /** Our round-trip times to clusters that moved to other hubs, kept for their return. */
  readonly #measured = new Map<ClusterId, Trip>();
  readonly overflow: Overflow;
  readonly guests: Guests;
  readonly #schedule = new Schedule();
  readonly #pacer = new LoadPacer(() => this.size);
  #workedAt: Millis = Number.NEGATIVE_INFINITY;
  #checkToken = 0;
  #changes = 0;

  constructor(options: Options) {
    this.#o = options;
    this.overflow = new Overflow(options.catalog, options.spilling);
    this.guests = new Guests(options.config.hub);
  }

  get size(): number {
    return this.#clusters.size;
  }

  /** Increases whenever a cluster is added or removed. */
  get changes(): number {
    return this.#changes;
  }

  get capacity(): number {
    return this.#o.config.limits.maxClusters;
  }

  get hasRoom(): boolean {
    return this.size < this.capacity;
  }

  /** True if the hub can hold one more cluster that was accepted earlier, perhaps in a reserve. */
  get canHoldMore(): boolean {
    return this.size < mostOwned(this.capacity);
  }

  slotFor(applicant: Applicant): Slot | null {
    return this.hasRoom ? "free" : spareSlot(this.#o.occupancy.own, this.capacity, applicant);
  }

  /** Deregisters an expired instance if the applicant needs its slot. Call once `slotFor` has found one. */
  makeRoom(applicant: Applicant, ctx: Context): void {
    if (this.slotFor(applicant) !== "expired") return;
    const [own] = this.#o.occupancy.expired(applicant.namespace);
    const [record] = own ? [own] : this.#o.occupancy.expired();
    if (record) this.#deregister(record, ctx);
  }

  /** Deregisters other expired instances of the cluster's namespace, if that frees this many bytes. */
  makeSpace({ clusterId, namespace }: ClusterRecord, bytes: number, ctx: Context): boolean {
    const victims: ClusterRecord[] = [];
    let freed = 0;
    for (const record of this.#o.occupancy.expired(namespace)) {
      if (freed >= bytes) break;
      if (record.clusterId === clusterId) continue;
      victims.push(record);
      freed += spaceOf(record);
    }
    if (freed >= bytes) for (const record of victims) this.#deregister(record, ctx);
    return freed >= bytes;
  }

  has(id: ClusterId): boolean {
    return this.#clusters.has(id);
  }

  /** False while the hub's record has lost, and waits for the winner (REG-17). */
  isOwner(id: ClusterId): boolean {
    return this.has(id) && this.#o.catalog.claims.winner(id)?.origin === this.#o.config.hub.hubId;
  }

  /** True if this hub's one record of the id belongs to another namespace, which may still get the id (REG-16). */
  hasRivalOf({ clusterId, namespace }: Pick<ClusterRecord, "clusterId" | "namespace">): boolean {
    return (this.record(clusterId)?.namespace ?? namespace) !== namespace;
  }

  record(id: ClusterId): ClusterRecord | undefined {
    return this.#clusters.get(id)?.record;
  }

  cluster(id: ClusterId): Pick<OwnedCluster, "readiness" | "inFlight"> | undefined {
    return this.#clusters.get(id);
  }

  /** True if another hub has adopted the cluster blindly, and this one has reason to say that it works (REG-151). */
  knowsBetter(id: ClusterId, { now, health }: Context): boolean {
    const adopted = this.#o.catalog.claims.blindAdoption(id);
    return adopted !== undefined && this.#clusters.get(id)?.knowsBetter(adopted, now, health) === true;
  }

  /** Restores a stored cluster at startup, even above a lowered limit. */
  restore(stored: ClusterRecord, ctx: Context): void {
    const record = asRestored(stored);
    const cluster = this.#hold(record, ctx.now, FIRST_CHECKS_MS);
    cluster.restored(stored, ctx.now);
    if (cluster.record !== record) this.republish(record.clusterId, ctx);
  }

  /**
   * Registers or updates a cluster. One of many is first checked in the next tick. It is not urgent, because
   * thousands of them would displace failures and drains from the queues.
   */
  register(given: ClusterRecord, ctx: Context, isOneOfMany = false): void {
    const { now } = ctx;
    const record = this.#withAllDecisions(given);
    const known = this.#clusters.get(record.clusterId);
    if (known) {
      this.guests.delete(known.record);
      known.replace(record, now);
      this.guests.add(known.record);
    }
    invariant(known !== undefined || this.canHoldMore, "a hub takes no more clusters than it may");
    const cluster = known ?? this.#hold(this.#seenFromHere(record), now);
    const settled = cluster.settle(now, this.#surroundings(ctx));
    const announcement = settled?.priority === "urgent" ? settled : cluster.current(now);
    this.#publish({ ...announcement, priority: isOneOfMany ? "normal" : "urgent" }, ctx);
    if (!isOneOfMany) this.#work(ctx);
  }

  /** Takes a cluster that was assigned to this hub. The assignment can arrive before the report of its owner's failure. */
  adopt(offered: ClusterRecord, ctx: Context): void {
    const { catalog, config } = this.#o;
    const owner = catalog.hub(catalog.cluster(offered.clusterId)?.owner ?? "");
    if (offered.verified || owner?.state === "left") return this.take(offered, ctx);
    const failedAt = owner?.state === "failed" ? catalog.silentSince(owner.hubId) : ctx.now;
    this.take(offered, ctx, false, failedAt + config.registry.adoptAfterMs);
  }

  #isConfirmed({ clusterId }: ClusterRecord): boolean {
    const view = this.#o.catalog.cluster(clusterId);
    return view?.record.verified === true && !this.#o.catalog.directory.isGone(view.owner);
  }

  /** Takes over a cluster from another hub by publishing it with a higher incarnation. See `adoptedEarly` for `dueAt`. */
  take(offered: ClusterRecord, ctx: Context, isConfirmed = this.#isConfirmed(offered), dueAt: Millis = ctx.now): void {
    if (!this.has(offered.clusterId)) this.makeRoom(adopterOf(offered), ctx);
    this.drop(offered.clusterId, ctx.now);
    invariant(this.canHoldMore, "a cluster is taken only with room");
    const record = this.#withAllDecisions(offered);
    const incarnation = Math.max(record.incarnation, this.#o.catalog.claims.highestIncarnation(record.clusterId)) + 1;
    // An orphan's last known state stays unverified until its first check or heartbeat.
    const isEarly = ctx.now < dueAt;
    const askable = record.healthCheck !== null || record.ttlMs !== null;
    const verified = isConfirmed || !(askable || isEarly);
    const cluster = this.#hold(
      this.#seenFromHere({ ...this.#stamped(record, incarnation), incarnation, verified }),
      ctx.now,
    );
    if (isEarly) cluster.adoptedEarly(dueAt, ctx.now);
    this.#publish({ ...cluster.current(ctx.now), priority: "urgent" }, ctx);
    // A silent cluster has no deadline that would start the count of its downtime.
    if (!carries(record.state) || record.draining || record.maintenance) this.#settle(cluster, ctx);
    this.#work(ctx);
  }

  heartbeat(id: ClusterId, report: HeartbeatReport, ctx: Context): void {
    this.#change(id, ctx, (cluster) => cluster.heartbeat(report, ctx.now));
  }

  /** Checks a cluster early because it was reported unreachable. */
  suspect(id: ClusterId, ctx: Context): void {
    this.#touched(id)?.suspect(ctx.now);
    this.#o.metrics.count("registry_doubts_total", 1);
    this.#work(ctx);
  }

  decide(id: ClusterId, decisions: Decisions, ctx: Context): void {
    this.#change(id, ctx, (cluster) => cluster.decide(decisions));
  }

  setEjected(all: readonly Ejection[], ctx: Context): void {
    for (const cluster of this.#clusters.values()) if (cluster.setEjected(all)) this.#settle(cluster, ctx);
  }

  /** Publishes and stores the cluster's current record. Unlike a registration, `noted` leaves its checks alone. */
  republish(id: ClusterId, ctx: Context, noted?: Partial<Pick<ClusterRecord, "declaredIn" | "expiringToken">>): void {
    const cluster = this.#clusters.get(id);
    if (!cluster) return;
    cluster.record = { ...cluster.record, ...noted };
    this.#publish(cluster.current(ctx.now), ctx);
  }

  /** Publishes the cluster with all decisions, and with an incarnation above all others (REG-17, REG-151). */
  reclaim(id: ClusterId, ctx: Context): void {
    const { claims } = this.#o.catalog;
    const adopted = claims.blindAdoption(id);
    const rivals = claims.of(id).filter(({ origin }) => origin !== this.#o.config.hub.hubId);
    const lowest = Math.max(...rivals.map(({ body }) => body.incarnation)) + 1;
    this.#change(id, ctx, (cluster) => {
      cluster.record = this.#withAllDecisions(cluster.record);
      cluster.record = this.#stamped(cluster.record, lowest);
      cluster.decide(decisionsOf(cluster.record));
      cluster.reclaim(Math.max(lowest, cluster.record.incarnation), adopted, ctx.now, ctx.health);
    });
  }

  /** Without a stamp, a record whose next incarnation passes that of a removal would count as a new registration. */
  #stamped(record: ClusterRecord, next: number): ClusterRecord {
    if (record.registeredAt > 0 || next <= endOfLifetime(record.incarnation)) return record;
    const claim = this.#o.catalog.claims.entry(record.clusterId).get(record.namespace)?.claim;
    const registeredAt = (claim?.kind === "owned" && claim.registration) || 1;
    const { instanceDrain: own, ...decisions } = decisionsOf(record);
    const instanceDrain = { ...own, registration: own.registration || registeredAt };
    return withDecisions({ ...record, registeredAt }, { ...decisions, instanceDrain });
  }

  checked(id: ClusterId, token: number, outcome: CheckOutcome, ctx: Context): void {
    if (this.#o.opinions.checked(token, outcome, ctx)) return this.#work(ctx);
    const cluster = this.#touched(id);
    if (!cluster?.checked(token, outcome, ctx.now, ctx.health)) return;
    this.#o.metrics.count("registry_checks_total", 1, { outcome: outcome.kind });
    this.#settle(cluster, ctx);
    this.#work(ctx);
  }

  receive(message: OpinionRequest | Opinion, ctx: Context): void {
    if (message.kind === "opinion-request") this.#o.opinions.requested(message, ctx.now);
    else {
      const cluster = this.#touched(message.clusterId);
      if (
        cluster?.checkers.some((each) => each.secondOpinion?.answered(message.request, message.from, message, ctx.now))
      )
        this.#settle(cluster, ctx);
    }
    this.#work(ctx);
  }

  /** Call after a hub has failed or returned, which can stop or start the count of a cluster's downtime. */
  hubsChanged(ctx: Context): void {
    for (const cluster of this.#clusters.values()) if (!carries(cluster.record.state)) this.#settle(cluster, ctx);
  }

  nextDeadline(): Millis {
    const { wakeAt, checkAt } = this.#schedule.earliest;
    const { free, growsAt } = this.#slots();
    return Math.min(this.#o.opinions.nextDeadline(), wakeAt, free > 0 ? checkAt : Math.max(checkAt, growsAt));
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.nextDeadline() > now) return;
    this.#o.opinions.tick(now);
    for (const cluster of this.#schedule.due("wakeAt", now)) this.#settle(cluster, ctx);
    this.#work(ctx);
  }

  #deregister(record: ClusterRecord, ctx: Context): void {
    const id = record.clusterId;
    this.drop(id, ctx.now);
    this.#o.tombstones.expire(record, ctx);
    this.#o.metrics.count("registry_clusters_deregistered_total");
    ctx.log("info", "cluster_deregistered", { cluster_id: id });
    ctx.notify({ kind: "removed", action: "cluster.deregister", target: id });
  }

  #surroundings({ now, health }: Context): Surroundings {
    return {
      health,
      pacer: this.#pacer,
      hasOverflow: (service) => this.overflow.of(service, now),
      mayDeregister: (record) => !this.#mayBeHidden(record),
    };
  }

  /** True if a cluster that is silent here may well be running, behind a partition or in a private network. */
  #mayBeHidden({ clusterId, homeHub, region }: ClusterRecord): boolean {
    const { catalog, config } = this.#o;
    const { directory } = catalog;
    if (directory.isRemoved(region)) return false;
    const isReachable = (): boolean => [...catalog.hubs()].some((hub) => hub.region === region && !isGone(hub.state));
    if (region !== config.hub.region && (homeHub !== config.hub.hubId || !isReachable())) return true;
    const claimants = catalog.claims
      .of(clusterId)
      .flatMap(({ origin, body }) => (body.kind === "cluster" ? origin : []));
    return [homeHub, ...claimants].some((hub) => directory.stateOf(hub) === "failed");
  }

  #hold(record: ClusterRecord, now: Millis, checkWithinMs = 0): OwnedCluster {
    const { config, random } = this.#o;
    const cluster = new OwnedCluster(record, config, random, now, checkWithinMs);
    this.#clusters.set(record.clusterId, cluster);
    this.guests.add(record);
    this.#schedule.touch(cluster);
    this.#counted(now);
    return cluster;
  }

  /** Replaces the previous owner's round-trip time, which does not apply here, with our own if we have one. */
  #seenFromHere(record: ClusterRecord): ClusterRecord {
    const measured = this.#measured.get(record.clusterId);
    return { ...record, checkRttMs: measured && hasSameEnds(measured, record) ? measured.checkRttMs : null };
  }

  /** Stops checking the cluster. The caller replaces its record. */
  drop(id: ClusterId, now: Millis): void {
    const cluster = this.#clusters.get(id);
    if (!cluster) return;
    const { checkRttMs, healthCheck, coordinates } = cluster.record;
    this.#measured.delete(id);
    if (checkRttMs !== null) this.#measured.set(id, { checkRttMs, healthCheck, coordinates });
    for (const oldest of this.#measured.keys()) {
      if (this.#measured.size <= this.capacity) break;
      this.#measured.delete(oldest);
    }
    this.#clusters.delete(id);
    this.guests.delete(cluster.record);
    this.#schedule.delete(cluster);
    this.#counted(now);
  }

  /** Returns a cluster that has just changed, or is about to. */
  #touched(id: ClusterId): OwnedCluster | undefined {
    const cluster = this.#clusters.get(id);
    if (cluster) this.#schedule.touch(cluster);
    return cluster;
  }

  #counted(now: Millis): void {
    this.#changes += 1;
    this.#o.counted(now);
  }

  #withAllDecisions(record: ClusterRecord): ClusterRecord {
    const entry = this.#o.catalog.claims.entry(record.clusterId, record);
    this.#o.metrics.dropped("other_namespaces", entry.size - 1 - MAX_OTHER_NAMESPACES);
    const heldSince = Math.min(entry.get(record.namespace)?.heldSince ?? 0, record.registeredAt);
    const usedSince = this.#o.catalog.claims.usedSince(record.clusterId, record.usedSince);
    return withDecisions({ ...record, heldSince, usedSince }, decisionsIn(entry, record.namespace));
  }

  #change(id: ClusterId, ctx: Context, change: (cluster: OwnedCluster) => void): void {
    const cluster = this.#clusters.get(id);
    invariant(cluster !== undefined, "only an owned cluster is changed");
    change(cluster);
    this.#settle(cluster, ctx);
  }

  #settle(cluster: OwnedCluster, ctx: Context): void {
    const before = cluster.record.state;
    const announcement = cluster.settle(ctx.now, this.#surroundings(ctx));
    this.#schedule.touch(cluster);
    if (cluster.isAbandoned(ctx.now)) return this.#deregister(cluster.record, ctx);
    if (cluster.wantsAgent) ctx.notify({ kind: "agent-wanted", clusterId: cluster.record.clusterId });
    if (!announcement) return;
    this.#publish(announcement, ctx);
    if (announcement.record.state === before) return;
    const { clusterId, state, reason } = announcement.record;
    ctx.log("info", "cluster_state_changed", { cluster_id: clusterId, from: before, to: state, reason });
    this.#o.metrics.count("registry_cluster_transitions_total", 1, { to: state });
  }

  #publish({ record, priority, durable }: Announcement, ctx: Context): void {
    const key = recordKeys.cluster(record.clusterId);
    this.#touched(record.clusterId);
    this.#o.log.publish({ key, body: record, priority, expiresAt: null, durable }, ctx);
  }

  /** Starts due checks in the free slots, most overdue first. */
  #work(ctx: Context): void {
    this.#askForOpinions(ctx);
    this.#workedAt = ctx.now;
    this.#o.opinions.start(this.#slots().free, ctx);
    const slots = this.#slots().free;
    if (slots === 0) return;
    const due = [];
    for (const { record, checkers } of this.#schedule.due("checkAt", ctx.now, slots))
      for (const checker of checkers) if (checker.dueAt <= ctx.now) due.push({ clusterId: record.clusterId, checker });
    due.sort((a, b) => a.checker.dueAt - b.checker.dueAt || (a.clusterId < b.clusterId ? -1 : 1));
    for (const { clusterId, checker } of due.slice(0, slots)) {
      this.#checkToken += 1;
      checker.started(this.#checkToken, ctx.now, ctx.health);
      this.#touched(clusterId);
      ctx.check({ clusterId, token: this.#checkToken, ...checker.request });
    }
  }

  /** Asks first about clusters whose state waits for the answer, and then about those that have waited longest. */
  #askForOpinions(ctx: Context): void {
    let asking = 0;
    const due = [];
    for (const cluster of this.#schedule.busy) {
      for (const checker of cluster.checkers) {
        const opinion = checker.secondOpinion;
        if (opinion?.isAsking) asking += 1;
        if (opinion && opinion.wantedSince !== null)
          due.push({ cluster, checker, opinion, since: opinion.wantedSince });
      }
    }
    due.sort((a, b) => Number(b.opinion.isHolding) - Number(a.opinion.isHolding) || a.since - b.since);
    for (const { cluster, checker, opinion } of due) {
      if (asking >= (opinion.isHolding ? MAX_OPINIONS_ASKED : MAX_OPINIONS_ASKED / 2)) return;
      // The turn of its other checker may have deregistered it.
      if (!this.has(cluster.record.clusterId)) continue;
      opinion.asked(this.#o.opinions.ask(cluster.record, checker.request, opinion.silentHub, ctx));
      this.#schedule.touch(cluster);
      if (opinion.isAsking) asking += 1;
      else this.#settle(cluster, ctx);
    }
  }

  /**
   * A hung check frees its slot and adds another. The number of checks thus doubles while clusters hang, and all of them
   * are found about as fast as one (REG-34). `growsAt` is when the next running check will count as hung.
   */
  #slots(): { readonly free: number; readonly growsAt: Millis } {
    let running = this.#o.opinions.running;
    let hung = 0;
    let growsAt = Number.POSITIVE_INFINITY;
    for (const { checkers } of this.#schedule.busy) {
      for (const { running: check } of checkers) {
        if (!check) continue;
        running += 1;
        if (check.hangsAt <= this.#workedAt) hung += 1;
        else growsAt = Math.min(growsAt, check.hangsAt);
      }
    }
    return { free: Math.max(0, Math.min(MAX_CHECKS_AT_ONCE + 2 * hung, MAX_HUNG_CHECKS) - running), growsAt };
  }
}
