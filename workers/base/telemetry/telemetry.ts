/** The edge's per-request logger and its metrics. */
import type { Env } from "../../../durable-objects/deployment/index.ts";
import type { LogLevel } from "../../../hub-core/base/telemetry/log-events.ts";
import { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import { traceOf } from "../../../hub-core/base/telemetry/trace.ts";
import type { Caller } from "../../../hub-core/hub/index.ts";
import { consoleLog, type Log, logLevelOf } from "../../../lib/logs/index.ts";

export interface Telemetry {
  readonly log: Log;
  readonly metrics: Metrics;
}

/** This isolate's metrics, which `workers/edge/replica/reports.ts` sends to a hub. */
export const isolateMetrics = new Metrics();

let newestLog: Log = () => undefined;

/** A logger for code that requests share. Its lines carry the id of the latest request. */
export function isolateLog(): Log {
  return newestLog;
}

export function telemetryOf(env: Env, caller: Caller | null, configured?: LogLevel): Telemetry {
  let log: Log | null = null;
  // Create the logger lazily, because most requests log nothing.
  newestLog = (...said) => {
    log ??= logOf(env, caller, configured);
    log(...said);
  };
  return { log: newestLog, metrics: isolateMetrics };
}

function logOf(env: Env, caller: Caller | null, configured?: LogLevel): Log {
  const region = env.MPREG_REGION;
  const traceId = traceOf(caller?.trace)?.traceId;
  const context = {
    node_id: `edge/${region}`,
    region,
    hub_tier: "edge",
    ...(caller && { request_id: caller.requestId }),
    ...(traceId !== undefined && { trace_id: traceId }),
  };
  return consoleLog(logLevelOf(env.MPREG_LOG_LEVEL, configured), context);
}
