/** The facts from which a client decides that a drain or an undrain is complete (SITE-31). */

import { maxCatalogAgeMs, reportDelayMs } from "../../base/time/freshness.ts";
import type { DurationMs, HubId } from "../../base/types.ts";
import type { ClusterState } from "../../base/wire/catalog.ts";
import type { Readiness } from "../../catalog/registry/index.ts";
import { siteFreshnessMs, UNDER_WAY_EVERY_MS } from "./feed-pace.ts";

export interface UseView {
  readonly hub_id: HubId;
  readonly state: ClusterState | null;
  /** The rest of the time for which the draining cluster keeps visitors who have its cookie. */
  readonly keeps_ms: DurationMs;
  /** The time since a request was last reported as under way there, or null. */
  readonly idle_ms: DurationMs | null;
  /** The cluster's addresses under `delivery: dns`. A healthy standby is back although no record names it. */
  readonly dns: readonly {
    readonly host: string;
    readonly clear_in_ms: DurationMs | null;
    readonly stays: string | null;
    readonly is_back: boolean;
  }[];
  /** Only the owner knows it. */
  readonly readiness?: Readiness | undefined;
  /** The open requests that the application has last reported. Only the owner knows the present number. */
  readonly in_flight?: number | undefined;
}

export interface Delays {
  /** After this time, no site uses an older catalog than the hubs'. */
  readonly spread_ms: DurationMs;
  /** A request that is under way is reported at least this often. */
  readonly report_ms: DurationMs;
}

export interface ClusterUse extends Delays {
  readonly views: readonly UseView[];
  /** The hubs that have not failed, but did not answer. */
  readonly silent: readonly HubId[];
}

/** Covers a supervisor's period, and the calls between a site and a hub. */
const TRANSIT_MS: DurationMs = 2_000;

/** On own machines, a supervisor keeps each catalog current. On Cloudflare, a quiet isolate uses its own until it expires. */
export function delaysOf(chosenMs: DurationMs | null, waitMs: DurationMs, isSelfHosted: boolean): Delays {
  const freshnessMs = siteFreshnessMs(chosenMs, waitMs, isSelfHosted);
  return {
    spread_ms: (isSelfHosted ? freshnessMs : maxCatalogAgeMs(freshnessMs)) + TRANSIT_MS,
    report_ms: UNDER_WAY_EVERY_MS + (isSelfHosted ? freshnessMs : reportDelayMs(freshnessMs)) + TRANSIT_MS,
  };
}
