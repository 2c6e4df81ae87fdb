/** How often the isolates of a site Worker call a hub. Hubs, edges and the cost model share these numbers. */

import { MAX_REPORT_DELAY_MS, MIN_FEED_INTERVAL_MS } from "../../base/config/proxy-limits.ts";
import type { DurationMs } from "../../base/types.ts";

/** The default of `proxy.site_freshness` on Cloudflare, where each call is billed. */
export const BILLED_FRESHNESS_MS: DurationMs = 15_000;

/** A request that takes longer than this is reported as under way, and again after each such time. */
export const UNDER_WAY_EVERY_MS: DurationMs = 2_000;

/** `chosenMs` is `proxy.site_freshness`, or null for its default. */
export function siteFreshnessMs(
  chosenMs: DurationMs | null | undefined,
  waitMs: DurationMs,
  isSelfHosted: boolean,
): DurationMs {
  const ms = chosenMs ?? (chosenMs === null && !isSelfHosted ? BILLED_FRESHNESS_MS : waitMs);
  return Math.min(MAX_REPORT_DELAY_MS, Math.max(MIN_FEED_INTERVAL_MS, ms));
}

/** The pause between the early calls of a site's isolate. */
export function feedWaitMs(gossipIntervalMs: DurationMs): DurationMs {
  return Math.min(gossipIntervalMs / 2, 5_000);
}
