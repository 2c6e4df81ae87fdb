/** One cluster that this hub owns. Tracks its heartbeats and health checks, and decides what to publish. */
import {
  type CheckOutcome,
  checkProblem,
  type HttpCheck,
  isFromService,
  isRefused,
  ranOutOfTime,
} from "../../../base/checks/outcome.ts";
import type { HubConfig, RegistryConfig } from "../../../base/config/hub-config.ts";
import { canonical } from "../../../base/json/canonical-json.ts";
import type { Random } from "../../../base/random.ts";
import { NO_HEARTBEAT } from "../../../base/time/agent-silence.ts";
import { Beat } from "../../../base/time/beat.ts";
import { type DurationMs, type HubIdentity, type Millis, unreachable } from "../../../base/types.ts";
import type { ClusterRecord, ClusterState, OfferedService, Priority } from "../../../base/wire/catalog.ts";
import {
  BY_CHECK,
  ClusterHealth,
  type HealthState,
  hasNewReason,
  isWorse,
  type Verdict,
} from "../health/cluster-health.ts";
import { ClusterLoad } from "../health/cluster-load.ts";
import { Downtime, RETURN_MS } from "../health/downtime.ts";
import { EndpointProbe, hasSameProbes } from "../health/endpoint-probe.ts";
import { FlapDamper } from "../health/flap-damper.ts";
import { LOAD_REFRESH_MS, type LoadPacer } from "../health/load-pacer.ts";
import { hasSameEnds, shouldPublishRtt } from "../health/round-trip.ts";
import { SecondOpinion } from "../health/second-opinion.ts";

export interface HeartbeatReport {
  readonly load?: number | undefined;
  readonly inFlight?: number | undefined;
  readonly services?:
    | Readonly<Record<string, { readonly load?: number | undefined; readonly healthy?: boolean | undefined }>>
    | undefined;
}

export interface Announcement {
  readonly record: ClusterRecord;
  readonly priority: Priority;
  readonly durable: boolean;
}

/** The parts of its hub that a cluster uses. */
export interface Surroundings {
  /** The last time at which the hub missed a timer. */
  readonly hubLateAt: Millis;
  readonly pacer: LoadPacer;
  /** See `ClusterLoad.passTime`. */
  hasOverflow(service: string): boolean;
  mayDeregister(record: ClusterRecord): boolean;
}

interface Maintenance {
  readonly startsAt: Millis;
  readonly endsAt: Millis;
}

/** Minimum interval between publications when only the reason for a cluster's unhealthy state has changed. */
const REASON_REFRESH_MS = 10_000;
/** Delay of the next check while the state is about to change. It is shorter after a refused connection. */
const RECHECK_MS = 1_000;
const RECHECK_REFUSED_MS = 250;
const CHECK_JITTER = 0.1;
/** A hub that gets to a deadline this late was paused, and heartbeats could not reach it. */
const PAUSE_MS: DurationMs = 5_000;
/** If the runner reports no result within the check's timeout plus this, a timeout is assumed. */
const CHECK_GRACE_MS = 5_000;
/** A timeout reported this late indicates that the hub was busy, and the response may have arrived in time. */
const LATE_REPORT_MS = 250;
/** Maximum consecutive timeouts to ignore, so that a permanently slow hub still detects dead clusters. */
const MAX_EXCUSED = 3;

export class OwnedCluster {
  /** The record as last published. */
  record: ClusterRecord;
  /** Null unless the health check fails. `OwnedClusters` sends its requests. */
  secondOpinion: SecondOpinion | null = null;
  readonly #self: HubIdentity;
  readonly #config: RegistryConfig;
  readonly #beat: Beat;
  readonly #random: Random;
  readonly #damper: FlapDamper;
  #health: ClusterHealth;
  #load: ClusterLoad;
  #services: readonly OfferedService[];
  #draining: boolean;
  /** A window is kept after its end, because the clock may be ahead. */
  #maintenance: Maintenance | null;
  #directedAt: Millis;
  #heartbeatBy: Millis = Number.POSITIVE_INFINITY;
  readonly #downtime: Downtime;
  /** When the latest check that got no response began. */
  #unansweredAt: Millis = Number.NEGATIVE_INFINITY;
  #settledAt: Millis;
  #verified: boolean;
  #nextCheckAt: Millis = Number.POSITIVE_INFINITY;
  #check: { readonly token: number; readonly startedAt: Millis; readonly giveUpAt: Millis } | null = null;
  #excused = 0;
  #endpoint: EndpointProbe;
  /** True if the cluster was reported unreachable after the current check began. */
  #suspected = false;
  #suspectCheckAt: Millis = Number.NEGATIVE_INFINITY;
  #heldUntil: Millis = Number.POSITIVE_INFINITY;
  #publishedAt: Millis;
  #rttPublishedAt: Millis = Number.NEGATIVE_INFINITY;
  #storedAt: Millis;
  /**
   * True from a restart of the hub until the next heartbeat. The stored load may be outdated and is ignored. Other hubs
   * keep the last published load.
   */
  #isLoadUnknown = false;
  /** Forces publication of the first load after a restart, because other hubs may hold a different value. */
  #isFirstLoad = false;
  /** Set while a changed load waits for the next batch of its hub. */
  #loadDueAt: Millis | null = null;
  /** When a small change of load is due. */
  #loadRefreshAt: Millis = Number.POSITIVE_INFINITY;

