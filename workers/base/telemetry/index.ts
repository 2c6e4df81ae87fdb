export { isolateLog, isolateMetrics, type Telemetry, telemetryOf } from "./telemetry.ts";
export { continued, handTraceOn, SAMPLED, TRACEPARENT } from "./trace-context.ts";
