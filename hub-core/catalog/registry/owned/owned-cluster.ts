/** One cluster that this hub owns. Tracks its heartbeats and health checks, and decides what to publish. */

import { checkFaults, type Ejection, type EndpointFault } from "../../../base/checks/endpoints.ts";
import type { CheckOutcome } from "../../../base/checks/outcome.ts";
import { PASSES_IN_WINDOW, revealFailure } from "../../../base/checks/window.ts";
import type { HubConfig, RegistryConfig } from "../../../base/config/hub-config.ts";
import { canonical } from "../../../base/json/canonical-json.ts";
import type { LocalHealth } from "../../../base/load/local-health.ts";
import type { Random } from "../../../base/random.ts";
import { AGENT_LEAVES } from "../../../base/time/agent-silence.ts";
import { Beat } from "../../../base/time/beat.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import {
  type ClusterRecord,
  type ClusterState,
  type OfferedService,
  packedCluster,
} from "../../../base/wire/catalog.ts";
import { REASONS } from "../../../base/wire/causes.ts";
import type { Decisions } from "../../../base/wire/decisions.ts";
import type { Priority } from "../../../base/wire/record-kind.ts";
import { decisionsOf, withDecisions } from "../conversion/records.ts";
import { type Checker, type Checking, checkersFor } from "../health/checker.ts";
import {
  type HealthState,
  type HealthVerdict,
  isWorse,
  servicesVerdict,
  verdictIn,
  worstOf,
} from "../health/cluster-health.ts";
import { ClusterLoad, type HeartbeatReport, reportOn } from "../health/cluster-load.ts";
import { Downtime, RETURN_MS } from "../health/downtime.ts";
import { FailingEndpoints, reportedByAgent } from "../health/failing-endpoints.ts";
import { FlapDamper } from "../health/flap-damper.ts";
import { HeartbeatWait } from "../health/heartbeat-wait.ts";
import { LOAD_REFRESH_MS, type LoadPacer } from "../health/load-pacer.ts";
import { absenceStart, rampEnd } from "../health/ramp-up.ts";
import { hasSameEnds, shouldPublishRtt } from "../health/round-trip.ts";
import { isLoaded, type LoadLevels, levelsOf, needsWrite, withoutLoad } from "../health/stored-load.ts";
import { DRAINED, IN_MAINTENANCE } from "../merged/cluster-index.ts";
import { drainedBy, isInstanceDraining } from "../model/merge.ts";
import { currentWindow, isOpen, isSamePeriod, windowsOf } from "../model/windows.ts";

export interface Announcement {
  readonly record: ClusterRecord;
  readonly priority: Priority;
  readonly durable: boolean;
}

/** The parts of its hub that a cluster uses. */
export interface Surroundings {
  readonly health: LocalHealth;
  readonly pacer: LoadPacer;
  /** See `ClusterLoad.passTime`. */
  hasOverflow(service: string): boolean;
  mayDeregister(record: ClusterRecord): boolean;
}

/** Minimum interval between publications when only the reason for a cluster's unhealthy state has changed. */
const REASON_REFRESH_MS = 10_000;
/** A time further in the future than this comes from a clock that was wrong. */
const CLOCK_ERROR_MS: DurationMs = 5_000;
const AGENT_MISSING: HealthVerdict = { state: "critical", reason: REASONS.agent, cause: "agent" };
const REPORTED: EndpointFault = { reason: REASONS.report, cause: "report", ejected: "" };

