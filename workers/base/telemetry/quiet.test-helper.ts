import { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import type { Telemetry } from "./telemetry.ts";

/** Telemetry that discards log lines, for tests. */
export const quiet = (): Telemetry => ({ log: () => undefined, metrics: new Metrics() });
