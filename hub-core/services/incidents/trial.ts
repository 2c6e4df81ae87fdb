/** A cluster passes from its registration until it is found dead, so a registration alone ends no outage (INC-14). */
import type { DurationMs, Millis } from "../../base/types.ts";
import { CLUSTER_DEFAULTS, type ClusterRecord } from "../../base/wire/catalog.ts";
import { isFromConsul } from "../serving/consul-maintenance.ts";
import { type Fault, filtersIn } from "./records.ts";
import type { Scene } from "./scene.ts";

/** Covers the pause before a check is repeated, or the time in which a failure reaches the recorder. */
const PAUSE_MS: DurationMs = 1_500;
/** A long TTL must not delay the news of a real recovery by as much. */
const MAX_TTL_MS: DurationMs = 60_000;

/** True if the cluster has its state from a registration during the outage, and a check or a TTL can disprove that. */
export function isOnTrial(record: ClusterRecord, outage: Fault): boolean {
  const { healthCheck, ttlMs, reason, stateSince, registeredAt } = record;
  // A Consul agent registers the results of its own checks.
  if (stateSince <= outage.since || (!healthCheck && (ttlMs === null || isFromConsul(record)))) return false;
  // A repeated registration counts as a heartbeat, but keeps the results of checks.
  return reason === CLUSTER_DEFAULTS.reason || (!healthCheck && Math.abs(stateSince - registeredAt) < 1_000);
}

/** When the first of the serving clusters would have been found dead. No record shows that a check has passed. */
export function trialEndOf(outage: Fault, { groupsOf, stateBeganAt }: Scene, unhealthyThreshold: number): Millis {
  const filters = filtersIn(outage);
  const ends = groupsOf(outage.namespace ?? "", outage.name)
    .flatMap(({ text, allowed }) => ((filters.length > 0 ? filters.includes(text) : text === "") ? allowed : []))
    .filter(({ serves }) => serves)
    .map(({ cluster: { record } }) => {
      if (!isOnTrial(record, outage)) return 0;
      const { healthCheck, ttlMs } = record;
      const trialMs = healthCheck
        ? unhealthyThreshold * (healthCheck.timeoutMs + PAUSE_MS)
        : Math.min(ttlMs ?? 0, MAX_TTL_MS) + PAUSE_MS;
      return stateBeganAt(record) + trialMs;
    });
  return ends.length > 0 ? Math.min(...ends) : 0;
}
