/**
 * The registry state machine. It combines the replicated store, the catalog and this hub's own clusters. See README.md.
 */

import type { Ejection } from "../../base/checks/endpoints.ts";
import { isNode } from "../../base/config/hub-config.ts";
import { type CatalogView, isLean } from "../../base/machine/catalog-view.ts";
import type { CheckOutcome, Context, Notice } from "../../base/machine/outbox.ts";
import { adviceOn } from "../../base/machine/tombstones.ts";
import { answered, type Refusal, type Reply, refused } from "../../base/problem.ts";
import {
  belongsTo,
  type ClusterId,
  DEFAULT_NAMESPACE,
  type GroupId,
  type HubId,
  type Millis,
  type RegionId,
  unreachable,
} from "../../base/types.ts";
import {
  type HubRecord,
  isClusterKey,
  isGone,
  isStateKey,
  type Leadership,
  type MemberState,
  type RecordBody,
  type RumorStore,
  recordKeys,
  type SummaryRecord,
} from "../../base/wire/catalog.ts";
import type { FeatureRecord, Priority, RecordKind } from "../../base/wire/record-kind.ts";
import { Adoption } from "./handover/adoption.ts";
import { acceptAssignment } from "./handover/assignment-receiver.ts";
import { HandBack } from "./handover/hand-back.ts";
import { HubStatePublisher } from "./handover/hub-state-publisher.ts";
import { OrphanRegionProber } from "./handover/orphan-region-prober.ts";
import { asRestored } from "./health/stored-load.ts";
import { MAX_IDEMPOTENCY_KEYS, MAX_ORIGINS } from "./limits.ts";
import { Catalog, type Contest } from "./merged/catalog.ts";
import { EarlyWithdrawals } from "./merged/early-withdrawals.ts";
import { claimsAbroad, type Defeat, type LentClaims, withSameServices } from "./merged/lent-claims.ts";
import { RegionOutlines } from "./merged/outlines.ts";
import { isChangingOwner } from "./merged/owner-change.ts";
import { formAt, isSource, storeFor } from "./merged/store-view.ts";
import { Upkeep } from "./merged/upkeep.ts";
import { type Assign, type Assigned, Assignments } from "./owned/assignments.ts";
import { sharedLimits } from "./owned/capacity.ts";
import { ClusterTombstones } from "./owned/cluster-tombstones.ts";
import { Compaction } from "./owned/compaction.ts";
import { DecisionPublisher } from "./owned/decision-publisher.ts";
import { DeclaredClusters } from "./owned/declared-clusters.ts";
import { expiringTokenOf, type UsedToken } from "./owned/expiring-token.ts";
import { LogRecovery } from "./owned/log-recovery.ts";
import { Occupancy } from "./owned/occupancy.ts";
import { type Opinion, OpinionExchange, type OpinionRequest } from "./owned/opinion-exchange.ts";
import type { Readiness } from "./owned/owned-cluster.ts";
import { OwnedClusters } from "./owned/owned-clusters.ts";
import type { RegistryOptions, Uses } from "./owned/parts.ts";
import type { ClusterRegistration } from "./owned/registration.ts";
import { RememberedRegions } from "./owned/remembered-regions.ts";
import { SelfRecords } from "./owned/self-records.ts";
import { SpareRecords } from "./owned/spare-records.ts";
import { Succession } from "./owned/succession.ts";
import { Absences } from "./records/absences.ts";
import { AuditRecords } from "./records/audit-records.ts";
import { Confirmations } from "./records/confirmations.ts";
import { type LatencyShortage, OwnLog } from "./records/own-log.ts";
import { RecordStore } from "./records/record-store.ts";
import { StoredDeletions } from "./records/stored-deletions.ts";
import { readStoredLog } from "./records/stored-records.ts";
import { clusterAnswer, registryStatus } from "./requests/answers.ts";
import { ClusterWrites, keptFor } from "./requests/cluster-writes.ts";
import { incomplete, type LogEnds, lacksLogs, lacksMoving, logsAnswer } from "./requests/completeness.ts";
import { IdempotentWrites } from "./requests/idempotency.ts";
import { idTaken } from "./requests/identity.ts";
import { getService, listClusters, listServices } from "./requests/listing.ts";
import { answerFromReceipt } from "./requests/receipts.ts";
import type { RegistryRequest, WriteOptions } from "./requests/registry-requests.ts";

