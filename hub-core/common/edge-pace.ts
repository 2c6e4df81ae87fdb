/** How often edge isolates call a hub. Hubs, edges and the cost model share these numbers. */
import type { DurationMs } from "./types.ts";

/** A quarter of the 1,000 requests a second that Cloudflare states for one object. The rest is left for clients and peers. */
export const SYNCS_PER_SECOND = 250;
/** The interval of a busy isolate while its hub has free slots. */
export const MIN_SYNC_INTERVAL_MS: DurationMs = 250;
/** A hub that assigns longer waits than this is crowded, and its isolates spread over the region's hubs. */
export const CROWDED_WAIT_MS: DurationMs = 500;
/** An isolate waits for its slot in `waitUntil`, which ends after 30 s. The call and a failover must fit in too. */
export const MAX_SYNC_WAIT_MS: DurationMs = 15_000;