export class OwnedCluster {
  /** The record as last published. */
  record: ClusterRecord;
  /** Empty if the cluster has neither a health check nor an HTTP endpoint. */
  checkers: readonly Checker[];
  readonly #config: RegistryConfig;
  readonly #checking: Checking;
  #damper: FlapDamper;
  readonly #failing: FailingEndpoints;
  /** The endpoints that the last heartbeat reported as failing. */
  #reported: readonly string[];
  #missedHeartbeat: HealthVerdict | null;
  /** After a failure, another service may get the address and pass the check. Only the agent can rule that out. */
  #awaitsAgent: boolean;
  #hasFailedSinceHeartbeat: boolean;
  #load: ClusterLoad;
  #services: readonly OfferedService[];
  /** A window is kept after its end, because the clock may be ahead. */
  #decisions: Decisions;
  #hasNewDecisions = false;
  #heartbeat: HeartbeatWait;
  /** The time of the last heartbeat or repeated registration that this hub has received since its start. */
  #heardAt: Millis | null = null;
  readonly #heldSince: Millis;
  readonly #downtime: Downtime;
  #settledAt: Millis;
  #verified: boolean;
  /** Until this time, an early adoption lets probes confirm a cluster that has no health check. */
  #earlyUntil: Millis;
  #heldUntil: Millis = Number.POSITIVE_INFINITY;
  #publishedAt: Millis;
  #rttPublishedAt: Millis = Number.NEGATIVE_INFINITY;
  #storedLevels: LoadLevels = null;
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
    this.record = record.stateSince > now + CLOCK_ERROR_MS ? { ...record, stateSince: now, rampUntil: null } : record;
    this.#config = config;
    this.#checking = {
      hub: hub.hub,
      registry: config,
      beat: new Beat(hub.network.restMs),
      random,
      record: () => this.record,
    };
    this.checkers = checkersFor(record, this.#checking);
    this.#damper = new FlapDamper(config.flapWindowMs, now);
    this.#failing = new FailingEndpoints(config.flapWindowMs);
    // An inherited ejection ends, unless this hub knows of it too.
    if (checkFaults(record).length < record.failingEndpoints.length) this.#failing.heldUntil = now;
    this.#reported = reportedByAgent(record);
    const last = verdictIn(revealFailure(record));
    // Without health checks, a critical state counts as a missed heartbeat, so that a heartbeat or a probe can clear it.
    const inherited = !record.healthCheck && last.state === "critical" ? last : null;
    this.#missedHeartbeat = record.cause === "heartbeat" ? overdue(record) : inherited;
    this.#awaitsAgent = record.agent === "awaited";
    this.#hasFailedSinceHeartbeat = this.#awaitsAgent;
    this.#verified = record.verified;
    this.#load = new ClusterLoad(record, now);
    this.#services = record.services;
    this.#decisions = decisionsOf(record);
    this.#downtime = new Downtime(record.downMs);
    this.#heldSince = now;
    this.#earlyUntil = now;
    this.#settledAt = now;
    this.#publishedAt = now;
    this.#heartbeat = new HeartbeatWait(record.ttlMs, now);
    const isSilent = isStatic(record) && revealFailure(record).state === "critical";
    for (const checker of this.checkers)
      if (checker.verdict || isSilent) checker.checkBy(now + Math.floor(random.float() * checkWithinMs));
  }

  /** Call for a cluster that was read from storage. If `stored` has a load, other hubs may hold one too. */
  restored(stored: ClusterRecord, now: Millis): void {
    this.#isLoadUnknown = isLoaded(stored);
    this.#storedLevels = levelsOf(stored);
    this.#load.recall(stored, now);
    if (this.#isLoadUnknown) this.#loadRefreshAt = now + LOAD_REFRESH_MS;
    // The cluster may have recovered while its hub was down, so it first gets time to show that.
    this.#downtime.postpone(now + Math.min(RETURN_MS, this.#deregisterAfterMs));
  }

  /** Call for a cluster that was adopted before `dueAt`. The sender of its heartbeats keeps that time to find this hub. */
  adoptedEarly(dueAt: Millis, now: Millis): void {
    this.#earlyUntil = dueAt;
    this.#heartbeat = new HeartbeatWait(this.record.ttlMs, dueAt);
    for (const checker of this.checkers) if (checker.probe && !checker.verdict) checker.tryOut(now);
  }

  /** The requests in flight as last reported, even if that is not published yet. */
  get inFlight(): number {
    return this.#load.over(this.record).inFlight;
  }

  /** Applies a repeated registration. It replaces the cluster's definition and keeps its health. */
  replace(record: ClusterRecord, now: Millis): void {
    const isOtherCheck =
      !record.healthCheck !== !this.record.healthCheck ||
      canonical(record.checkOptions) !== canonical(this.record.checkOptions);
    const moved = !hasSameEnds(record, this.record);
    // A new instance must not wait because an earlier one has failed.
    if (record.agent !== "none" && record.registeredAt !== this.record.registeredAt)
      this.#damper = new FlapDamper(this.#config.flapWindowMs, now);
    this.record = moved ? { ...record, checkRttMs: null } : record;
    this.decide(decisionsOf(record));
    this.#verified = true;
    this.#load = new ClusterLoad(record, now);
    this.#services = record.services;
    this.#reported = reportedByAgent(record);
    const start: ClusterRecord = record.healthCheck ? this.record : { ...record, state: "passing", checkFailure: null };
    this.checkers = checkersFor(start, this.#checking, isOtherCheck ? [] : this.checkers);
    for (const checker of this.checkers) {
      if (moved) {
        checker.results?.moved();
        checker.running = null;
      }
      if (checker.probe?.heartbeat() ?? true) checker.checkBy(now);
    }
    if (record.declaredIn === 0) this.#heardAt = now;
    this.#showedLife(now);
  }

  heartbeat(report: HeartbeatReport, now: Millis): void {
    this.#heardAt = now;
    this.#verified = true;
    this.#load.report(report, now);
    this.#isFirstLoad ||= this.#isLoadUnknown;
    this.#isLoadUnknown = false;
    if (report.services)
      this.#services = this.#services.map((each) => ({
        ...each,
        healthy: reportOn(each.name, report).healthy ?? each.healthy,
      }));
    this.#reported = report.failingEndpoints ?? [];
    for (const checker of this.checkers) if (checker.probe?.heartbeat()) checker.suspect(now);
    this.#showedLife(now);
  }

  #showedLife(now: Millis): void {
    this.#downtime.reset();
    this.#missedHeartbeat = null;
    this.#hasFailedSinceHeartbeat = false;
    this.#heartbeat = new HeartbeatWait(this.record.ttlMs, now);
  }

  suspect(now: Millis): void {
    for (const checker of this.checkers) checker.suspect(now);
  }

  readiness(now: Millis): Readiness {
    const { state, reason } = this.#verdict();
    const passed = this.checkers.flatMap(({ results, passedAt }) => (results ? [passedAt] : []));
    const [failed] = this.checkers.flatMap(({ results, checkedAt }) =>
      results?.lastFault ? [{ failed_check: { reason: results.lastFault, age_ms: now - checkedAt } }] : [],
    );
    if (state === "critical") return { fault: reason, age_ms: 0, ...failed };
    if (passed.includes(null) || this.#endpointFaults().size > 0)
      return { fault: "an endpoint fails its check", age_ms: 0, ...failed };
    return { fault: null, age_ms: now - Math.min(now, ...(passed as Millis[])) };
  }

  /**
   * True if this hub knows the cluster better than the hub that has adopted it. After a restart or a pause of this hub,
   * its own record is only a memory.
   */
  knowsBetter(adopted: ClusterRecord, now: Millis, { deafAt }: LocalHealth): boolean {
    const { ttlMs, healthCheck } = this.record;
    const isRecent = (at: Millis | null, ms: DurationMs): boolean => at !== null && at >= Math.max(now - ms, deafAt);
    const wasRunning = this.#wasRunningAt(adopted.stateSince, deafAt);
    if (isStatic(this.record)) return wasRunning;
    // The adopter's checks pass too, but only the adopter has seen them fail. Another service may have the address now.
    const lacksOnlyAgent = adopted.agent === "awaited" && !revealFailure(adopted).checkFailure;
    if (lacksOnlyAgent && !wasRunning && !isRecent(this.#heardAt, now - adopted.stateSince)) return false;
    if (ttlMs !== null && !isRecent(this.#heardAt, ttlMs)) return false;
    if (!healthCheck) return true;
    return this.checkers.some(({ passedAt }) => isRecent(passedAt, 2 * healthCheck.intervalMs + healthCheck.timeoutMs));
  }

  #wasRunningAt(at: Millis, deafAt: Millis): boolean {
    return Math.max(this.#heldSince, deafAt) < at;
  }

  decide(decisions: Decisions): void {
    this.#decisions = decisions;
    this.#hasNewDecisions = true;
  }

  /** Returns whether the ejections have changed. */
  setEjected(all: readonly Ejection[]): boolean {
    const before = this.#failing.ejected;
    this.#failing.ejected = all.filter(({ clusterId }) => clusterId === this.record.clusterId);
    return JSON.stringify(before) !== JSON.stringify(this.#failing.ejected);
  }

  /** `adopted` is the record of a blind adoption, if there is one. */
  reclaim(incarnation: number, adopted: ClusterRecord | undefined, now: Millis, { deafAt }: LocalHealth): void {
    this.record = { ...this.record, incarnation };
    if (!adopted) return;
    if (!carries(adopted.state) && this.record.state !== "maintenance") this.#rampUpAfter(adopted, now);
    // Nothing else would test what the other hub has found.
    if (isStatic(this.record)) this.suspect(now);
    // Checks cannot show whether the adopter fails to reach the cluster, or another service has just got its address.
    const { agent, stateSince } = adopted;
    if (agent !== "awaited" || this.#wasRunningAt(stateSince, deafAt) || (this.#heardAt ?? 0) >= stateSince) return;
    this.#awaitsAgent = true;
    this.#hasFailedSinceHeartbeat = true;
  }

  /** A stored record does not show that the cluster went out of use while this hub was down. */
  #rampUpAfter(absent: ClusterRecord, now: Millis): void {
    const stateSince = this.#heldSince;
    const rampUntil = rampEnd(absent, stateSince, this.#config.rampUpMs);
    if (Math.max(absent.stateSince, this.record.stateSince) < stateSince && now < rampUntil)
      this.record = { ...this.record, stateSince, rampUntil };
  }

  /** Records a check result. Returns false if the check is obsolete. */
  checked(token: number, outcome: CheckOutcome, now: Millis, health: LocalHealth): boolean {
    const checker = this.checkers.find(({ running }) => running?.token === token);
    if (!checker) return false;
    const hasResponded = checker.checked(outcome, now, health);
    const hasPassed = hasResponded && !checker.results?.lastCheckFailed;
    this.#hasFailedSinceHeartbeat ||= !hasPassed;
    if (!hasResponded) return true;
    if (checker.results) {
      this.#verified ||= hasPassed;
      if (!hasPassed || !this.#awaitsAgent) this.#downtime.reset();
      return true;
    }
    // Only a heartbeat ends the wait for one. The probes go on, because the service may die before that.
    if (this.#isOverdue) checker.suspect(now);
    else this.#missedHeartbeat = null;
    if (now < this.#earlyUntil && this.#heardAt === null) {
      this.#verified = true;
      if (this.record.ttlMs !== null) checker.checkBy(now + this.record.ttlMs);
    }
    return true;
  }

  /** True if the cluster has been down for long enough to be deregistered. Call `settle` first. */
  isAbandoned(now: Millis): boolean {
    const downUntil = this.#downtime.endsAt(this.#deregisterAfterMs);
    const isConfirmed = ({ probe, unansweredAt, passedAt }: Checker): boolean =>
      probe !== null || unansweredAt >= downUntil || (this.#awaitsAgent && (passedAt ?? 0) >= downUntil);
    return now >= downUntil && this.checkers.every(isConfirmed);
  }

  /** True if only a report of the agent is missing. An instance that drains is about to leave, and is not asked. */
  get wantsAgent(): boolean {
    if (!this.#awaitsAgent || this.#verdict() !== AGENT_MISSING) return false;
    return !isInstanceDraining(this.#decisions, this.record.registeredAt);
  }

  /** Updates the state and returns the record to publish, if any. */
  settle(now: Millis, { health, pacer, hasOverflow, mayDeregister }: Surroundings): Announcement | null {
    const { state, rampUntil } = this.record;
    // No heartbeat has confirmed the stored demand.
    if (this.#isLoadUnknown && now >= this.#loadRefreshAt) this.#load = new ClusterLoad(withoutLoad(this.record), now);
    this.#load.passTime(!this.#isLoadUnknown && carries(state) && now >= (rampUntil ?? 0), hasOverflow, now);
    this.#passTime(now, health);
    // An adopted cluster that fails its check is verified only when its failure is decided. It would otherwise get
    // clients with its last known state.
    const best = this.#best;
    this.#verified ||= best?.secondOpinion?.isHolding === false && !best.results?.undecided;
    // Nothing else would ever verify a static cluster that this hub cannot reach.
    this.#verified ||= isStatic(this.record) && now >= this.#earlyUntil;
    const hasFailed = Boolean(best?.verdict?.failure) || (this.#awaitsAgent && this.#hasFailedSinceHeartbeat);
    this.#awaitsAgent = hasFailed && this.record.agent !== "none";
    const verdict = this.#verdict();
    this.#hasNewDecisions ||= !this.#showsWindowAt(now);
    const shown = this.#show(verdict, now);
    // The last check may have met a restart during the drain, and the next one may be half a minute away.
    const hasReturned = shown !== null && !isHealthState(this.record.state) && isHealthState(shown.state);
    if (hasReturned && (shown.state === "critical" || this.#endpointFaults().size > 0)) this.suspect(now);
    const failure = verdict.state === "critical" ? faultOf(verdict) : null;
    const failingEndpoints = this.#failing.next(shown ?? this.record, () => this.#endpointFaults(), failure, now);
    // An operator may have stopped the cluster on purpose. An instance that died during its own drain will not return.
    const isExpected = this.#decisions.drain.isOn || this.#isInWindow(now);
    this.#countDowntime(verdict.state === "critical" && !isExpected && mayDeregister(this.record), now, health);
    this.#settledAt = now;
    const record = withHealthInWindow(this.#explained(shown ?? this.record, verdict), verdict);
    if (failingEndpoints) return this.#announce({ ...record, failingEndpoints }, now, "urgent");
    if (record.extension !== this.record.extension) return this.#announce(record, now, "urgent");
    if (shown || this.#verified !== record.verified) return this.#announce(record, now, "urgent");
    const hasNewCause = record.cause !== this.record.cause || this.#awaitsAgent !== (record.agent === "awaited");
    if (hasNewCause || this.#downtime.savedMs !== record.downMs) return this.#announce(record, now, "normal");
    const mayRefresh = now >= this.#publishedAt + REASON_REFRESH_MS;
    if (mayRefresh && (record !== this.record || canonical(this.#views()) !== canonical(record.checkViews)))
      return this.#announce(record, now, "normal");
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
    const downUntil = this.#downtime.endsAt(this.#deregisterAfterMs);
    return Math.min(
      this.#isOverdue ? Number.POSITIVE_INFINITY : this.#heartbeat.endsAt,
      ...this.checkers.map((checker) => checker.wakeAt()),
      this.#nextWindowChange(),
      !this.#verified && isStatic(this.record) ? this.#earlyUntil : Number.POSITIVE_INFINITY,
      this.#failing.heldUntil,
      this.#heldUntil,
      this.#load.wakeAt,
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

  #countDowntime(isDown: boolean, now: Millis, health: LocalHealth): void {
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
    const wasPaused = health.deafAt >= downUntil;
    downtime.save(now);
    downtime.postpone(now + (wasPaused ? Math.min(RETURN_MS, ttlMs ?? 0) : 0));
    if (healthCheck) for (const checker of this.checkers) checker.checkBy(now);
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

  #passTime(now: Millis, health: LocalHealth): void {
    if (!this.#isOverdue && this.#heartbeat.isOver(now, health)) {
      this.#missedHeartbeat = overdue(this.record);
      // The heartbeats may return before the service does.
      if (!this.record.healthCheck) this.suspect(now);
    }
    for (const { secondOpinion, running } of this.checkers) {
      secondOpinion?.passTime(now);
      if (running && now >= running.giveUpAt) this.checked(running.token, { kind: "timeout" }, now, health);
    }
  }

  /** Applies the new state, subject to flap damping. Returns the updated record, or null if nothing visible changes. */
  #show(verdict: HealthVerdict, now: Millis): ClusterRecord | null {
    const wanted = this.#wanted(verdict, now);
    const old = this.record;
    // An agent often sees a recovery just before the hub does. Its report must not use up what the cluster's return needs.
    const steps = old.state === "critical" && wanted.state === "critical" ? 2 : 1;
    const mayImprove = this.#damper.mayImprove(now, steps);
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
    this.#heldUntil = held ? this.#damper.improvesAt(now, steps) : Number.POSITIVE_INFINITY;
    if (damped) this.#damper.spend(now);
    if (state === old.state && !damped && !this.#hasNewDecisions) return null;
    const changed = state === old.state ? null : { state, reason: wanted.reason, stateSince: now };
    let { rampUntil } = old;
    if (carries(state) !== carries(old.state))
      rampUntil = carries(state) ? rampEnd(old, now, this.#config.rampUpMs) : absenceStart(old, now);
    const { reason } = state === "draining" ? wanted : old;
    return { ...old, services, reason, ...changed, rampUntil };
  }

  /** Gives the record the reason and the cause of its state. While flap damping holds a state, they stay as they were. */
  #explained(record: ClusterRecord, verdict: HealthVerdict): ClusterRecord {
    const isUnhealthy = record.state === "critical" || record.state === "warning";
    const basis = isUnhealthy && record.state === verdict.state ? verdict : verdictIn(record);
    const found = isUnhealthy && basis.cause !== "heartbeat" ? basis.cause : null;
    const cause = this.#isOverdue ? "heartbeat" : found;
    const { reason, failure: checkFailure = null } = basis;
    const isSame = reason === record.reason && cause === record.cause && checkFailure === record.checkFailure;
    return isSame ? record : { ...record, reason, cause, checkFailure };
  }

  get #isOverdue(): boolean {
    return this.#missedHeartbeat?.cause === "heartbeat";
  }

  #wanted(verdict: HealthVerdict, now: Millis): { readonly state: ClusterState; readonly reason: string } {
    if (this.#isInWindow(now)) return { state: "maintenance", reason: IN_MAINTENANCE };
    const by = drainedBy(this.#decisions, this.record.registeredAt);
    return by ? { state: "draining", reason: by === "instance" ? AGENT_LEAVES : DRAINED } : verdict;
  }

  #isInWindow(now: Millis): boolean {
    return windowsOf(this.#decisions.window).some((window) => isOpen(window, now));
  }

  #showsWindowAt(now: Millis): boolean {
    const { state, maintenance } = this.record;
    const current = currentWindow(this.#decisions.window, now);
    return isSamePeriod(maintenance, current) && (state === "maintenance") === this.#isInWindow(now);
  }

  #nextWindowChange(): Millis {
    if (!this.#showsWindowAt(this.#settledAt)) return this.#settledAt;
    const times = windowsOf(this.#decisions.window).flatMap(({ startsAt, endsAt }) => [startsAt, endsAt]);
    return Math.min(...times.filter((time) => time > this.#settledAt));
  }

  #announce(record: ClusterRecord, now: Millis, priority: Priority): Announcement {
    const loaded = this.#load.over(record);
    const checkRttMs = this.#rttToPublish(now);
    const rttMoved = checkRttMs !== this.record.checkRttMs;
    if (rttMoved) this.#rttPublishedAt = now;
    const storesLoad = needsWrite(this.#storedLevels, loaded) || (this.#isLoadUnknown && !isLoaded(loaded));
    // Store a changed round-trip time too, because the first measurements after a restart are too high.
    const durable = priority !== "bulk" || rttMoved || storesLoad;
    this.record = packedCluster.pack(withDecisions(loaded, this.#decisions, now), {
      checkRttMs,
      verified: this.#verified,
      agent: record.agent === "none" ? "none" : this.#awaitsAgent ? "awaited" : "known",
      downMs: this.#downtime.savedMs,
      checkViews: this.#views(),
      // An adopted cluster keeps the previous owner's timestamp until it is verified.
      updatedAt: this.#verified ? now : record.updatedAt,
    });
    this.#publishedAt = now;
    this.#hasNewDecisions = false;
    this.#isLoadUnknown = false;
    this.#isFirstLoad = false;
    this.#loadDueAt = null;
    this.#loadRefreshAt = Number.POSITIVE_INFINITY;
    if (durable) this.#storedLevels = levelsOf(loaded);
    return { record: this.record, priority, durable };
  }

  /** A cluster is as healthy as its best endpoint. */
  get #best(): Checker | undefined {
    let [best] = this.checkers;
    for (const checker of this.checkers)
      if (isWorse(best?.verdict?.state ?? "passing", checker.verdict?.state ?? "passing")) best = checker;
    return best;
  }

  #verdict(): HealthVerdict {
    // A missed heartbeat says more than a probe that may not have reached the cluster.
    const counts = this.#missedHeartbeat === null || this.checkers.every(({ probe }) => probe?.refuses ?? true);
    const reason = this.record.ttlMs === null ? "registered" : "heartbeats arrive";
    const ofChecks = (counts ? this.#best?.verdict : null) ?? { state: "passing", reason, cause: null };
    const ofAgent = this.#awaitsAgent ? AGENT_MISSING : null;
    return worstOf(ofChecks, this.#missedHeartbeat, servicesVerdict(this.#services), ofAgent);
  }

  /** The reasons for which endpoints should get no clients, by their URLs. */
  #endpointFaults(): Map<string, EndpointFault> {
    const faults = new Map(this.#reported.map((url) => [url, REPORTED]));
    for (const { verdict, endpoints } of this.checkers)
      if (verdict?.state === "critical") for (const url of endpoints) faults.set(url, faultOf(verdict));
    return faults;
  }

  #views(): ClusterRecord["checkViews"] {
    return this.#best?.views ?? null;
  }

  #rttToPublish(now: Millis): DurationMs | null {
    const published = this.record.checkRttMs;
    const measured = this.#best?.results?.checkRttMs ?? null;
    if (!shouldPublishRtt(published, measured, this.#rttPublishedAt, now, this.#checking.beat.rests)) return published;
    return measured;
  }
}

/** Returns the same record if only the text of the reason has changed, because that is not worth a publication. */
function withHealthInWindow(
  record: ClusterRecord,
  { state, reason, cause, failure = null }: HealthVerdict,
): ClusterRecord {
  const health = state === "critical" ? { state, reason, cause, failure } : PASSES_IN_WINDOW;
  const old = record.extension.healthInWindow;
  const next = record.state === "maintenance" ? health : null;
  if (old?.state === next?.state && old?.cause === next?.cause && !old?.failure === !next?.failure) return record;
  return { ...record, extension: { ...record.extension, healthInWindow: next } };
}

function overdue({ ttlMs }: ClusterRecord): HealthVerdict {
  return { state: "critical", reason: `${REASONS.heartbeat} for ${ttlMs} ms`, cause: "heartbeat" };
}

function faultOf({ reason, cause }: HealthVerdict): EndpointFault {
  return { reason, cause: cause ?? "service", ejected: "" };
}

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

/** The health that the state of a drained cluster hides. */
export interface Readiness {
  readonly fault: string | null;
  /** Every endpoint has passed a check that began within this time. It is 0 if hubs run no check. */
  readonly age_ms: DurationMs;
  /** Set if the last check of an endpoint has failed. */
  readonly failed_check?: { readonly reason: string; readonly age_ms: DurationMs } | undefined;
}