export class Registry {
  readonly #o: Uses<"store" | "log" | "hasLogOf" | "owned" | "assignments" | "draining" | "occupancy" | "confirmer"> &
    RegistryOptions;
  readonly #catalog: Catalog;
  readonly #store: RecordStore;
  readonly outlines: RegionOutlines;
  readonly #log: OwnLog;
  readonly #owned: OwnedClusters;
  /** The records that this hub publishes about itself. */
  readonly selfRecords: SelfRecords;
  readonly regions: RememberedRegions;
  readonly audits: AuditRecords;
  readonly absences: Absences;
  readonly confirmations: Confirmations;
  readonly pastDeletions: StoredDeletions;
  readonly declared: DeclaredClusters;
  readonly idempotentWrites: IdempotentWrites;
  readonly #tombstones: ClusterTombstones;
  readonly #decisions: DecisionPublisher;
  readonly #compaction: Compaction;
  readonly #opinions: OpinionExchange;
  readonly #adoption: Adoption;
  readonly #handBack: HandBack;
  readonly #hubStatePublisher: HubStatePublisher;
  readonly #orphanProber: OrphanRegionProber;
  readonly #upkeep: Upkeep;
  readonly #earlyWithdrawals: EarlyWithdrawals;
  readonly #writes: ClusterWrites;
  readonly #recovery: LogRecovery;
  readonly #spares: SpareRecords;
  #seenDirectory = -1;

