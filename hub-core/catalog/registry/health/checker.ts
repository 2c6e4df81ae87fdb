/** Schedules and judges the requests to one URL of a cluster: its health check, or else probes of an endpoint. */

import { checkedUrls, endpointFault } from "../../../base/checks/endpoints.ts";
import {
  type CheckOutcome,
  checkProblem,
  type HttpCheck,
  isFromService,
  isRefused,
  ranOutOfTime,
} from "../../../base/checks/outcome.ts";
import { revealFailure } from "../../../base/checks/window.ts";
import type { HubConfig } from "../../../base/config/hub-config.ts";
import { type LocalHealth, MAX_EXCUSES } from "../../../base/load/local-health.ts";
import type { Random } from "../../../base/random.ts";
import type { Beat } from "../../../base/time/beat.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { REASONS } from "../../../base/wire/causes.ts";
import { CheckResults, type HealthVerdict } from "./cluster-health.ts";
import { EndpointProbe, probedUrls } from "./endpoint-probe.ts";
import { SecondOpinion } from "./second-opinion.ts";

/** Delay of the next check while the state is about to change. It is shorter after a refused connection. */
const RECHECK_MS = 1_000;
const RECHECK_REFUSED_MS = 250;
/** That delay lets a brief fault pass. A check that has itself taken this long is repeated at once. */
const BRIEF_FAULT_MS = 5_000;
const CHECK_JITTER = 0.1;
/** If the runner reports no result within the check's timeout plus this, a timeout is assumed. */
const CHECK_GRACE_MS = 5_000;
/** A timeout reported this late indicates that the hub was busy, and the response may have arrived in time. */
const LATE_REPORT_MS = 250;
/** A check counts as hung after this time, or after twice the cluster's round trip if that is longer. */
const HUNG_AFTER_MS = 250;

/** The dependencies that the checkers of a cluster share. */
export interface Checking extends Pick<HubConfig, "hub" | "registry"> {
  readonly beat: Beat;
  readonly random: Random;
  record(): ClusterRecord;
}

/** The URLs that a hub checks or probes, each with the endpoints that fail with it. */
export function checkedUrlsOf({ healthCheck, endpoints }: ClusterRecord): ReadonlyMap<string, readonly string[]> {
  return healthCheck
    ? checkedUrls(
        healthCheck.url,
        endpoints.map(({ url }) => url),
      )
    : new Map(probedUrls(endpoints).map((url) => [url, [url]]));
}

/** One checker for each URL. Those of `kept` that are still needed continue with their results. */
export function checkersFor(record: ClusterRecord, shared: Checking, kept: readonly Checker[] = []): Checker[] {
  const { healthCheck, endpoints } = record;
  return Array.from(checkedUrlsOf(record), ([url, decided]) => {
    // While a cluster drains, only its endpoints show that it fails.
    const fault = endpointFault(record, decided[0] ?? (record.draining ? endpoints[0]?.url : null) ?? "");
    const failed = fault?.cause === (healthCheck ? "check" : "probe") && { reason: fault.reason, cause: fault.cause };
    const start: ClusterRecord = failed
      ? { ...record, ...failed, state: "critical", checkFailure: "down" }
      : revealFailure(record);
    const checker = kept.find((each) => each.url === url) ?? new Checker(url, start, shared);
    checker.endpoints = decided;
    return checker;
  });
}

interface RunningCheck {
  readonly token: number;
  readonly startedAt: Millis;
  /** From this time on, the check no longer keeps others from starting. */
  readonly hangsAt: Millis;
  readonly giveUpAt: Millis;
}

export class Checker {
  readonly url: string;
  /** The endpoints that fail with this URL. */
  endpoints: readonly string[] = [];
  /** Exactly one of the two is set. */
  readonly results: CheckResults | null;
  readonly probe: EndpointProbe | null;
  /** Null unless the health check fails. `OwnedClusters` sends its requests. */
  secondOpinion: SecondOpinion | null = null;
  /** When the latest check that got no response began. */
  unansweredAt: Millis = Number.NEGATIVE_INFINITY;
  /** When the last check began that has a result. */
  checkedAt: Millis = Number.NEGATIVE_INFINITY;
  running: RunningCheck | null = null;
  readonly #shared: Checking;
  #nextAt: Millis = Number.POSITIVE_INFINITY;
  #excused = 0;
  #hasTimedOut = false;
  /** True if the cluster was reported unreachable after the current check began. */
  #suspected = false;
  /** True if the next probe counts only if it succeeds. */
  #isTrial = false;
  #suspectCheckAt: Millis = Number.NEGATIVE_INFINITY;

  /** The state of `record` stands until there are results. */
  constructor(url: string, record: ClusterRecord, shared: Checking) {
    const { healthCheck } = record;
    this.url = url;
    this.#shared = shared;
    this.results =
      healthCheck && new CheckResults(shared.registry, { ...record, healthCheck: { ...healthCheck, url } });
    this.probe = healthCheck ? null : new EndpointProbe(record);
  }

  /** When the last check began, or null unless it has passed. */
  get passedAt(): Millis | null {
    return Number.isFinite(this.checkedAt) && !this.results?.lastCheckFailed ? this.checkedAt : null;
  }