  /** The first check starts at a random time within `checkWithinMs`, which avoids a burst of checks. */
  constructor(record: ClusterRecord, hub: HubConfig, random: Random, now: Millis, checkWithinMs: DurationMs) {
    const config = hub.registry;
    // A clock that was ahead leaves times in the future, and the ramp-up would last until then.
    this.record = record.stateSince > now + PAUSE_MS ? { ...record, stateSince: now, rampUntil: null } : record;
    this.#self = hub.hub;
    this.#config = config;
    this.#beat = new Beat(hub.network.restMs);
    this.#random = random;
    this.#damper = new FlapDamper(config.flapWindowMs, now);
    this.#health = new ClusterHealth(config, record);
    this.#verified = record.verified;
    this.#load = new ClusterLoad(record, now);
    this.#endpoint = new EndpointProbe(record);
    this.#services = record.services;
    // Records of the previous protocol version have no `draining` field, only the state.
    this.#draining = record.draining || record.state === "draining";
    this.#maintenance = record.maintenance;
    this.#directedAt = record.directedAt;
    this.#downtime = new Downtime(record.downMs);
    this.#settledAt = now;
    this.#publishedAt = now;
    this.#storedAt = now;
    this.#expectHeartbeat(now);
    const isSilent = (isStatic(record) && record.state === "critical") || this.#endpoint.verdict !== null;
    if (record.healthCheck || (isSilent && this.nextCheck))
      this.#nextCheckAt = now + Math.floor(random.float() * checkWithinMs);
  }

  /**
   * Restores a cluster from storage after a restart. `hadLoad` means that other hubs may hold a non-zero load for it.
   */
  static restored(
    record: ClusterRecord,
    hadLoad: boolean,
    ...rest: [hub: HubConfig, random: Random, now: Millis, checkWithinMs: DurationMs]
  ): OwnedCluster {
    const cluster = new OwnedCluster(record, ...rest);
    cluster.#isLoadUnknown = hadLoad;
    if (hadLoad) cluster.#loadRefreshAt = cluster.#publishedAt + LOAD_REFRESH_MS;
    // The cluster may have recovered while its hub was down, so it first gets time to show that.
    const now = rest[2];
    cluster.#downtime.postpone(now + Math.min(RETURN_MS, cluster.#deregisterAfterMs));
    return cluster;
  }

  /** The requests in flight as last reported, even if that is not published yet. */
  get inFlight(): number {
    return this.#load.over(this.record).inFlight;
  }

  /** The health check, or else a probe of an endpoint. Null if neither is possible. */
  get nextCheck(): HttpCheck | null {
    const { healthCheck, checkOptions } = this.record;
    const url = healthCheck?.url ?? this.#endpoint.next;
    return url === null ? null : { url, timeoutMs: this.#timeoutMs, options: checkOptions };
  }

  get #timeoutMs(): DurationMs {
    return this.record.healthCheck?.timeoutMs ?? this.#config.healthCheckTimeoutMs;
  }

  get checkInFlight(): boolean {
    return this.#check !== null;
  }

  /** Time of the next check; Infinity while one is in progress or if none is planned. */
  get checkDueAt(): Millis {
    return this.#check ? Number.POSITIVE_INFINITY : this.#nextCheckAt;
  }

