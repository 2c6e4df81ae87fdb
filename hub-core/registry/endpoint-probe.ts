/**
 * Probes the endpoints of a cluster without health checks after it was reported unreachable. Almost any HTTP response
 * counts as alive. If every endpoint fails, with at least two failures in total, that counts as a missed heartbeat. If
 * the probes fail again after a new heartbeat, this hub cannot reach the cluster and ignores further reports.
 */
import type { CheckOutcome } from "../common/outbox.ts";

const LEAST_SILENCES = 2;
/** Maximum endpoints probed per cluster. They are probed in sequence, so more would take too long. */
const MAX_ENDPOINTS = 4;
/** Statuses with which a gateway reports an unreachable backend. Cloudflare also uses 520 and above. */
const GATEWAY_ERRORS: ReadonlySet<number> = new Set([502, 504]);

export type Finding = "answers" | "undecided" | "silent" | "out-of-reach";

export class EndpointProbe {
  readonly #endpoints: number;
  #silences = 0;
  #contradicted = false;
  #outOfReach = false;

  constructor(endpoints: number) {
    this.#endpoints = Math.max(1, Math.min(MAX_ENDPOINTS, endpoints));
  }

  /** Index of the endpoint to probe next. */
  get next(): number {
    return this.#silences % this.#endpoints;
  }

  get #isSilent(): boolean {
    return this.#silences >= Math.max(LEAST_SILENCES, this.#endpoints);
  }

  get isOutOfReach(): boolean {
    return this.#outOfReach;
  }

  /** Records a heartbeat. Returns true if it contradicts the probes, so that they should be repeated. */
  heartbeat(): boolean {
    if (!this.#isSilent || this.#outOfReach) return false;
    this.#silences = 0;
    this.#contradicted = true;
    return true;
  }

  checked(outcome: CheckOutcome): Finding {
    if (!isSilence(outcome)) {
      this.#silences = 0;
      this.#contradicted = false;
      return "answers";
    }
    this.#silences += 1;
    if (!this.#isSilent) return "undecided";
    this.#outOfReach = this.#contradicted;
    return this.#outOfReach ? "out-of-reach" : "silent";
  }
}

function isSilence(outcome: CheckOutcome): boolean {
  return outcome.kind !== "answered" || outcome.status >= 520 || GATEWAY_ERRORS.has(outcome.status);
}
