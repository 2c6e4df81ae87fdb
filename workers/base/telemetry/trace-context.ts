/** Continues the caller's W3C trace, or starts a new one (Trace Context §4). */
import { traceOf } from "../../../hub-core/base/telemetry/trace.ts";
import { randomIds } from "../../../lib/http/random-ids.ts";

export const TRACEPARENT = "traceparent";
/** Suffix of a sampled `traceparent`. */
export const SAMPLED = "-01";
const TRACESTATE = "tracestate";

const newSpanId = randomIds("x".repeat(16));
const newTrace = randomIds(`00-${"x".repeat(32)}-${"x".repeat(16)}-00`);

/** Reduces a `traceparent` of a later version to the fields of version 00 (§3.2.4). */
function asVersion00(given: string): string {
  const later = /^(?!ff|00)[0-9a-f]{2}(-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2})(?:-.*)?$/.exec(given);
  return later ? `00${later[1]}` : given;
}

/** Returns a `traceparent` with a new span id for this edge. A trace that starts here is not sampled. */
export function continued(headers: Pick<Headers, "get">): string {
  const given = headers.get(TRACEPARENT);
  const trace = given === null ? null : traceOf(asVersion00(given));
  return trace ? `00-${trace.traceId}-${newSpanId()}${trace.sampled ? SAMPLED : "-00"}` : newTrace();
}

/** Sets the trace headers for forwarding. Drops `tracestate` if the incoming `traceparent` was invalid (§4.3). */
export function handTraceOn(headers: Headers, trace: string): void {
  const before = traceOf(asVersion00(headers.get(TRACEPARENT) ?? ""));
  if (before?.traceId !== traceOf(trace)?.traceId) headers.delete(TRACESTATE);
  headers.set(TRACEPARENT, trace);
}
