/** Interprets the error of a call to a Durable Object (durable-objects/best-practices/error-handling). */

function flagsOf(error: unknown): Partial<Record<"retryable" | "overloaded" | "durableObjectReset", boolean>> {
  return error ?? {};
}

/** The texts with which an object's queue refuses a call (durable-objects/observability/troubleshooting). */
const QUEUE_IS_FULL = /Durable Object is overloaded|\bqueued\b/i;

/**
 * The flag `overloaded` alone proves nothing. The runtime also sets it when an object runs out of memory or time during
 * a call, and does not always add `durableObjectReset`.
 */
export function wasNotDelivered(error: unknown): boolean {
  const { overloaded, durableObjectReset } = flagsOf(error);
  return overloaded === true && !durableObjectReset && QUEUE_IS_FULL.test(String(error));
}

/** The platform restarts objects on every deployment and at arbitrary times. The call may have been delivered. */
export function wasRestarted(error: unknown): boolean {
  const { retryable, overloaded } = flagsOf(error);
  return retryable === true && overloaded !== true;
}

/** Describes the limit that has stopped the call, if one has. */
export function limitIn(error: unknown): string | null {
  const text = String(error);
  if (text.includes("spending cap")) return "the account has reached its spending limit for Durable Objects";
  return /Too many (subrequests|API requests)/i.test(text)
    ? "this request has reached Cloudflare's limit on subrequests"
    : null;
}