  get request(): HttpCheck {
    const { healthCheck, checkOptions: options } = this.#shared.record();
    return { url: this.url, timeoutMs: healthCheck?.timeoutMs ?? this.#shared.registry.healthCheckTimeoutMs, options };
  }

  /** Time of the next check; Infinity while one is in progress or if none is planned. */
  get dueAt(): Millis {
    return this.running ? Number.POSITIVE_INFINITY : this.#nextAt;
  }

  /** Null if probes have found nothing wrong. */
  get verdict(): HealthVerdict | null {
    const own = this.results?.ownVerdict ?? this.probe?.verdict ?? null;
    return own && (this.secondOpinion?.weigh(own, this.#shared.hub.hubId) ?? own);
  }

  get views(): ClusterRecord["checkViews"] {
    const other = this.secondOpinion?.view;
    const own = this.results?.ownVerdict;
    if (!other || !own?.failure) return null;
    const { hubId, region } = this.#shared.hub;
    return [{ hubId, region, passes: false, detail: own.reason.slice(REASONS.check.length) }, other];
  }

  wakeAt(): Millis {
    const never = Number.POSITIVE_INFINITY;
    return Math.min(this.running?.giveUpAt ?? never, this.secondOpinion?.wakeAt() ?? never);
  }

  checkBy(at: Millis): void {
    this.#nextAt = Math.min(this.#nextAt, at);
  }

  /** Probes an endpoint that this hub has never reached. A failure may only mean that it has no route there. */
  tryOut(now: Millis): void {
    this.#isTrial = true;
    this.checkBy(now);
  }

  /** Handles a report that the cluster is unreachable by checking early, at most once per second. */
  suspect(now: Millis): void {
    this.#isTrial = false;
    this.#suspected = this.running !== null;
    if (this.#suspected) return;
    this.checkBy(Math.max(now, this.#suspectCheckAt + RECHECK_MS));
    this.#suspectCheckAt = this.#nextAt;
  }

  /** A hub that lags reads every response late, and more checks at once would add to its lag. */
  started(token: number, now: Millis, health: LocalHealth): void {
    const patienceMs = this.#hasTimedOut
      ? 0
      : Math.max(HUNG_AFTER_MS, 2 * (this.results?.checkRttMs ?? 0)) + 2 * health.lagMs(now);
    this.running = {
      token,
      startedAt: now,
      hangsAt: now + patienceMs,
      giveUpAt: now + this.request.timeoutMs + CHECK_GRACE_MS,
    };
  }

  /** Records the result of the running check, and returns whether the service has responded. */
  checked(outcome: CheckOutcome, now: Millis, health: LocalHealth): boolean {
    const { running: check, results } = this;
    if (!check) return false;
    this.running = null;
    this.#hasTimedOut = ranOutOfTime(outcome);
    const { record, registry, random, beat } = this.#shared;
    const { timeoutMs } = this.request;
    const intervalMs = record().healthCheck?.intervalMs ?? registry.healthCheckIntervalMs;
    const reportedLate = now < check.giveUpAt && now - check.startedAt - timeoutMs > LATE_REPORT_MS;
    const excused = (health.lateAt > check.startedAt || reportedLate) && this.#excused < MAX_EXCUSES;
    this.#excused = excused && ranOutOfTime(outcome) ? this.#excused + 1 : 0;
    if (this.#excused > 0) {
      this.#nextAt = now + Math.min(RECHECK_MS, intervalMs);
      return false;
    }
    if (!results) return this.#probed(outcome, intervalMs, now);
    const before = results.ownVerdict;
    results.checked(outcome, timeoutMs, excused);
    this.checkedAt = check.startedAt;
    if (results.lastCheckFailed) {
      this.secondOpinion ??= new SecondOpinion(before, now);
      this.secondOpinion.failed(now);
    } else if (results.ownVerdict.state !== "critical") this.secondOpinion = null;
    const isUnsent = outcome.kind === "refused" && outcome.fault === "unrelayed";
    if (!isFromService(outcome) && !isUnsent) this.unansweredAt = check.startedAt;
    const soon = isRefused(outcome) ? RECHECK_REFUSED_MS : RECHECK_MS;
    const isSettled = !(results.undecided || this.#suspected);
    const wait = isSettled ? intervalMs : Math.min(soon, intervalMs);
    this.#suspected = false;
    const waitMs = Math.max(1, Math.round(random.jitter(wait, CHECK_JITTER)));
    this.#nextAt = isSettled
      ? beat.within(waitMs, now, now + intervalMs / 2)
      : Math.min(now + waitMs, Math.max(now, check.startedAt + BRIEF_FAULT_MS));
    return isFromService(outcome);
  }

  #probed(outcome: CheckOutcome, intervalMs: DurationMs, now: Millis): boolean {
    const isIgnored = this.#isTrial && (outcome.kind !== "answered" || outcome.status >= 500);
    this.#isTrial = false;
    const finding = isIgnored
      ? "out-of-reach"
      : this.probe?.checked(outcome, checkProblem(outcome, this.url, this.request.timeoutMs));
    if (finding === "undecided") this.#nextAt = now + RECHECK_REFUSED_MS;
    else this.#nextAt = finding === "fails" ? now + intervalMs : Number.POSITIVE_INFINITY;
    return finding === "answers";
  }
}
