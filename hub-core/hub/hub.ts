/**
 * Composes the state machines of one hub. It turns events into effects and performs no I/O. See contract.ts for the
 * runner's duties and README.md for an overview.
 */

import { AuditTrail } from "../admin/audit/trail.ts";
import { Decisions } from "../admin/decisions/decisions.ts";
import { followDecisions } from "../admin/decisions/enforce.ts";
import { Founding } from "../admin/group-logs/founding.ts";
import { SplitGroups } from "../admin/group-logs/split-groups.ts";
import { ownConfig } from "../base/config/hot-settings.ts";
import type { HubConfig } from "../base/config/hub-config.ts";
import type { Notice } from "../base/machine/outbox.ts";
import { Random } from "../base/random.ts";
import { Metrics } from "../base/telemetry/metrics.ts";
import { Beat } from "../base/time/beat.ts";
import { type HubId, type HubIdentity, invariant, type Millis, unreachable } from "../base/types.ts";
import { recordKeys } from "../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../base/wire/versions.ts";
import { MirrorSource, MirrorWaits, Pacer } from "../catalog/mirror/index.ts";
import { Registry } from "../catalog/registry/index.ts";
import { DecisionLog } from "../catalog/replay/index.ts";
import { LatencyProber, Router } from "../catalog/routing/index.ts";
import { Coordination } from "../protocols/coordination/index.ts";
import { TestMessages } from "../protocols/gossip/index.ts";
import type { LinkEvent, Links } from "../protocols/links/index.ts";
import { ActiveClusters } from "../sites/active/active-clusters.ts";
import { Canaries } from "../sites/canary/index.ts";
import type { Dns } from "../sites/dns/dns.ts";
import type { Incidents } from "../sites/incidents/index.ts";
import { Notifications } from "../sites/notifications/index.ts";
import type { PassiveHealth } from "../sites/passive-health/passive-health.ts";
import { withheldByCanary } from "../sites/serving/serving.ts";
import { Declarations } from "../sites/store/declarations.ts";
import { Ledger } from "../sites/traffic/ledger.ts";
import { UptimeWatch } from "../sites/traffic/uptime-watch.ts";
import type { LossWatch } from "../sites/what-if/index.ts";
import { ActingCoordinator } from "./acting-coordinator.ts";
import { Agreement } from "./agreement.ts";
import { answer, answerNow } from "./answer.ts";
import { CatchUp, PATIENCE_MS } from "./catch-up.ts";
import { checked } from "./checked.ts";
import { Cleanup } from "./cleanup.ts";
import type { Crash, Effect, HubEvent, HubOptions } from "./contract.ts";
import { handleLinkEvent, passOn } from "./deliver.ts";
import { Departure } from "./departure.ts";
import { Directory } from "./directory.ts";
import { openDns } from "./dns.ts";
import { StepContext } from "./effects.ts";
import { type EventualState, openEventual } from "./eventual.ts";
import { type Group, type GroupParts, openGroups, wantedLinks } from "./group.ts";
import { GroupLookup } from "./group-lookup.ts";
import { Identity } from "./identity.ts";
import { openIncidents } from "./incidents.ts";
import { introduce } from "./introduce.ts";
import { KeptCounts } from "./kept-counts.ts";
import { LinkMonitor } from "./link-monitor.ts";
import { openLinks } from "./link-setup.ts";
import { openLossWatch } from "./loss-watch.ts";
import { openPassiveHealth } from "./passive-health.ts";
import { WriteRate } from "./requests/write-rate.ts";
import { StorageStatus } from "./storage-status.ts";
import { Wake } from "./wake.ts";

/** Handling a notice can raise more notices. Exceeding this number indicates an infinite loop. */
const MAX_NOTICES_PER_STEP = 1_000_000;
const MAX_TEST_MESSAGES = 64;

