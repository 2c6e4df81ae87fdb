/** These defaults are not in `keys.ts`, so that an edge can read them without building the schemas of all keys. */
export const SERVICE_DEFAULTS = { drain_time_ms: 600_000, timeout_ms: 120_000, max_request_bytes: 5 * 1_024 ** 3 };
