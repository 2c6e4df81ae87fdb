/** The limits of configuration keys that proxies also need. They stand apart so that no proxy contains the schemas. */
import type { DurationMs } from "../types.ts";

export const MAX_ENTRANCE_ADDRESSES = 4;
export const MAX_PROXY_PROCESSES = 256;
/** Minimum time between two calls with which a proxy's isolate follows a region. */
export const MIN_FEED_INTERVAL_MS: DurationMs = 500;
/** Longest time that a proxy's isolate holds back its counts. The call must still fit into the 30 s of `waitUntil`. */
export const MAX_REPORT_DELAY_MS: DurationMs = 25_000;
/** The time until a response must begin, for a registered service and for a declared one. Long polls usually end within 90 s. */
export const DEFAULT_TIMEOUT_MS: DurationMs = 120_000;
/** How long a draining cluster keeps its sessions and serves the files of its build, unless its service declares a time. */
export const DEFAULT_DRAIN_TIME_MS: DurationMs = 600_000;
/** The longest timeout that a service can declare. */
export const MAX_SERVICE_TIMEOUT_MS: DurationMs = 3_600_000;
/** Also the default. Large bodies are streamed, so a `git push` costs no memory, and the application has its own limit. */
export const MAX_REQUEST_BYTES: number = 5 * 1_024 ** 3;