export class Hub {
  readonly self: HubIdentity;
  readonly config: HubConfig;
  readonly softwareVersion: string;
  readonly build: string | null;
  readonly metrics = new Metrics();
  readonly groupLookup: GroupLookup;
  readonly coordination: Coordination;
  readonly actingCoordinator: ActingCoordinator;
  readonly eventual: EventualState;
  readonly registry: Registry;
  readonly router: Router;
  readonly latencyProber: LatencyProber;
  readonly mirror: MirrorSource;
  readonly pacer = new Pacer();
  readonly waits: MirrorWaits<StepContext>;
  readonly decided: DecisionLog;
  readonly tests: TestMessages;
  readonly agreement: Agreement;
  readonly splitGroups: SplitGroups = new SplitGroups(this);
  readonly decisions: Decisions;
  readonly declarations: Declarations = new Declarations(this);
  readonly active: ActiveClusters = new ActiveClusters(this);
  readonly audit: AuditTrail;
  readonly links: Links;
  readonly notifications: Notifications;
  readonly incidents: Incidents;
  readonly canaries: Canaries;
  readonly passiveHealth: PassiveHealth;
  readonly dns: Dns;
  readonly lossWatch: LossWatch;
  readonly catchUp: CatchUp;
  readonly departure: Departure = new Departure(this);
  readonly writeRate: WriteRate;
  readonly keptCounts: KeptCounts;
  readonly traffic: Ledger;
  readonly uptime: UptimeWatch = new UptimeWatch(this);
  readonly storage: StorageStatus;
  /** Set if this hub was restarted after a crash. */
  readonly crashed: Crash | null;
  readonly startedAt: Millis;
  /**
   * Set if this global hub was introduced to a second global hub. That is a configuration error, because a federation
   * has only one.
   */
  otherGlobal: { readonly hubId: HubId; readonly at: Millis } | null = null;

  readonly #instance: number;
  readonly #linkMonitor: LinkMonitor;
  readonly #cleanup: Cleanup = new Cleanup(this);
  readonly #directory: Directory;
  readonly #founding: Founding;
  readonly #identity: Identity;
  readonly #wake = new Wake();
  /** The state machines that are not specific to a group, in tick order. */
  readonly #machines: readonly { nextDeadline(): Millis; tick(ctx: StepContext): void }[];
  #now: Millis;
  #linkEvents: LinkEvent[] = [];
  #overlayStale = true;
  #catalogStale = false;
  #rosterStale = false;
  #clonedAt: Millis | null = null;

