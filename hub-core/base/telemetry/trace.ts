/** Parses the W3C Trace Context header `traceparent` (`version-trace-parent-flags`). */

/** Version 00 (§3.2.2): lower-case hex, ids that are not all zero. */
const TRACEPARENT = /^00-(?!0{32})([0-9a-f]{32})-(?!0{16})[0-9a-f]{16}-([0-9a-f]{2})$/;
export const TRACEPARENT_BYTES = 55;

export interface Trace {
  readonly traceId: string;
  /** True if the caller records this trace. Each component that handles the request then logs a line. */
  readonly sampled: boolean;
}

export function traceOf(traceparent: string | null | undefined): Trace | null {
  const [, traceId, flags] = TRACEPARENT.exec(traceparent ?? "") ?? [];
  if (traceId === undefined || flags === undefined) return null;
  return { traceId, sampled: (Number.parseInt(flags, 16) & 1) === 1 };
}

/** Most traces end with the flags `00`, and need not be parsed. */
export function isSampled(traceparent: string | null | undefined): boolean {
  return traceparent?.endsWith("-00") === false && traceOf(traceparent)?.sampled === true;
}
