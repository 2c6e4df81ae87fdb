/** Classifies a failed dial by its HTTP status or error message. */
import type { DialFailure } from "../../hub-core/hub/contract.ts";

/** Classifies a response other than 101 from the peer or from a gateway in front of it. */
export function failureOfStatus(status: number): DialFailure {
  if (status === 401 || status === 403) return "unauthorized";
  if (status === 408 || status === 504 || status === 522 || status === 524) return "timeout";
  // These statuses mean that a gateway could not reach the hub, not that the hub rejected us.
  if (status === 502 || (status >= 520 && status <= 530)) return "unreachable";
  return "refused";
}

/** Classifies an error thrown by `fetch`. */
export function failureOfError(error: unknown): DialFailure {
  if (!(error instanceof Error)) return "unreachable";
  if (error.name === "TimeoutError" || error.name === "AbortError") return "timeout";
  return /refused|ECONNREFUSED/i.test(error.message) ? "refused" : "unreachable";
}
