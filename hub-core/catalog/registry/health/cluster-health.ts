/**
 * Derives a cluster's health from health checks and heartbeats. The worse of the two wins. A refused connection counts
 * as two failures, because it shows that nothing is listening.
 */

import {
  type CheckOutcome,
  failureOf,
  type HttpCheck,
  isFromService,
  isRefused,
  judge,
} from "../../../base/checks/outcome.ts";
import type { RegistryConfig } from "../../../base/config/hub-config.ts";
import type { DurationMs } from "../../../base/types.ts";
import type { ClusterRecord, OfferedService } from "../../../base/wire/catalog.ts";
import { type Cause, type CheckFailure, REASONS } from "../../../base/wire/causes.ts";
import { RoundTrip } from "./round-trip.ts";

export type HealthState = "passing" | "warning" | "critical";

export interface HealthVerdict {
  readonly state: HealthState;
  readonly reason: string;
  /** The cause that `reason` describes. It does not count while the state is passing. */
  readonly cause: Cause | null;
  /** Set if checks or probes have made the state critical. */
  readonly failure?: CheckFailure | null;
}

type Thresholds = Pick<RegistryConfig, "unhealthyThreshold" | "healthyThreshold">;

const SEVERITY: Readonly<Record<HealthState, number>> = { passing: 0, warning: 1, critical: 2 };

/** The results of the checks at one URL. */
export class CheckResults {
  readonly #thresholds: Thresholds;
  readonly #check: Omit<HttpCheck, "timeoutMs">;
  #checks: HealthVerdict;
  #failures = 0;
  #badAnswers = 0;
  #successes = 0;
  #slowAnswers = 0;
  #rtt: RoundTrip;
  /** The fault that the last check has found, even if the state has not changed yet. */
  lastFault: string | null = null;

  constructor(thresholds: Thresholds, record: ClusterRecord) {
    this.#thresholds = thresholds;
    this.#check = { url: record.healthCheck?.url ?? "", options: record.checkOptions };
    // The reason of a drain or a window is no result of a check, and must not outlast them.
    const isOut = record.state === "draining" || record.state === "maintenance";
    this.#checks = verdictIn(isOut ? { ...record, reason: "registered" } : record);
    this.#rtt = new RoundTrip(record.checkRttMs);
  }

  /** Round-trip time of the checks, filtered to exclude queueing delay. */
  get checkRttMs(): number | null {
    return this.#rtt.baseMs;
  }

  /** The verdict of this hub's checks alone. */
  get ownVerdict(): HealthVerdict {
    return this.#checks;
  }

  get lastCheckFailed(): boolean {
    return this.#badAnswers > 0;
  }

  /** True if recent check results contradict the current state, so the next check should come soon. */
  get undecided(): boolean {
    return this.#checks.state === "critical" ? this.#successes > 0 : this.#badAnswers > 0;
  }

  /**
   * Records a check result. `excused` means that this hub was slow itself, so a slow response is not held against the
   * cluster.
   */
  checked(outcome: CheckOutcome, timeoutMs: DurationMs, excused = false): void {
    const counted = excused && outcome.kind === "answered" ? { ...outcome, latencyMs: 0 } : outcome;
    const { state, detail } = judge(counted, { ...this.#check, timeoutMs });
    const failure = state === "critical" ? failureOf(outcome, this.#check.options) : null;
    const answer: HealthVerdict = { state, reason: REASONS.check + detail, cause: "check", failure };
    this.lastFault = state === "critical" ? detail : null;
    if (outcome.kind === "answered" && isFromService(outcome)) this.#rtt.sample(outcome.latencyMs);
    if (answer.state === "critical") {
      this.#successes = 0;
      this.#badAnswers += 1;
      this.#failures += isRefused(outcome) ? 2 : 1;
      // A single failed check changes the state only if the threshold is 1.
      const enough = this.#badAnswers >= Math.min(2, this.#thresholds.unhealthyThreshold);
      if (enough && this.#failures >= this.#thresholds.unhealthyThreshold) this.#checks = answer;
      return;
    }
    this.#failures = 0;
    this.#badAnswers = 0;
    this.#successes += 1;
    this.#slowAnswers = answer.state === "warning" ? this.#slowAnswers + 1 : 0;
    if (this.#wavers(answer)) return;
    if (this.#checks.state !== "critical" || this.#successes >= this.#thresholds.healthyThreshold) {
      this.#checks = answer;
      this.#successes = 0;
    }
  }

  /** Applies the thresholds between passing and warning too, so that one slow response does not change the state. */
  #wavers(answer: HealthVerdict): boolean {
    const { unhealthyThreshold, healthyThreshold } = this.#thresholds;
    if (this.#checks.state === "passing") return answer.state === "warning" && this.#slowAnswers < unhealthyThreshold;
    return this.#checks.state === "warning" && answer.state === "passing" && this.#successes < healthyThreshold;
  }

  /** Resets the round-trip time after the cluster has moved. Its health is kept. */
  moved(): void {
    this.#rtt = new RoundTrip(null);
  }
}

/** Returns the worst verdict, and the first of equal ones. Load does not affect health. */
export function worstOf(first: HealthVerdict, ...others: readonly (HealthVerdict | null)[]): HealthVerdict {
  return others.reduce<HealthVerdict>(
    (worst, next) => (next && isWorse(next.state, worst.state) ? next : worst),
    first,
  );
}

export function isWorse(a: HealthState, b: HealthState): boolean {
  return SEVERITY[a] > SEVERITY[b];
}

/** Returns the verdict that a record implies for its checks. A drain, a window and an awaited agent count as passing. */
export function verdictIn({ state, reason, cause, checkFailure: failure, healthCheck }: ClusterRecord): HealthVerdict {
  if ((state !== "warning" && state !== "critical") || cause === "agent") return { state: "passing", reason, cause };
  return { state, reason, cause: failure ? (healthCheck ? "check" : "probe") : cause, failure };
}

export function servicesVerdict(services: readonly OfferedService[]): HealthVerdict | null {
  const sick = services.flatMap(({ name, healthy }) => (healthy ? [] : name));
  if (sick.length === 0) return null;
  // 80 UTF-16 code units take at most 240 bytes in UTF-8.
  const reason = (REASONS.service + sick.join(", ")).slice(0, 80);
  return { state: sick.length === services.length ? "critical" : "warning", reason, cause: "service" };
}
