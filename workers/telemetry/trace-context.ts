/** Continues the caller's W3C trace, or starts a new one (Trace Context §4). */
import { traceOf } from "../../hub-core/common/trace.ts";

export const TRACEPARENT = "traceparent";
/** Suffix of a sampled `traceparent`. */
export const SAMPLED = "-01";
const TRACESTATE = "tracestate";

const HEX_OF_BYTE = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));
const POOL_BYTES = 1_024;
/** Unused random digits. They are drawn in bulk, because each call into the runtime is expensive. */
let pool = "";

function hex(digits: 16 | 32): string {
  if (pool.length < digits) {
    for (const byte of crypto.getRandomValues(new Uint8Array(POOL_BYTES))) pool += HEX_OF_BYTE[byte];
  }
  const id = pool.slice(0, digits);
  pool = pool.slice(digits);
  return id;
}

/** Reduces a `traceparent` of a later version to the fields of version 00 (§3.2.4). */
function asVersion00(given: string): string {
  const later = /^(?!ff|00)[0-9a-f]{2}(-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2})(?:-.*)?$/.exec(given);
  return later ? `00${later[1]}` : given;
}

/** Returns a `traceparent` with a new span id for this edge. A trace that starts here is not sampled. */
export function continued(headers: Pick<Headers, "get">): string {
  const given = headers.get(TRACEPARENT);
  const trace = given === null ? null : traceOf(asVersion00(given));
  return `00-${trace?.traceId ?? hex(32)}-${hex(16)}${trace?.sampled ? SAMPLED : "-00"}`;
}

/** Sets the trace headers for forwarding. Drops `tracestate` if the incoming `traceparent` was invalid (§4.3). */
export function handTraceOn(headers: Headers, trace: string): void {
  const before = traceOf(asVersion00(headers.get(TRACEPARENT) ?? ""));
  if (before?.traceId !== traceOf(trace)?.traceId) headers.delete(TRACESTATE);
  headers.set(TRACEPARENT, trace);
}