  /** Applies a repeated registration. It replaces the cluster's definition and keeps its health. */
  replace(record: ClusterRecord, now: Millis): void {
    const isOtherCheck =
      record.healthCheck?.url !== this.record.healthCheck?.url ||
      canonical(record.checkOptions) !== canonical(this.record.checkOptions);
    const isOtherProbe = isOtherCheck || !hasSameProbes(record, this.record);
    const moved = !hasSameEnds(record, this.record);
    this.record = moved ? { ...record, checkRttMs: null } : record;
    this.#directedAt = record.directedAt;
    this.#verified = true;
    this.#load = new ClusterLoad(record, now);
    this.#services = record.services;
    if (isOtherCheck) {
      this.#health = new ClusterHealth(this.#config, this.record);
      this.secondOpinion = null;
    } else if (moved) this.#health.moved();
    if (moved || isOtherProbe) this.#check = null;
    if (isOtherProbe) {
      this.#endpoint = new EndpointProbe({ ...record, state: "passing" });
      this.#nextCheckAt = Number.POSITIVE_INFINITY;
    }
    if (record.healthCheck || this.#endpoint.heartbeat()) this.#nextCheckAt = now;
    this.#downtime.reset();
    this.#health.heartbeat();
    this.#expectHeartbeat(now);
  }

  heartbeat(report: HeartbeatReport, now: Millis): void {
    this.#downtime.reset();
    this.#verified = true;
    this.#load.report(report, now);
    this.#isFirstLoad ||= this.#isLoadUnknown;
    this.#isLoadUnknown = false;
    const { services } = report;
    if (services) {
      this.#services = this.#services.map((service) => {
        const reported = Object.hasOwn(services, service.name) ? services[service.name] : undefined;
        return reported?.healthy === undefined ? service : { ...service, healthy: reported.healthy };
      });
    }
    this.#health.heartbeat();
    if (this.#endpoint.heartbeat()) this.suspect(now);
    this.#expectHeartbeat(now);
  }

