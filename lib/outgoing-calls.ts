/**
 * Limits the calls by which hubs change the outside world: promotions, notifications and DNS records. A federation on a
 * developer's machine may have production's files or backup, and must not act on production. Checks and the proxy are
 * not limited.
 */
import { isLoopback } from "../hub-core/base/network/public-host.ts";

const OUTGOING_CALLS = ["none", "loopback", "all"] as const;
export type OutgoingCalls = (typeof OUTGOING_CALLS)[number];

/** Reads the variable `MPREG_OUTGOING_CALLS`. Throws a `RangeError` for an unknown value. */
export function outgoingCallsOf(text: string | undefined, otherwise: OutgoingCalls): OutgoingCalls {
  const calls = text ? OUTGOING_CALLS.find((each) => each === text) : otherwise;
  if (calls) return calls;
  throw new RangeError(`MPREG_OUTGOING_CALLS is ${text}, expected one of ${OUTGOING_CALLS.join(", ")}`);
}

export function mayCall(host: string, calls: OutgoingCalls = "all"): boolean {
  return calls === "all" || (calls === "loopback" && isLoopback(host));
}
