/** Public API of routing. Other modules import only this file. */
export { NO_ACTIVE_CLUSTER, noActiveCluster } from "./active.ts";
export { choicesOf } from "./choices.ts";
export { vantageKey } from "./latency-column.ts";
export { REPORT_FRESH_MS } from "./latency-model.ts";
export { LATENCY_PROBE_INTERVAL_MS, LatencyProber } from "./latency-prober.ts";
export { latencyRecords, shorterThan } from "./latency-report.ts";
export {
  type LatencyObservation,
  MAX_EXCLUDED,
  MAX_LIMIT,
  POSITION_SOURCES,
  type Position,
  type RouteQuestion,
  type RoutingRequest,
  STRATEGIES,
} from "./question.ts";
export {
  askRouter,
  type RouteAnswer,
  Router,
  type RoutingAnswers,
  routeLevels,
  routeShares,
  type Share,
} from "./router.ts";
export { RoutingTables } from "./routing-tables.ts";
export { isEligible } from "./rules.ts";
export { rankOf, tierOf } from "./score.ts";
export { SELECTED_BY } from "./selection.ts";
export {
  armsOf,
  fallbacksOf,
  hasRunningSplit,
  hasVersion,
  isOn,
  isReplaced,
  isStopped,
  NO_VERSION,
  onItsSide,
  partOf,
  sidesOf,
  splitKey,
} from "./splits.ts";
export type { RouteTarget } from "./targets.ts";
