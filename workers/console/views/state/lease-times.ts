import type { LeaseAnswer } from "../../../../hub-core/base/wire/key-values.ts";

const seconds = (ms: number): string => `${(ms / 1_000).toLocaleString("en")} s`;

/**
 * Formats a lease's TTL, and the time that it had left at `readAt`. A countdown would show a short lease as expired
 * between two polls. The time left is limited to the TTL, because the browser's clock may differ from the hubs'.
 */
export function leaseTimes(
  { ttl_ms, expires_at }: Pick<LeaseAnswer, "ttl_ms" | "expires_at">,
  readAt: number,
): { readonly ttl: string; readonly left: string } {
  const leftMs = Math.ceil((Date.parse(expires_at) - readAt) / 1_000) * 1_000;
  return { ttl: seconds(ttl_ms), left: seconds(Math.min(ttl_ms, Math.max(0, leftMs))) };
}
