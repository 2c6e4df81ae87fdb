import { DEFAULT_DRAIN_TIME_MS, DEFAULT_TIMEOUT_MS, MAX_REQUEST_BYTES } from "../../base/config/proxy-limits.ts";

/** These defaults are not in `keys.ts`, so that an edge can read them without building the schemas of all keys. */
export const SERVICE_DEFAULTS = {
  drain_time_ms: DEFAULT_DRAIN_TIME_MS,
  timeout_ms: DEFAULT_TIMEOUT_MS,
  max_request_bytes: MAX_REQUEST_BYTES,
};