  /** Handles a report that the cluster is unreachable by checking it early, at most once per second. */
  suspect(now: Millis): void {
    if (this.nextCheck === null) return;
    this.#suspected = this.#check !== null;
    if (this.#suspected) return;
    this.#nextCheckAt = Math.min(this.#nextCheckAt, Math.max(now, this.#suspectCheckAt + RECHECK_MS));
    this.#suspectCheckAt = this.#nextCheckAt;
  }

  setDraining(draining: boolean, directedAt: Millis): void {
    this.#draining = draining;
    this.#directedAt = directedAt;
  }

  setMaintenance(maintenance: Maintenance | null, directedAt: Millis): void {
    this.#maintenance = maintenance;
    this.#directedAt = directedAt;
  }

  /** Republishes the record with a higher incarnation, so that the client requests in it prevail. */
  reclaim(incarnation: number, now: Millis): Announcement {
    this.record = { ...this.record, incarnation };
    return { ...this.current(now), priority: "urgent" };
  }

  checkStarted(token: number, now: Millis): void {
    this.#check = { token, startedAt: now, giveUpAt: now + this.#timeoutMs + CHECK_GRACE_MS };
  }

  /**
   * Records a check result. Returns false if the check is obsolete. `hubLateAt` is the last time at which this hub
   * missed a timer.
   */
  checked(token: number, outcome: CheckOutcome, now: Millis, hubLateAt: Millis): boolean {
    const check = this.#check;
    if (check?.token !== token) return false;
    this.#check = null;
    const intervalMs = this.record.healthCheck?.intervalMs ?? this.#config.healthCheckIntervalMs;
    const reportedLate = now < check.giveUpAt && now - check.startedAt - this.#timeoutMs > LATE_REPORT_MS;
    const excused = (hubLateAt >= check.startedAt || reportedLate) && this.#excused < MAX_EXCUSED;
    this.#excused = excused && ranOutOfTime(outcome) ? this.#excused + 1 : 0;
    if (this.#excused > 0) {
      this.#nextCheckAt = now + Math.min(RECHECK_MS, intervalMs);
      return true;
    }
    if (!this.record.healthCheck) {
      this.#nextCheckAt = now + this.#endpointChecked(outcome, intervalMs);
      return true;
    }
    const before = this.#health.ownVerdict;
    this.#health.checked(outcome, this.#timeoutMs, excused);
    if (this.#health.lastCheckFailed) {
      this.secondOpinion ??= new SecondOpinion(before, now);
      this.secondOpinion.failed(now);
    } else if (this.#health.ownVerdict.state !== "critical") this.secondOpinion = null;
    this.#verified ||= isFromService(outcome) && !this.#health.lastCheckFailed;
    if (isFromService(outcome)) this.#downtime.reset();
    else this.#unansweredAt = check.startedAt;
    const soon = isRefused(outcome) ? RECHECK_REFUSED_MS : RECHECK_MS;
    const isSettled = !(this.#health.undecided || this.#suspected);
    const wait = isSettled ? intervalMs : Math.min(soon, intervalMs);
    this.#suspected = false;
    const dueAt = now + Math.max(1, Math.round(this.#random.jitter(wait, CHECK_JITTER)));
    this.#nextCheckAt = isSettled ? this.#beat.upTo(dueAt, now + intervalMs / 2) : dueAt;
    return true;
  }

  /** Records the result of an endpoint probe and returns the delay until the next one. */
  #endpointChecked(outcome: CheckOutcome, intervalMs: DurationMs): DurationMs {
    const problem = checkProblem(outcome, this.#endpoint.next ?? "", this.#timeoutMs);
    const finding = this.#endpoint.checked(outcome, problem);
    switch (finding) {
      case "undecided":
        return RECHECK_REFUSED_MS;
      case "fails":
        return intervalMs;
      case "answers":
        this.#health.heartbeat();
        return Number.POSITIVE_INFINITY;
      case "out-of-reach":
        return Number.POSITIVE_INFINITY;
      default:
        return unreachable(finding);
    }
  }

  /** True if the cluster has been down for long enough to be deregistered. Call `settle` first. */
  isAbandoned(now: Millis): boolean {
    const downUntil = this.#downtime.endsAt(this.#deregisterAfterMs);
    return now >= downUntil && (!this.record.healthCheck || this.#unansweredAt >= downUntil);
  }

  /** Updates the state and returns the record to publish, if any. */
  settle(now: Millis, { hubLateAt, pacer, hasOverflow, mayDeregister }: Surroundings): Announcement | null {
    const { state, rampUntil } = this.record;
    this.#load.passTime(!this.#isLoadUnknown && carries(state) && now >= (rampUntil ?? 0), hasOverflow, now);
    this.#passTime(now, hubLateAt);
    // An adopted cluster that fails its check is verified only when its failure is decided. It would otherwise get
    // clients with its last known state.
    this.#verified ||= this.secondOpinion?.isHolding === false && !this.#health.undecided;
    const verdict = this.#health.verdict(this.#services, this.#verdictOfChecks());
    const shown = this.#show(verdict, now);
    this.#countDowntime(this.#wanted(verdict, now).state === "critical" && mayDeregister(this.record), now);
    this.#settledAt = now;
    if (shown) return this.#announce(shown, now, "urgent");
    if (this.#verified !== this.record.verified) return this.#announce(this.record, now, "urgent");
    if (this.#downtime.savedMs !== this.record.downMs) return this.#announce(this.record, now, "normal");
    if (now >= this.#publishedAt + REASON_REFRESH_MS) {
      const { record } = this;
      if (hasNewReason(verdict, record)) return this.#announce({ ...record, reason: verdict.reason }, now, "normal");
      if (canonical(this.#views()) !== canonical(record.checkViews)) return this.#announce(record, now, "normal");
    }
    this.#scheduleLoad(pacer, now);
    const shouldPublish =
      this.#isFirstLoad ||
      this.#rttToPublish(now) !== this.record.checkRttMs ||
      (this.#loadDueAt !== null && now >= this.#loadDueAt);
    return shouldPublish ? this.#announce(this.record, now, "bulk") : null;
  }

  /** Returns the current record for publication, even if nothing has changed. */
  current(now: Millis): Announcement {
    return this.#announce(this.record, now, "normal");
  }

  /** Returns when `settle` must next be called. `OwnedClusters` schedules the checks separately. */
  wakeAt(): Millis {
    const { startsAt, endsAt } = this.#maintenance ?? NEVER;
    const downUntil = this.#downtime.endsAt(this.#deregisterAfterMs);
    const inMaintenance = this.record.state === "maintenance";
    return Math.min(
      this.#health.heartbeatIsMissed ? Number.POSITIVE_INFINITY : this.#heartbeatBy,
      this.#check?.giveUpAt ?? Number.POSITIVE_INFINITY,
      inMaintenance ? endsAt : endsAt > this.#settledAt ? startsAt : Number.POSITIVE_INFINITY,
      this.secondOpinion?.wakeAt() ?? Number.POSITIVE_INFINITY,
      this.#heldUntil,
      this.#loadDueAt ?? this.#loadRefreshAt,
      this.#downtime.savesAt(this.#deregisterAfterMs),
      // After that time, the result of the last check decides.
      downUntil > this.#settledAt ? downUntil : Number.POSITIVE_INFINITY,
    );
  }

  /** Returns 0 if the cluster is never deregistered. Without heartbeats or checks, nothing shows that it is down. */
  get #deregisterAfterMs(): DurationMs {
    return isStatic(this.record) ? 0 : (this.record.deregisterAfterMs ?? this.#config.deregisterAfterMs);
  }

  #countDowntime(isDown: boolean, now: Millis): void {
    const downtime = this.#downtime;
    const limitMs = this.#deregisterAfterMs;
    if (!isDown || limitMs === 0) return downtime.reset();
    downtime.run(now);
    const downUntil = downtime.endsAt(limitMs);
    if (now < downUntil) {
      if (now >= downtime.savesAt(limitMs)) downtime.save(now);
      return;
    }
    // A pause may have hidden the cluster's recovery, so only a new check or a new wait for a heartbeat can prove it down.
    if (this.#settledAt >= downUntil) return;
    const { healthCheck, ttlMs } = this.record;
    const wasPaused = now - downUntil > PAUSE_MS;
    downtime.save(now);
    downtime.postpone(now + (wasPaused ? Math.min(RETURN_MS, ttlMs ?? 0) : 0));
    if (healthCheck) this.#nextCheckAt = Math.min(this.#nextCheckAt, now);
  }

  #loadRefreshMs(pacer: LoadPacer): DurationMs {
    if (this.#isLoadUnknown || this.#load.affectsRouting(this.record)) return LOAD_REFRESH_MS;
    return this.#load.isUnpublished(this.record) ? pacer.minorRefreshMs : Number.POSITIVE_INFINITY;
  }

  #scheduleLoad(pacer: LoadPacer, now: Millis): void {
    this.#loadRefreshAt = this.#publishedAt + this.#loadRefreshMs(pacer);
    if (!this.#load.hasMoved(this.record) && now < this.#loadRefreshAt) this.#loadDueAt = null;
    else if (this.#load.hasBecomeFull(this.record)) this.#loadDueAt = now;
    else this.#loadDueAt ??= pacer.schedule(now);
  }

  #passTime(now: Millis, hubLateAt: Millis): void {
    this.secondOpinion?.passTime(now);
    if (now >= this.#heartbeatBy && !this.#health.heartbeatIsMissed) {
      this.#health.missed(`${NO_HEARTBEAT} for ${this.record.ttlMs} ms`);
      // The heartbeats may return before the service does.
      if (!this.record.healthCheck) this.suspect(now);
    }
    if (this.#check && now >= this.#check.giveUpAt) {
      this.checked(this.#check.token, { kind: "timeout" }, now, hubLateAt);
    }
  }

  /** Applies the new state, subject to flap damping. Returns the updated record, or null if nothing visible changes. */
  #show(verdict: Verdict, now: Millis): ClusterRecord | null {
    const wanted = this.#wanted(verdict, now);
    const old = this.record;
    const mayImprove = this.#damper.mayImprove(now);
    let held = false;
    let damped = false;
    const services = old.services.map((service, i) => {
      const healthy = this.#services[i]?.healthy ?? true;
      if (healthy === service.healthy) return service;
      if (healthy && !mayImprove) held = true;
      else damped = true;
      return { ...service, healthy: healthy && mayImprove };
    });
    let { state } = old;
    if (wanted.state !== old.state) {
      const byHealth = isHealthState(wanted.state) && isHealthState(old.state);
      if (!byHealth) state = wanted.state;
      else if (isWorse(wanted.state, old.state) || mayImprove) {
        state = wanted.state;
        damped = true;
      } else held = true;
    }
    if (!held && this.#heldUntil < Number.POSITIVE_INFINITY && !damped) this.#damper.relapsed(now);
    this.#heldUntil = held ? this.#damper.improvesAt(now) : Number.POSITIVE_INFINITY;
    if (damped) this.#damper.spend(now);
    const maintenance = this.#maintenance;
    const directed = this.#directedAt !== old.directedAt || !sameWindow(maintenance, old.maintenance);
    if (state === old.state && !damped && !directed) return null;
    const changed = state === old.state ? null : { state, reason: wanted.reason, stateSince: now };
    const returns = changed && carries(state) && !carries(old.state);
    const rampUntil = returns ? { rampUntil: now + this.#config.rampUpMs } : null;
    return { ...old, services, maintenance, ...changed, ...rampUntil };
  }

  #wanted(verdict: Verdict, now: Millis): { readonly state: ClusterState; readonly reason: string } {
    const maintenance = this.#maintenance;
    if (maintenance && maintenance.startsAt <= now && now < maintenance.endsAt)
      return { state: "maintenance", reason: "maintenance by plan" };
    if (this.#draining) return { state: "draining", reason: "drained by request" };
    return verdict;
  }

  #announce(record: ClusterRecord, now: Millis, priority: Priority): Announcement {
    const loaded = this.#load.over(record);
    const checkRttMs = this.#rttToPublish(now);
    const rttMoved = checkRttMs !== this.record.checkRttMs;
    if (rttMoved) this.#rttPublishedAt = now;
    // Store a changed round-trip time too, because the first measurements after a restart are too high.
    const durable =
      priority !== "bulk" ||
      rttMoved ||
      now - this.#storedAt >= LOAD_REFRESH_MS ||
      (isLoaded(loaded) && !isLoaded(this.record));
    this.record = {
      ...loaded,
      checkRttMs,
      draining: this.#draining,
      directedAt: this.#directedAt,
      verified: this.#verified,
      downMs: this.#downtime.savedMs,
      checkViews: this.#views(),
      // An adopted cluster keeps the previous owner's timestamp until it is verified.
      updatedAt: this.#verified ? now : record.updatedAt,
    };
    this.#publishedAt = now;
    this.#isLoadUnknown = false;
    this.#isFirstLoad = false;
    this.#loadDueAt = null;
    this.#loadRefreshAt = Number.POSITIVE_INFINITY;
    if (durable) this.#storedAt = now;
    return { record: this.record, priority, durable };
  }

  #verdictOfChecks(): Verdict {
    const own = this.#health.ownVerdict;
    if (this.secondOpinion) return this.secondOpinion.weigh(own, this.#self.hubId);
    // A missed heartbeat says more than a probe that may not have reached the cluster.
    const isProbed = this.#endpoint.refuses || !this.#health.heartbeatIsMissed;
    return (isProbed ? this.#endpoint.verdict : null) ?? own;
  }

  #views(): ClusterRecord["checkViews"] {
    const other = this.secondOpinion?.view;
    const { state, reason } = this.#health.ownVerdict;
    if (!other || state !== "critical" || !reason.startsWith(BY_CHECK)) return null;
    const { hubId, region } = this.#self;
    return [{ hubId, region, passes: false, detail: reason.slice(BY_CHECK.length) }, other];
  }

  #rttToPublish(now: Millis): DurationMs | null {
    const published = this.record.checkRttMs;
    const measured = this.#health.checkRttMs;
    if (!shouldPublishRtt(published, measured, this.#rttPublishedAt, now, this.#beat.rests)) return published;
    return measured;
  }

  #expectHeartbeat(now: Millis): void {
    const { ttlMs } = this.record;
    this.#heartbeatBy = ttlMs === null ? Number.POSITIVE_INFINITY : now + ttlMs;
  }
}

const NEVER: Maintenance = { startsAt: Number.POSITIVE_INFINITY, endsAt: Number.POSITIVE_INFINITY };

/** True for a static registration, which has neither heartbeats nor health checks and will not be repeated. */
function isStatic({ ttlMs, healthCheck }: ClusterRecord): boolean {
  return ttlMs === null && !healthCheck;
}

/** True if a cluster in this state may receive traffic. */
export function carries(state: ClusterState): boolean {
  return state === "passing" || state === "warning";
}

function isHealthState(state: ClusterState): state is HealthState {
  return state !== "draining" && state !== "maintenance";
}

export function isLoaded({ load, inFlight, services }: ClusterRecord): boolean {
  return load > 0 || inFlight > 0 || services.some((service) => service.load > 0);
}

/** Clears the outdated loads of a record read from storage. */
export function withoutLoad(record: ClusterRecord): ClusterRecord {
  return {
    ...record,
    load: 0,
    inFlight: 0,
    services: record.services.map((service) => ({ ...service, load: 0, demand: 0 })),
  };
}

function sameWindow(a: Maintenance | null, b: Maintenance | null): boolean {
  return a?.startsAt === b?.startsAt && a?.endsAt === b?.endsAt;
}
