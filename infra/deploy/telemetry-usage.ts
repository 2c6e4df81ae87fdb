/** Estimates the volume of logs and traces. The sizes are assumptions, because only Cloudflare can measure them. */
import type { Observability, Usage } from "../../hub-core/base/config/index.ts";

/**
 * Assumed size of one log line or span. A line of MPREG has 200 to 400 bytes, and Cloudflare adds the invocation's
 * metadata.
 */
const GB_PER_EVENT = 1e-6;
/** Assumed trace spans per invocation: one for the handler, and one for a call or a storage operation. */
const SPANS_PER_INVOCATION = 2;
const RETENTION_MONTHS = 7 / 30;

/**
 * Estimates the monthly volume of logs and traces. `lines` counts MPREG's own log lines in a month, and `invocations`
 * all requests, alarms and socket messages.
 */
export function telemetryUsage(
  { logs, traces, invocationLogs }: Observability,
  lines: number,
  invocations: number,
): Usage {
  const logEvents = (lines + (invocationLogs ? invocations : 0)) * logs.samplingRate;
  const spans = invocations * SPANS_PER_INVOCATION * traces.samplingRate;
  const ingested = ((logs.persist ? logEvents : 0) + (traces.persist ? spans : 0)) * GB_PER_EVENT;
  return {
    log_gb: ingested,
    log_stored_gb: ingested * RETENTION_MONTHS,
    exported_logs: logEvents * logs.destinations.length,
    exported_spans: spans * traces.destinations.length,
  };
}