  constructor(options: RegistryOptions) {
    const { self, config, metrics } = options;
    const catalog = new Catalog(
      self,
      options.incarnation,
      () => config.registry.healthCheckTimeoutMs,
      options.instance,
    );
    const store = new RecordStore({
      ...options,
      self: self.hubId,
      skipsDetailsOf: (origin) => this.outlines.skipsDetailsOf(origin),
      listener: {
        changed: (...change) => this.#changed(...change),
        echoed: (rumor, now) => this.#recovery.echoed(rumor, now),
        numbered: (upTo) => this.#recovery.numbered(upTo),
        remembered: () => this.#recovery.remembered(),
      },
    });
    const outlines = new RegionOutlines(self, config.seeds, store, catalog);
    const log = new OwnLog({ ...options, self: self.hubId, store, evicted: (now) => this.#compaction.hasten(now) });
    [this.#catalog, this.#store, this.outlines, this.#log] = [catalog, store, outlines, log];
    this.#earlyWithdrawals = new EarlyWithdrawals(self.hubId, catalog, (...place) => this.#spares.changed(...place));
    const shared = {
      ...options,
      earlyWithdrawals: this.#earlyWithdrawals,
      catalog,
      store,
      outlines,
      log,
      occupancy: new Occupancy({ ...options, catalog, store, log }),
      succession: new Succession({ ...options, catalog }),
      assignments: new Assignments(self, catalog.directory, metrics, options.relay),
      draining: () => this.draining,
      hasLogOf: (hub: HubId) => this.hasLogOf(hub),
    };
    this.regions = new RememberedRegions(shared);
    this.audits = new AuditRecords(store, log);
    this.pastDeletions = new StoredDeletions(
      { self: self.hubId, isNode: isNode(config), metrics },
      options.storedRecords,
    );
    const run = { self: self.hubId, hasRunBefore: options.seqCeiling > 0 };
    this.absences = new Absences(
      { ...run, goneSince: (hub) => catalog.directory.goneSince(hub) },
      options.storedRecords,
    );
    this.confirmations = new Confirmations({
      ...run,
      absences: this.absences,
      census: () => this.census(),
      holders: () => [this.#tombstones, options.states.tombstones],
      leanness: (hub) => (!isLean(catalog.hub(hub)) ? "full" : outlines.isAbroad(hub) ? "lean-abroad" : "lean-here"),
      hasLogToReport: (hub) => this.hasLogOf(hub, recordKeys.stateGraves),
      publish: (report, ctx) => this.publish(recordKeys.stateGraves, report, "bulk", null, ctx),
    });
    this.#tombstones = new ClusterTombstones({
      ...shared,
      confirmer: this.confirmations,
      past: this.pastDeletions,
      drop: (id, now) => this.#owned.drop(id, now),
      offerOf: (record) => this.declared.offerOf(record),
    });
    this.#opinions = new OpinionExchange(shared);
    this.#owned = new OwnedClusters({
      ...shared,
      tombstones: this.#tombstones,
      opinions: this.#opinions,
      counted: (now) => this.selfRecords.counted(now),
      spilling: () => this.#summarized()?.spilling,
    });
    const parts = { ...shared, confirmer: this.confirmations, tombstones: this.#tombstones, owned: this.#owned };
    this.#o = parts;
    this.selfRecords = new SelfRecords(parts);
    this.#compaction = new Compaction(parts);
    this.#adoption = new Adoption(parts);
    this.#handBack = new HandBack(parts);
    this.#hubStatePublisher = new HubStatePublisher(parts);
    this.#orphanProber = new OrphanRegionProber(parts);
    this.#upkeep = new Upkeep(parts);
    this.#recovery = new LogRecovery({ ...parts, compaction: this.#compaction });
    this.#decisions = new DecisionPublisher(parts);
    this.declared = new DeclaredClusters(parts);
    const all = { ...parts, decisions: this.#decisions, declared: this.declared };
    this.#spares = new SpareRecords(all);
    this.#writes = new ClusterWrites(all);
    this.idempotentWrites = new IdempotentWrites(
      options.storedOutcomes,
      (hub) => catalog.directory.isGone(hub),
      metrics,
      (write, now) => answerFromReceipt(write, this.#o, now),
    );
  }

  get catalog(): CatalogView & {
    readonly clusterCount: number;
    readonly offerCount: number;
    readonly claims: Pick<Catalog["claims"], "entry">;
    readonly contested: ReadonlyMap<ClusterId, Contest>;
    readonly changes: Readonly<Catalog["changes"]>;
  } {
    return this.#catalog;
  }

  /** What is known about hubs, including those that the catalog does not list. */
  get hubReports(): Pick<
    Catalog["directory"],
    "census" | "goneSince" | "reportersOf" | "stateOf" | "version" | "view"
  > {
    return this.#catalog.directory;
  }

  /** Returns the view of the store for gossip in `group`. */
  storeFor(group: GroupId | null): RumorStore {
    return storeFor(group, this.#o.self, this.#store, this.#catalog, this.#o.config.hasLeanHubs);
  }

  isSource(peer: HubId, origin: HubId, group: GroupId): boolean {
    return isSource(peer, origin, group, this.#o.self, this.#catalog);
  }

  /** True if we have the log of `hub` at least up to its latest record under `key`. */
  hasLogOf(hub: HubId, key: string = recordKeys.hub): boolean {
    const record = this.#store.newest(hub, key);
    return record !== undefined && this.#store.completeTo(hub) >= record.seq;
  }

  get draining(): boolean {
    return this.selfRecords.draining;
  }

  get clustersOwned(): number {
    return this.#owned.size;
  }

  owns(id: ClusterId): boolean {
    return this.#owned.isOwner(id);
  }

  /** Returns what a lean hub of this region lacks about the clusters, and with `withServices` about their services. */
  lend(ids: readonly ClusterId[], withServices = false): LentClaims {
    const all = withServices ? ids.flatMap((id) => [...withSameServices(this.#catalog, id)]) : ids;
    return claimsAbroad(this.#catalog, all, (hub) => this.outlines.isAbroad(hub), this.#o.metrics);
  }

  /** Returns the records of this region's lean hubs that conflict with a record which those hubs cannot see. */
  unseenDefeats(): Defeat[] {
    const catalog = this.#catalog;
    const isAbroad = (hub: HubId): boolean => this.outlines.isAbroad(hub);
    return [...catalog.contested].flatMap(([id, { hubs, standing }]) =>
      hubs
        .filter((hub) => !isAbroad(hub) && isLean(catalog.hub(hub)) && !catalog.directory.isGone(hub))
        .filter(() => catalog.claims.of(id).some(({ origin }) => isAbroad(origin)))
        .map((hub) => ({ hub, id, key: `${hub} ${catalog.hub(hub)?.incarnation} ${id} ${standing}` })),
    );
  }

  /** Runs `act` with a catalog that has these claims too. The hub first yields or reclaims the clusters that it has lost. */
  borrow(claims: LentClaims, ctx: Context, act?: () => void): void {
    const lacking = claims.filter(({ origin, key }) => isClusterKey(key) && !this.#store.newest(origin, key));
    for (const { origin, key, body } of lacking) this.#catalog.changed(origin, key, body, ctx.now);
    this.#decisions.settle(ctx);
    act?.();
    for (const { origin, key } of lacking) this.#catalog.changed(origin, key, null, ctx.now);
    this.#settle(ctx);
  }

  /** Undefined unless this hub owns the cluster. */
  readiness(id: ClusterId, now: Millis): Readiness | undefined {
    return this.#owned.cluster(id)?.readiness(now);
  }

  /** The last reported number, which the record may not have yet. Undefined unless this hub owns the cluster. */
  inFlight(id: ClusterId): number | undefined {
    return this.#owned.cluster(id)?.inFlight;
  }

  /** Replaces the ejections in the records of this hub's clusters. */
  setEjected(all: readonly Ejection[], ctx: Context): void {
    this.#owned.setEjected(all, ctx);
  }

  /** Call after an accepted request of the cluster's agent. */
  tokenUsed(id: ClusterId, used: UsedToken, ctx: Context): void {
    const record = this.#owned.record(id);
    const expiringToken = record ? expiringTokenOf(record, used, ctx.now) : null;
    if (expiringToken?.expiresAt !== record?.expiringToken?.expiresAt)
      this.#owned.republish(id, ctx, { expiringToken });
  }

  /** The used fraction of the quota to which this kind counts. */
  fullness(kind: RecordKind): number {
    return this.#store.quotaOf(kind).fullness;
  }

  get logsVersion(): number {
    return this.#store.version;
  }
  logsChangedSince(version: number): readonly HubId[] | null {
    return this.#store.changedSince(version);
  }

  start(ctx: Context): void {
    const { now } = ctx;
    const { self, incarnation } = this.#o;
    this.#catalog.directory.setMember(self, incarnation, "alive", now);
    this.#log.begin(now);
    const [stored, unreadable] = readStoredLog(this.#o.storedRecords, self.hubId, this.#store.kinds);
    this.#o.storedRecords.clear();
    const restored = stored.map((rumor) =>
      rumor.body.kind === "cluster" ? { ...rumor, body: asRestored(rumor.body) } : rumor,
    );
    this.#log.restore(restored, unreadable, ctx);
    this.selfRecords.start(ctx);
    for (const { body } of stored) if (body.kind === "cluster") this.#owned.restore(body, ctx);
    this.#tombstones.start(ctx);
    this.#compaction.start(now);
    const { diskSince = 0 } = this.#o.config;
    const hasBooted = stored.some(({ body }) => body.kind === "hub" && body.startedAt < diskSince);
    if (isNode(this.#o.config)) this.#compaction.repeat(hasBooted, now);
    // Peers have the new log by now, so their requests would not start the interrupted recovery again.
    if (this.#compaction.isHeld) this.#recovery.remembered();
    this.#hubStatePublisher.start(now);
    this.#settle(ctx);
  }

  /** True if `synced` may bring records back. */
  get hasUndecidedSpares(): boolean {
    return this.#spares.isUndecided;
  }

  /** Call once the hub has all records that its peers can give it. */
  synced(ctx: Context): void {
    if (this.#spares.synced(ctx)) this.#settle(ctx);
    this.declared.synced(ctx.now);
  }

  /** Handles a membership change in one of this hub's groups. */
  memberChanged(notice: Extract<Notice, { kind: "member-changed" }>, ctx: Context): void {
    const { self } = this.#o;
    if (notice.hub.hubId === self.hubId) return;
    if (!isGone(notice.to)) this.absences.met(notice.hub.hubId, ctx);
    const { directory } = this.#catalog;
    if (belongsTo(notice.group, self) && belongsTo(notice.group, notice.hub)) {
      directory.setMember(notice.hub, notice.incarnation, notice.to, ctx.now);
    } else directory.setGuest(notice.hub, notice.incarnation, notice.to, ctx.now);
    this.#settle(ctx);
  }

  awaitsOwnRecords(now: Millis): boolean {
    return this.#recovery.awaitsRecords(now);
  }

  /** A hub with a new disk has the other hubs' clusters before its own and the declared ones. */
  mayLackClusters(now: Millis): boolean {
    if (this.outlines.lacksDetails) return true;
    return this.#recovery.isPending || now < this.#recovery.expectedUntil || this.declared.isOutdated;
  }

  /** Returns why this hub may not serve a backup that needs the logs up to `ends`, or null. */
  backupRefusal(ends: LogEnds, now: Millis): Reply | null {
    const { hubId } = this.#o.self;
    if (this.lacksRecords) return incomplete(hubId, "had no room for some records");
    return this.mayLackClusters(now) ? incomplete(hubId, "is still receiving clusters") : lacksLogs(ends, this.#o);
  }

  /** Call when a peer addresses the replica that this hub was before it lost its storage. */
  mistakenForFormerReplica(now: Millis): void {
    this.selfRecords.correct(now);
    this.#recovery.mistaken(now);
  }

  setRemovedRegions(removed: ReadonlySet<RegionId>, now: Millis): void {
    this.#catalog.directory.setRemovedRegions(removed, now);
  }

  setLeads(leads: readonly Leadership[], ctx: Context): void {
    this.selfRecords.setLeads(leads, ctx);
    this.#settle(ctx);
  }

  /** Called when this hub leaves the group that it joined as an acting coordinator. */
  guestsGone(ctx: Context): void {
    this.#catalog.directory.forgetGuests(ctx.now);
    this.#settle(ctx);
  }

  setDraining(draining: boolean | "leaving" | "stopping", ctx: Context): void {
    this.selfRecords.setDraining(draining, ctx);
    this.#settle(ctx);
  }

  wasRemoved(hubId: HubId): boolean {
    return this.#catalog.directory.wasRemoved(hubId);
  }

  /** True while this draining hub is still handing clusters to other hubs. */
  get evacuates(): boolean {
    return this.#adoption.evacuates;
  }

  /** Call after gossip has added records to the store. */
  rumorsApplied(ctx: Context): void {
    this.#settle(ctx);
  }

  checked(clusterId: ClusterId, token: number, outcome: CheckOutcome, ctx: Context): void {
    this.#owned.checked(clusterId, token, outcome, ctx);
    this.#settle(ctx);
  }

  /** Reports the result of probing a hub outside our groups. */
  probed(hubId: HubId, wasAnswered: boolean, ctx: Context): void {
    this.#orphanProber.probed(hubId, wasAnswered, ctx);
    this.#settle(ctx);
  }

  receive(_from: HubId, message: Assign | Assigned | OpinionRequest | Opinion, ctx: Context): void {
    if (message.to !== this.#o.self.hubId) {
      const next = { ...message, hops: message.hops + 1 };
      if (next.kind === "assign" || next.kind === "assigned") this.#o.assignments.forward(next, ctx);
      else this.#opinions.forward(next, ctx);
      return;
    }
    switch (message.kind) {
      case "assign":
        acceptAssignment(message, this.#o, ctx);
        break;
      case "assigned": {
        const taken = this.#o.assignments.answered(message, ctx.now);
        this.#o.metrics.count("registry_clusters_assigned_total", taken.length);
        break;
      }
      case "opinion-request":
      case "opinion":
        this.#owned.receive(message, ctx);
        break;
      default:
        return unreachable(message);
    }
    this.#settle(ctx);
  }

  #markMoving(request: RegistryRequest, reply: Reply, now: Millis): Reply {
    if (reply.ok || reply.problem.code !== "cluster_unknown" || !("clusterId" in request)) return reply;
    const { detail, extra } = reply.problem;
    if (isChangingOwner(request.clusterId, this.#o, now))
      return refused(404, "cluster_unknown", detail, { changing_owner: true });
    // The edge may have given the registration to another region when its target did not answer (REG-174).
    const to = this.#writes.sentTo(request.clusterId, now);
    return to === undefined ? reply : refused(404, "cluster_unknown", detail, { ...extra, redirected_to: to });
  }

  request(request: RegistryRequest, ctx: Context): Reply {
    const { now } = ctx;
    const catalog = this.#catalog;
    switch (request.kind) {
      case "registry-status":
        return answered(registryStatus(catalog, catalog.directory, request.within));
      case "registry-logs":
        return answered(logsAnswer(this.#o));
      case "cluster-list": {
        const page = listClusters(catalog, this.#o.self, request, now);
        if (!page.ok || !request.completeTo) return page;
        return lacksMoving(request.cursor ?? "", page.value.next_cursor, this.#o, now) ?? page;
      }
      case "cluster-get": {
        const view = catalog.cluster(request.clusterId);
        if (view) {
          const cluster = clusterAnswer(view, now, formAt(this.#o.self, catalog.hub(view.owner)));
          if (!request.handover) return answered(cluster);
          return answered({ ...cluster, ...this.#writes.standbys.answer(request.handover, view.record, now) });
        }
        const kept = this.keptFor(request.clusterId, now) === undefined ? undefined : { decisions_kept: true };
        const unknown = refused(404, "cluster_unknown", `No cluster "${request.clusterId}" is registered.`, kept);
        return this.#writes.whereSent(request.clusterId, now) ?? this.#markMoving(request, unknown, now);
      }
      case "hub-remove": {
        const reply = this.once(request, () => this.#hubStatePublisher.remove(request.hubId, ctx), ctx);
        this.#settle(ctx);
        if (reply.ok) this.#o.states.takeOver(request.hubId, ctx);
        return reply;
      }
      case "service-list":
        return listServices(catalog, request);
      case "service-get":
        return getService(catalog, request.name, request.within);
      default: {
        const reply =
          (request.kind === "cluster-register" && this.#recall(request.cluster, ctx)) ||
          this.once(request, () => this.#markMoving(request, this.#writes.answer(request, ctx), now), ctx);
        this.#settle(ctx);
        return reply;
      }
    }
  }

  /** An agent may return before the hub is synced. Its registration must continue the spare, unless that is not its own. */
  #recall({ clusterId, namespace = DEFAULT_NAMESPACE }: ClusterRegistration, ctx: Context): Reply | null {
    const before = this.#catalog.cluster(clusterId)?.record.namespace;
    if (!this.declared.refusal(clusterId)) this.#spares.decide(recordKeys.cluster(clusterId), ctx);
    const after = this.#catalog.cluster(clusterId)?.record.namespace;
    // The caller's access was checked before the spare appeared.
    return after === before || after === namespace ? null : idTaken(clusterId);
  }

  /** Returns the state of every hub that is known to have existed. */
  census(): ReadonlyMap<HubId, MemberState> {
    return this.#catalog.directory.census(this.#o.configured);
  }

  /** True if the cluster is registered, or its tombstone is still kept. */
  remembers(clusterId: string): boolean {
    return this.#catalog.claims.highestIncarnation(clusterId) > 0;
  }

  /** Returns the namespace of a cluster that has left, while its drain or window is kept. */
  keptFor(id: ClusterId, now: Millis): string | undefined {
    return keptFor(this.#catalog, id, now);
  }

  /** Returns the namespace in which a removal of an absent cluster would take effect at this hub. */
  removedFrom(id: ClusterId, now: Millis): string | undefined {
    const last = this.#catalog.claims.winner(id)?.body;
    return this.keptFor(id, now) ?? (last?.kind === "tombstone" ? last.removal?.namespace : undefined);
  }

  /** Returns when a hub was last reported to have left, or 0. */
  leftAt(hubId: HubId): Millis {
    return this.#catalog.directory.leftAt(hubId);
  }

  /** Returns advice for the operator if tombstones fill half of their space and a failed hub holds them up. */
  get backlog(): string | null {
    if (!this.#tombstones.isCrowded && !this.#o.states.tombstones.isCrowded) return null;
    const awaited = this.confirmations.awaited();
    return awaited.failed.length > 0 ? adviceOn(awaited) : null;
  }

  /** True while records are missing because a store is full. A local hub gets other regions' records only from its parent. */
  get lacksRecords(): boolean {
    const { self, occupancy } = this.#o;
    const parent = self.tier === "local" ? this.#catalog.hub(self.parent ?? "") : undefined;
    return this.#store.lacksRecords || (parent?.state === "alive" && occupancy.of(parent)?.lacksRecords === true);
  }

  /** Runs `act` at most once per idempotency key. */
  once(write: WriteOptions, act: () => Reply, ctx: Context): Reply {
    return this.idempotentWrites.once(write, act, ctx);
  }

  /** Appends a record to this hub's log. Returns false if the limit for this kind of record is reached. */
  publish(key: string, body: RecordBody, priority: Priority, expiresAt: Millis | null, ctx: Context): boolean {
    // The times of callers expire within two minutes, so storing them would only cost writes.
    const durable = this.#store.kinds.isDurable(key) && !(body.kind === "latency" && body.callers > 0);
    return this.#log.publish({ key, body, priority, expiresAt, durable }, ctx);
  }

  /** Publishes a feature's record, with the key, priority and expiry that its kind declares. */
  publishRecord<R extends FeatureRecord>(record: R, ctx: Context): void {
    const { key, body, priority, expiresAt } = this.#store.kinds.carry(record);
    this.publish(key, body, priority, expiresAt, ctx);
  }

  stateRefusal(records: ReadonlyMap<string, RecordBody>, purpose: "write" | "restore"): Refusal | null {
    return this.#log.stateRefusal(records, purpose);
  }

  /** Returns the usage figures if these latency records would exceed the limit, otherwise null. */
  latencyShortage(keys: readonly string[]): LatencyShortage | null {
    return this.#log.latencyShortage(keys);
  }

  nextDeadline(): Millis {
    return Math.min(
      this.#store.hasVoid ? 0 : this.#decisions.nextDeadline(),
      this.#catalog.nextDeadline(),
      this.#recovery.nextDeadline(),
      this.outlines.nextDeadline(),
      this.#owned.nextDeadline(),
      this.selfRecords.nextDeadline(),
      this.#o.assignments.nextDeadline(),
      this.#adoption.nextDeadline(),
      Math.max(this.declared.nextDeadline(), this.#recovery.expectedUntil),
      this.#handBack.nextDeadline(),
      this.#hubStatePublisher.nextDeadline(),
      this.#orphanProber.nextDeadline(),
      this.#upkeep.nextDeadline(),
      this.#earlyWithdrawals.nextDeadline(),
      this.#compaction.nextDeadline(),
      this.#tombstones.nextDeadline(),
      this.#o.occupancy.nextDeadline(),
      this.#spares.isUndecided ? Number.POSITIVE_INFINITY : this.confirmations.nextDeadline(),
    );
  }

  tick(ctx: Context): void {
    if (this.#recovery.tick(ctx)) this.#republish(ctx);
    this.#catalog.tick(ctx.now);
    this.#owned.tick(ctx);
    this.#o.assignments.tick(ctx);
    this.#adoption.tick(ctx);
    if (ctx.now >= this.#recovery.expectedUntil) this.declared.tick(ctx);
    this.#handBack.tick(ctx);
    this.#hubStatePublisher.tick(ctx);
    this.#orphanProber.tick(ctx);
    this.#tombstones.tick(ctx.now);
    if (!this.#spares.isUndecided) this.confirmations.tick(ctx);
    this.#store.dropVoid(ctx.now);
    this.#upkeep.tick(ctx);
    if (this.#compaction.tick(ctx)) this.#republish(ctx);
    this.selfRecords.tick(ctx);
    this.#settle(ctx);
  }

  #republish(ctx: Context): void {
    this.selfRecords.republish(ctx);
    this.#o.occupancy.repeat(ctx.now);
  }

  /** Returns the registry's part of `/api/status`. */
  status() {
    const catalog = this.#catalog;
    const summarized = this.#summarized();
    const { catalogQuota, stateQuota, auditQuota, origins } = this.#store;
    return {
      catalog: {
        hubs: [...catalog.hubs()].length,
        clusters: summarized?.clusters ?? catalog.clusterCount,
        services: summarized?.services ?? catalog.serviceCount,
        lean: this.outlines.lacksDetails,
        version: catalog.version,
        clusters_waiting_for_room: this.#adoption.waiting,
      },
      limits: {
        clusters: { used: this.#owned.size, max: this.#owned.capacity },
        records: catalogQuota.usage.records,
        record_bytes: catalogQuota.usage.bytes,
        ...sharedLimits(this.#o),
        state_records: stateQuota.usage.records,
        state_bytes: stateQuota.usage.bytes,
        audit_records: auditQuota.usage.records,
        audit_bytes: auditQuota.usage.bytes,
        origins: { used: origins, max: MAX_ORIGINS },
        idempotency_keys: { used: this.idempotentWrites.keys, max: MAX_IDEMPOTENCY_KEYS },
      },
    };
  }

  /** Returns the coordinator's figures of the whole catalog, if this hub cannot count for itself. */
  #summarized(): SummaryRecord["catalog"] {
    if (!this.outlines.lacksDetails) return null;
    const coordinator = this.#catalog.coordinatorOf(this.#o.self.parent ?? "");
    const summary = coordinator && this.#store.newest(coordinator.hubId, recordKeys.summary)?.body;
    return summary?.kind === "summary" ? summary.catalog : null;
  }

  #changed(origin: HubId, key: string, body: RecordBody | null, now: Millis): void {
    const of = this.#store.kinds.at(key);
    if ("codec" in of)
      return this.#o.recordChanged?.({ of, origin, key, body: body?.kind === "carried" ? body.record : null });
    if (body?.kind === "hub" && origin !== this.#o.self.hubId) {
      this.#noteUpdate(this.#catalog.hub(origin)?.record, body, now);
      this.#adoption.noteStorage(origin, body, now);
    }
    // A lean hub may never get the next owner's record, and a withdrawn one must not count against a spare.
    const mayWait = !this.outlines.lacksDetails && !this.#spares.isUndecided;
    if (body?.kind === "cluster" && !this.#catalog.claims.winner(body.clusterId)) this.#recovery.clusterArrived(now);
    if (isClusterKey(key)) this.#earlyWithdrawals.changed(origin, key, body, now, mayWait);
    else if (key === recordKeys.stateGraves) this.confirmations.receive(origin, body, now);
    else (isStateKey(key) ? this.#o.states : this.#catalog).changed(origin, key, body, now);
    if (key === recordKeys.hub && body) this.outlines.hubChanged(origin, now);
    if (key === recordKeys.regions) this.regions.received(body);
    if (body?.kind === "compaction" && body.upTo === 0) this.#noteRecovery(origin, body.from, now);
    if (body?.kind === "compaction") this.#spares.compacted(origin);
    if (isClusterKey(key) || isStateKey(key)) this.#spares.changed(origin, key);
    if (!isClusterKey(key)) return;
    const rumor = this.#store.newest(origin, key);
    this.#tombstones.changed(origin, key, rumor, now);
    if (origin === this.#o.self.hubId) this.#o.occupancy.changed(key, rumor);
    if (body?.kind !== "cluster") return;
    this.absences.holds(body.usedSince);
    if (origin !== this.#o.self.hubId) this.#writes.recordArrived(body.clusterId, origin, now);
  }

  #noteRecovery(origin: HubId, firstSeq: number, now: Millis): void {
    const { hubId, tier, parent, region } = this.#o.self;
    const isParent = origin === parent && tier === "local";
    const hub = this.#catalog.hub(origin);
    if (isParent || (origin !== hubId && hub?.region === region && hub.tier !== "local"))
      this.#recovery.neighbourRecovers(firstSeq, isParent, now);
  }

  /** Until its update, a hub has forwarded this hub's records without the fields that it did not know. */
  #noteUpdate(before: HubRecord | null | undefined, after: HubRecord, now: Millis): void {
    if (!before || after.protocol <= before.protocol || after.startedAt === before.startedAt) return;
    this.#o.occupancy.repeat(this.selfRecords.correct(now));
  }

  /** Lets all components react after a change. Each skips its work if its inputs are unchanged. */
  #settle(ctx: Context): void {
    const { now } = ctx;
    this.outlines.review(now);
    this.#earlyWithdrawals.review(now);
    this.#decisions.settle(ctx);
    this.#tombstones.review(ctx);
    this.#spares.review(ctx);
    if (this.#seenDirectory !== this.#catalog.directory.version) {
      this.#seenDirectory = this.#catalog.directory.version;
      this.confirmations.censusChanged(now);
      this.#owned.hubsChanged(ctx);
      this.regions.hubsChanged();
    }
    this.regions.store(ctx);
    this.#upkeep.review(ctx);
    this.#hubStatePublisher.review(ctx);
    this.#orphanProber.review(ctx);
    this.#adoption.review(now);
    this.declared.review(now);
    this.#handBack.review(now);
    this.selfRecords.review(ctx);
    this.#o.occupancy.review(ctx);
  }
}
