/**
 * Derives a cluster's health from health checks and heartbeats. The worse of the two wins. A refused connection counts
 * as two failures, because it shows that nothing is listening.
 */

import { type CheckOutcome, type HttpCheck, isFromService, isRefused, judge } from "../../../base/checks/outcome.ts";
import type { RegistryConfig } from "../../../base/config/hub-config.ts";
import type { DurationMs } from "../../../base/types.ts";
import type { ClusterRecord, OfferedService } from "../../../base/wire/catalog.ts";
import { RoundTrip } from "./round-trip.ts";

export type HealthState = "passing" | "warning" | "critical";

export interface Verdict {
  readonly state: HealthState;
  readonly reason: string;
}

type Thresholds = Pick<RegistryConfig, "unhealthyThreshold" | "healthyThreshold">;

/** Begins the reason of every verdict that comes from health checks. */
export const BY_CHECK = "check: ";

const SEVERITY: Readonly<Record<HealthState, number>> = { passing: 0, warning: 1, critical: 2 };

/** The results of the checks at one URL. */
export class CheckResults {
  readonly #thresholds: Thresholds;
  readonly #check: Omit<HttpCheck, "timeoutMs">;
  #checks: Verdict;
  #failures = 0;
  #badAnswers = 0;
  #successes = 0;
  #slowAnswers = 0;
  #rtt: RoundTrip;

  constructor(thresholds: Thresholds, record: ClusterRecord) {
    this.#thresholds = thresholds;
    this.#check = { url: record.healthCheck?.url ?? "", options: record.checkOptions };
    this.#checks = { state: healthStateOf(record), reason: record.reason };
    this.#rtt = new RoundTrip(record.checkRttMs);
  }

  /** Round-trip time of the checks, filtered to exclude queueing delay. */
  get checkRttMs(): number | null {
    return this.#rtt.baseMs;
  }

  /** The verdict of this hub's checks alone. */
  get ownVerdict(): Verdict {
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
    const answer = { state, reason: `${BY_CHECK}${detail}` };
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
  #wavers(answer: Verdict): boolean {
    const { unhealthyThreshold, healthyThreshold } = this.#thresholds;
    if (this.#checks.state === "passing") return answer.state === "warning" && this.#slowAnswers < unhealthyThreshold;
    return this.#checks.state === "warning" && answer.state === "passing" && this.#successes < healthyThreshold;
  }

  /** Resets the round-trip time after the cluster has moved. Its health is kept. */
  moved(): void {
    this.#rtt = new RoundTrip(null);
  }
}

/** Returns the worst of the check, heartbeat and service states. Load does not affect health. */
export function clusterVerdict(
  ofChecks: Verdict,
  missedHeartbeat: string | null,
  services: readonly OfferedService[],
): Verdict {
  const sick = services.filter(({ healthy }) => !healthy);
  const verdicts: Verdict[] = [ofChecks];
  if (missedHeartbeat !== null) verdicts.push({ state: "critical", reason: missedHeartbeat });
  if (sick.length > 0) verdicts.push(servicesVerdict(sick, services.length));
  return verdicts.reduce((worst, next) => (isWorse(next.state, worst.state) ? next : worst));
}

export function isWorse(a: HealthState, b: HealthState): boolean {
  return SEVERITY[a] > SEVERITY[b];
}

/** True if the cluster is still in its published unhealthy state, but for a different reason. */
export function hasNewReason({ state, reason }: Verdict, published: ClusterRecord): boolean {
  return state !== "passing" && state === published.state && reason !== published.reason;
}

/** Returns the health implied by a record. Draining and maintenance count as passing. */
function healthStateOf({ state }: ClusterRecord): HealthState {
  return state === "warning" || state === "critical" ? state : "passing";
}

function servicesVerdict(sick: readonly OfferedService[], all: number): Verdict {
  const names = sick.map(({ name }) => name).join(", ");
  // 80 UTF-16 code units take at most 240 bytes in UTF-8.
  const reason = `unhealthy: ${names}`.slice(0, 80);
  return { state: sick.length === all ? "critical" : "warning", reason };
}