  constructor(options: HubOptions, now: Millis) {
    const { stored } = options;
    const config = ownConfig(options.config);
    const random = new Random(options.seed);
    this.self = config.hub;
    this.config = config;
    this.writeRate = new WriteRate(config.limits);
    this.softwareVersion = options.softwareVersion;
    this.build = options.build ?? null;
    this.startedAt = now;
    this.catchUp = new CatchUp(this, stored.identity === null);
    this.crashed = options.crashed ?? null;
    this.storage = new StorageStatus(stored.isLost ?? false);
    this.keptCounts = new KeptCounts(this.metrics, stored.counts ?? null, now);
    this.traffic = new Ledger(this, stored.trafficJournal ?? null);
    this.#now = now;
    this.#instance = random.uint32();
    this.#identity = new Identity(stored.identity, random, now);
    this.#linkMonitor = new LinkMonitor(this, now);
    this.#directory = new Directory(this.self.hubId, [...config.seeds, ...config.above, ...stored.peers]);
    this.groupLookup = new GroupLookup({
      directory: this.#directory,
      catalog: () => this.registry.catalog,
      isRemoved: ({ region }) => region !== this.self.region && this.decisions.removed.has(region),
    });
    this.coordination = new Coordination(this.self);
    this.links = openLinks({
      config,
      identity: this.#identity,
      instance: this.#instance,
      newest: options.protocolVersion ?? NEWEST_VERSION,
      random,
      metrics: this.metrics,
      groupLookup: this.groupLookup,
      actingCoordinator: () => this.actingCoordinator,
    });
    this.eventual = openEventual(this, this.#identity.replica);
    this.registry = new Registry({
      states: this.eventual,
      incidentChanged: (...change) => this.incidents.changed(...change),
      canaryChanged: (...change) => this.canaries.changed(...change),
      withheld: (...name) => withheldByCanary(this.registry.catalog, this.canaries.splits, ...name),
      verdictsChanged: (origin, body) =>
        this.passiveHealth.changed(origin, body?.kind === "verdicts" ? body.verdicts : []),
      dnsChanged: (...change) => this.dns.changed(...change),
      wasDrained: (id) => this.dns.wasDrained(id),
      isStorageFull: () => this.storage.shortage !== null,
      watchChanged: (...change) => this.lossWatch.changed(...change),
      replica: this.#identity.replica,
      self: this.self,
      incarnation: this.#identity.incarnation,
      seqCeiling: this.#identity.seqCeiling,
      firstStartedAt: this.#identity.firstStartedAt,
      storedRecords: stored.records,
      storedOutcomes: stored.outcomes,
      config,
      configured: this.#directory.all(),
      formerPeers: stored.peers,
      softwareVersion: options.softwareVersion,
      random,
      metrics: this.metrics,
      reserveSeq: (upTo) => this.#identity.reserveSeq(upTo),
    });
    this.audit = new AuditTrail(this.self.hubId, this.registry.audits, stored);
    const parts: GroupParts = {
      config,
      incarnation: () => this.#identity.incarnation,
      instance: this.#instance,
      storeFor: (group) => this.registry.storeFor(group),
      raiseIncarnation: (atLeast) => this.#identity.raiseIncarnation(atLeast),
      random,
      metrics: this.metrics,
    };
    this.groupLookup.groups = openGroups(parts);
    this.actingCoordinator = new ActingCoordinator(this, parts);
    const { catalog } = this.registry;
    this.mirror = new MirrorSource(this.self.hubId, catalog);
    this.waits = new MirrorWaits(catalog, this.mirror, this.pacer);
    this.notifications = new Notifications({
      self: this.self,
      catalog,
      log: this.registry.notifications,
      metrics: this.metrics,
      audiences: () => this.declarations.audiences,
      isSynced: (at) => this.catchUp.done(at),
    });
    this.canaries = new Canaries({
      self: this.self.hubId,
      catalog,
      configured: () => config.routing.splits,
      isSynced: (at) => this.catchUp.done(at) && !this.registry.mayLackClusters(at),
      declaredVersions: ({ namespace, service }) => {
        const declared = this.declarations.of(namespace)?.declaration.services.find(({ name }) => name === service);
        return declared?.clusters.map(({ version }) => version ?? null) ?? [];
      },
      isDeliveredByDns: ({ namespace, service }) =>
        this.declarations
          .of(namespace)
          ?.declaration.sites.some((site) => site.delivery === "dns" && site.service === service) ?? false,
      isSingleActive: ({ namespace, service }) => this.active.of(namespace, service) !== undefined,
      publish: (record, ctx) => this.registry.publish(recordKeys.canary(record.slot), record, "urgent", null, ctx),
      announce: (announcement, ctx) => this.notifications.announce(announcement, ctx),
    });
    this.passiveHealth = openPassiveHealth(this);
    this.dns = openDns(this, options.outside);
    this.lossWatch = openLossWatch(this);
    this.decided = new DecisionLog(this.mirror);
    this.router = new Router({ self: this.self, catalog, config: config.limits, metrics: this.metrics, random });
    this.latencyProber = new LatencyProber(
      this.self,
      catalog,
      () => this.router.model,
      new Beat(config.network.restMs),
    );
    this.tests = new TestMessages({
      self: this.self,
      random,
      limit: MAX_TEST_MESSAGES,
      resendMs: config.gossip.intervalMs,
    });
    this.decisions = new Decisions({ config, file: options.config, hub: this });
    this.#founding = new Founding(this, config.seedUrls ?? []);
    this.agreement = new Agreement({
      witnesses: (group) => this.#founding.witnesses(group),
      judge: (key, value) => this.decisions.judge(key, value),
      refuse: (key) => this.decisions.unknown(key),
      exclusion: () => this.decisions.exclusion(),
      isRemoved: (region) => this.decisions.removed.has(region),
      isSynced: () => this.catchUp.done(this.#now),
      isNew: () => this.#now - this.startedAt < PATIENCE_MS,
      config,
      stored,
      identity: this.#identity,
      groups: () => this.groups,
      registry: this.registry,
      coordination: this.coordination,
      random,
      metrics: this.metrics,
    });
    this.incidents = openIncidents(this, options.outside);
    if (stored.identity !== null) this.incidents.wasAbsent(now, now);
    const { registry, eventual, tests, latencyProber, agreement, audit, incidents, waits } = this;
    this.#machines = [registry, eventual, tests, latencyProber, agreement, audit, incidents, incidents.outside, waits];
  }

  get incarnation(): number {
    return this.#identity.incarnation;
  }

  get now(): Millis {
    return this.#now;
  }

  /** When another running instance of this hub was last detected; null if never. */
  get clonedAt(): Millis | null {
    return this.#clonedAt;
  }

  /** Processes one event and returns the effects that the runner must perform, in order. See contract.ts. */
  step(event: HubEvent, now: Millis): Effect[] {
    this.#now = Math.max(this.#now, now);
    this.active.leases.setClock(now);
    const missedAt = this.#wake.missedAt(now);
    if (missedAt !== null) this.incidents.wasAbsent(missedAt, now);
    if (event.kind === "timer" && !this.#wake.accept(event.token)) return [];
    const ctx = new StepContext(this.links, this.metrics, this.#now, this.audit, this.declarations.addressed);
    if (this.departure.state === "left")
      return this.departure.after(event, (request) => answerNow(this, request, ctx), ctx).finish();
    this.#identity.attach(ctx);
    this.#handle(event, ctx);
    this.#settle(ctx);
    if (this.departure.state !== "leaving") this.#runDue(ctx);
    this.departure.review(ctx);
    this.traffic.tick(ctx);
    if (this.departure.state === "leaving") {
      this.audit.tick(ctx);
      this.#settle(ctx);
      this.departure.complete(ctx);
    } else {
      this.links.flush(ctx);
      this.keptCounts.tick(ctx);
      this.uptime.tick(ctx);
      this.#arm(ctx);
    }
    this.#identity.attach(null);
    return ctx.finish();
  }

  get groups(): readonly Group[] {
    return this.groupLookup.groups;
  }

  setGroups(groups: readonly Group[]): void {
    this.groupLookup.groups = groups;
    this.#overlayStale = true;
  }

  partFrom(which: (hub: HubIdentity) => boolean, ctx: StepContext): void {
    const isMeant = (hub: HubIdentity | undefined): boolean => hub !== undefined && which(hub);
    const peers = this.links.greeted().flatMap(({ peer }) => (isMeant(this.find(peer)) ? [peer] : []));
    if (peers.length > 0) this.links.part(new Set(peers), this.#linkEvents, ctx);
  }

  /** Closes the links to all members of a group that this hub has left. */
  part(group: Group, ctx: StepContext): void {
    this.links.part(this.groupLookup.linkedIn(group), this.#linkEvents, ctx);
  }

  groupFor(hub: HubIdentity): Group | undefined {
    return this.groupLookup.groupFor(hub);
  }

  find(id: HubId): HubIdentity | undefined {
    return this.groupLookup.find(id);
  }

  remember(hub: HubIdentity): void {
    this.#directory.remember(hub);
  }

  /** Every hub whose address this one knows, in id order. */
  known(): HubIdentity[] {
    const hubs = new Map([...this.registry.catalog.hubs(), ...this.#directory.all()].map((hub) => [hub.hubId, hub]));
    hubs.delete(this.self.hubId);
    return [...hubs.values()].sort((a, b) => (a.hubId < b.hubId ? -1 : 1));
  }

  // ── Events ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  #handle(event: HubEvent, ctx: StepContext): void {
    const now = this.#now;
    switch (event.kind) {
      case "start":
        this.links.dials.keep(event.kept ?? [], now);
        return this.#start(ctx);
      case "link-opened":
        return this.links.opened(event, ctx);
      case "link-closed":
        return this.links.closed(event.link, now, this.#linkEvents);
      case "dial-failed":
        return this.links.dialFailed(event.peer, event.reason, now, this.#linkEvents);
      case "frame":
        return this.links.received(event.link, event.bytes, this.#linkEvents, ctx);
      case "timer":
        return;
      case "checked":
        return checked(this, event, ctx);
      case "posted":
        this.active.posted(event.id, event.outcome);
        return this.notifications.posted(event.id, event.outcome, ctx);
      case "called-dns":
        return this.dns.called(event.id, event.outcome, ctx);
      case "checked-outside":
        if (event.token !== undefined) return this.dns.visited(event.token, event.results, now);
        return this.incidents.checkedOutside(event.url, event.results, now);
      case "measured":
        return this.incidents.measured(event, now);
      case "introduce":
        this.#founding.introduced(event.hubs);
        introduce(this, event.hubs, ctx);
        return this.agreement.catalogChanged(ctx);
      case "storage":
        this.storage.shortage = event.shortage;
        return;
      case "requests":
        if (this.registry.hasUndecidedSpares && this.catchUp.done(now)) this.registry.synced(ctx);
        return answer(this, event.asked, ctx);
      default:
        return unreachable(event);
    }
  }

  #start(ctx: StepContext): void {
    this.#identity.persist();
    if (this.crashed) this.keptCounts.keep(ctx);
    this.registry.start(ctx);
    this.incidents.start(ctx.now);
    const known = this.#directory.all();
    for (const group of this.groups) {
      const theirs = known.filter((hub) => this.groupFor(hub) === group);
      group.membership.start(theirs, ctx);
    }
    this.agreement.start(ctx);
    if (this.registry.draining) this.agreement.setDraining(true, ctx);
    ctx.log("info", "hub_started", { incarnation: this.#identity.incarnation, known_hubs: known.length });
  }

  /**
   * Runs all due work, including work created by this event, so that a new rumor is forwarded without waiting for a
   * timer. Work that becomes due again during the step waits for the timer.
   */
  #runDue(ctx: StepContext): void {
    const now = this.#now;
    this.splitGroups.review(ctx);
    for (const { membership, gossip } of this.groups) {
      if (membership.nextDeadline() <= now) membership.tick(ctx);
      if (gossip.nextDeadline() <= now) gossip.tick(ctx);
    }
    for (const machine of this.#machines) if (machine.nextDeadline() <= now) machine.tick(ctx);
    if (this.#linkMonitor.nextDeadline() <= now) this.#linkMonitor.tick(ctx);
    if (this.catchUp.nextDeadline() <= now) this.catchUp.tick(ctx);
    this.#cleanup.tick(ctx);
    this.actingCoordinator.tick(ctx);
    followDecisions(this, ctx);
    this.declarations.review(ctx);
    this.incidents.declared(this.declarations.rules);
    this.active.review(ctx);
    if (this.active.services.size > 0) this.incidents.decided(this.active.store.all);
    this.canaries.review(ctx);
    this.passiveHealth.review(ctx);
    this.incidents.judged(this.passiveHealth.sick);
    this.lossWatch.review(ctx);
    this.dns.review(ctx);
    this.notifications.review(ctx);
    this.#settle(ctx);
    if (this.links.nextDeadline() <= now) this.links.tick(this.#linkEvents, ctx);
    this.#settle(ctx);
    for (const { gossip } of this.groups) if (gossip.nextDeadline() <= now) gossip.tick(ctx);
  }

  // ── What follows from an event ─────────────────────────────────────────────────────────────────────────────────────

  #settle(ctx: StepContext): void {
    for (let handled = 0; ; handled++) {
      invariant(handled < MAX_NOTICES_PER_STEP, "a step ends");
      const event = this.#linkEvents.shift();
      if (event) {
        handleLinkEvent(this, event, ctx);
        continue;
      }
      const notice = ctx.notices.shift();
      if (notice) {
        this.#handleNotice(notice, ctx);
        continue;
      }
      // React once to a whole batch of received records.
      if (this.#catalogStale) {
        this.#catalogStale = false;
        this.registry.rumorsApplied(ctx);
        if (this.#rosterStale) this.agreement.catalogChanged(ctx);
        this.#rosterStale = false;
        continue;
      }
      if (!this.#overlayStale) return;
      this.#overlayStale = false;
      this.#updateWantedLinks(ctx);
    }
  }

  #handleNotice(notice: Notice, ctx: StepContext): void {
    const now = this.#now;
    this.incidents.noticed(notice);
    switch (notice.kind) {
      case "member-changed":
        this.splitGroups.hubChanged();
        this.#overlayStale = true;
        if (this.departure.state !== "leaving")
          this.agreement.judged(notice.group, notice.hub.hubId, notice.to === "alive", ctx);
        return this.registry.memberChanged(notice, ctx);
      case "coordinator-changed":
        return this.actingCoordinator.review(ctx);
      case "draining-changed":
        return this.agreement.setDraining(notice.draining, ctx);
      case "clone-detected":
        this.#clonedAt = now;
        this.metrics.count("federation_clones_detected_total");
        return;
      case "removed":
        return this.audit.removed(notice, ctx);
      case "rumor-applied":
        if (notice.rumor.body.kind === "hub" || notice.rumor.body.kind === "hub-state") this.splitGroups.hubChanged();
        if (notice.from !== null) {
          this.#catalogStale = true;
          // Most rumors carry a cluster's load, which cannot change who votes.
          this.#rosterStale ||= notice.rumor.body.kind !== "cluster";
        }
        return passOn(this, notice, ctx);
      default:
        return unreachable(notice);
    }
  }

  #updateWantedLinks(ctx: StepContext): void {
    if (this.departure.state === "leaving") return;
    this.links.want(wantedLinks(this.groups, this.config.network.maxConnections), this.#now);
    this.links.tick(this.#linkEvents, ctx);
  }

  #arm(ctx: StepContext): void {
    let next = Math.min(
      this.links.nextDeadline(),
      this.actingCoordinator.nextDeadline(this.#now),
      this.#linkMonitor.nextDeadline(),
      this.catchUp.nextDeadline(),
      this.departure.nextDeadline(),
      this.canaries.nextDeadline(),
      this.dns.nextDeadline(),
      this.notifications.nextDeadline(),
      this.active.nextDeadline(this.#now),
    );
    for (const machine of this.#machines) next = Math.min(next, machine.nextDeadline());
    for (const { membership, gossip } of this.groups) {
      next = Math.min(next, membership.nextDeadline(), gossip.nextDeadline());
    }
    this.#wake.arm(next, ctx);
  }
}
