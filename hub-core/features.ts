/** Everything that this build adds to the kernel. */

import { sites } from "./apply/feature.ts";
import { CORE_LOG_EVENTS } from "./base/telemetry/log-events.ts";
import { CORE_METRICS, type Definition, type MetricName } from "./base/telemetry/metric-catalog/index.ts";
import type { AnyFeature } from "./hub/feature.ts";
import { RequestTable } from "./hub/requests/table.ts";
import { activeCluster } from "./services/active/feature.ts";
import { canaries } from "./services/canary/feature.ts";
import { incidents } from "./services/incidents/feature.ts";
import { notifications } from "./services/notifications/feature.ts";
import { outages } from "./services/outages/feature.ts";
import { passiveHealth } from "./services/passive-health/feature.ts";
import { declarations } from "./services/store/feature.ts";
import { FEATURE_LOG_EVENTS, FEATURE_METRICS } from "./services/telemetry.ts";
import { traffic } from "./services/traffic/feature.ts";
import { lossWatch } from "./services/what-if/feature.ts";
import { dns } from "./sites/dns/feature.ts";
import { outside } from "./sites/outside/feature.ts";

/** A step runs them in this order, so notifications go out in the step in which they are announced. */
export const FEATURES = [
  declarations,
  traffic,
  activeCluster,
  canaries,
  passiveHealth,
  incidents,
  outside,
  lossWatch,
  dns,
  outages,
  notifications,
  sites,
] as const satisfies readonly AnyFeature[];

export const RECORD_KINDS = FEATURES.flatMap(({ records }) => records);
export const REQUESTS = new RequestTable(FEATURES);
export const LOG_EVENTS = { ...CORE_LOG_EVENTS, ...FEATURE_LOG_EVENTS };
export const METRICS = { ...CORE_METRICS, ...FEATURE_METRICS };

export function definitionOf(name: string): Definition | undefined {
  return Object.hasOwn(METRICS, name) ? METRICS[name as MetricName] : undefined;
}
