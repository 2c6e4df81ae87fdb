/**
 * Probes an endpoint of a cluster without health checks after it was reported unreachable or has missed a
 * heartbeat (REG-79). Almost any HTTP response counts as alive. A heartbeat outweighs silence, because this hub may be
 * unable to reach a cluster that works. It never outweighs a refusal, because the cluster's own host sends that.
 */
import { type CheckOutcome, failureOf } from "../../../base/checks/outcome.ts";
import { isHttp } from "../../../base/network/endpoint-address.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { REASONS } from "../../../base/wire/causes.ts";
import type { HealthVerdict } from "./cluster-health.ts";

const LEAST_FAILURES = 2;
/** Statuses with which a gateway reports an unreachable backend. Cloudflare also uses 520 and above. */
const GATEWAY_ERRORS: ReadonlySet<number> = new Set([502, 504]);

export type Finding = "answers" | "undecided" | "fails" | "out-of-reach";

export class EndpointProbe {
  /** A service of Consul's API need not listen at its address, so only its own checks may keep it out of use. */
  readonly #mustListen: boolean;
  /** Consecutive failed probes, and how many of the last ones were refused. */
  #failures = 0;
  #refusals = 0;
  #refuses = false;
  /** True after a heartbeat has contradicted the probes, until the endpoint responds. */
  #contradicted = false;
  #verdict: HealthVerdict | null;

  /** A failure that the record shows stands until the probes have a result. */
  constructor({ metadata, reason, checkFailure: failure }: ClusterRecord) {
    this.#mustListen = (metadata as { readonly consul?: unknown } | null)?.consul === undefined;
    this.#verdict = failure && { state: "critical", reason, cause: "probe", failure };
  }

  /** Null unless the endpoint counts as down. */
  get verdict(): HealthVerdict | null {
    return this.#verdict;
  }

  /** True from a refusal until the endpoint responds. */
  get refuses(): boolean {
    return this.#refuses;
  }

  /** Records a heartbeat. Returns true if the probes should be repeated, because the cluster may be back. */
  heartbeat(): boolean {
    if (this.#verdict === null) return false;
    if (this.#failures >= LEAST_FAILURES && !this.#refuses) {
      this.#contradicted = true;
      this.#clear();
    }
    return true;
  }

  checked(outcome: CheckOutcome, problem: string | null): Finding {
    if (outcome.kind === "answered" && outcome.status < 520 && !GATEWAY_ERRORS.has(outcome.status)) {
      this.#contradicted = false;
      this.#clear();
      return "answers";
    }
    this.#failures += 1;
    this.#refusals = this.#mustListen && showsNoService(outcome) ? this.#refusals + 1 : 0;
    if (this.#failures < LEAST_FAILURES) return "undecided";
    this.#refuses ||= this.#refusals >= LEAST_FAILURES;
    if (this.#contradicted && !this.#refuses) {
      this.#clear();
      return "out-of-reach";
    }
    this.#verdict = { state: "critical", reason: REASONS.probe + problem, cause: "probe", failure: failureOf(outcome) };
    return "fails";
  }

  #clear(): void {
    this.#failures = 0;
    this.#refusals = 0;
    this.#refuses = false;
    this.#verdict = null;
  }
}

export function hasSameProbes(a: Pick<ClusterRecord, "endpoints">, b: Pick<ClusterRecord, "endpoints">): boolean {
  return probedUrls(a.endpoints).sort().join(" ") === probedUrls(b.endpoints).sort().join(" ");
}

/** Hubs cannot probe other protocols than HTTP. */
export function probedUrls(endpoints: ClusterRecord["endpoints"]): string[] {
  return endpoints.map(({ url }) => url).filter(isHttp);
}

/** True if the host was reached, and nothing is behind the port or the gateway. */
function showsNoService(outcome: CheckOutcome): boolean {
  if (outcome.kind === "answered") return outcome.status === 521 || GATEWAY_ERRORS.has(outcome.status);
  return outcome.kind === "refused" && (outcome.fault ?? "not_listening") === "not_listening";
}
