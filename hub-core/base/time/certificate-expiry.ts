/** Decides when a certificate needs a warning. */
import { isoTime } from "../time/iso-time.ts";
import type { DurationMs, Millis } from "../types.ts";

export interface Validity {
  readonly from: Millis;
  readonly until: Millis;
}

const WARN_WITHIN_MS: DurationMs = 14 * 86_400_000;

/** ACME clients renew when a third of the lifetime is left, so a short-lived certificate warns only in its last fifth. */
export function expiresSoon({ from, until }: Validity, now: Millis): boolean {
  return until - now < Math.min(WARN_WITHIN_MS, (until - from) / 5);
}

export function expiryText(at: Millis): string {
  return `valid until ${isoTime(at).replace(/\.\d+Z$/, "Z")}`;
}
