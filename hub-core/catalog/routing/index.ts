/** Public API of routing. Other modules import only this file. */

export { NO_ACTIVE_CLUSTER, noActiveCluster } from "./active.ts";
export { admit, ELIGIBLE, isFull, isWindowOpen } from "./admission.ts";
export { type CallerReport, CallerVotes } from "./caller-votes.ts";
export { type Candidate, listCandidates, rowOf } from "./candidate-table.ts";
export { choicesOf } from "./choices.ts";
export { EVIDENCE_KINDS, EVIDENCE_MS, MAX_PATHS } from "./evidence.ts";
export type { Explanation } from "./explain.ts";
export { applyFilters, type Filters, readTraits } from "./filters.ts";
export { findObstacles, type Obstacle } from "./first-choices.ts";
export { failsOnlyChecks, isLastResort } from "./last-resorts.ts";
export { vantageKey } from "./latency-column.ts";
export { REPORT_FRESH_MS } from "./latency-model.ts";
export { latencyRecords, MAX_RTT_MS } from "./latency-report.ts";
export {
  askedOf,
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
  type RouteAnswer,
  Router,
  type RoutingAnswers,
  type Share,
} from "./router.ts";
export { RoutingTables } from "./routing-tables.ts";
export { rankIn, rankOf, tierOf } from "./score.ts";
export { SELECTED_BY } from "./selection.ts";
export {
  armsOf,
  hasRunningSplit,
  holdOf,
  isOn,
  isReplaced,
  onItsSide,
  partOf,
  sidesOf,
  splitKey,
  type WithheldBy,
  wholeSide,
} from "./splits.ts";
export { endpointDraw, type RouteTarget } from "./targets.ts";
export { withheldBy, withheldIn } from "./withheld.ts";
