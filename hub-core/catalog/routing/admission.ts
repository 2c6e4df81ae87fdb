/**
 * The one answer to "may this cluster get clients?" (ROUTE-8). The router ranks the clusters that `admit` leaves. Lists
 * without an order, such as Consul's, take the best of them from `first-choices.ts`.
 */

import { standingOf } from "../../base/checks/endpoints.ts";
import { mayServeInWindow } from "../../base/checks/window.ts";
import { LABEL_NAMES } from "../../base/cluster-labels.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import type { ClusterRecord } from "../../base/wire/catalog.ts";
import type { Candidate, CandidateTable } from "./candidate-table.ts";
import { effectiveLoad } from "./score.ts";

/** The rules `service` and `namespace` are implicit, because a table contains only clusters that pass them. */
export const RULES = [
  "service",
  "version",
  "tags",
  "namespace",
  ...LABEL_NAMES,
  "tunnel",
  "stopped",
  "no_share",
  "split",
  "standby",
  "health",
  "drain",
  "maintenance",
  "capacity",
  "excluded",
] as const;
export type RuleName = (typeof RULES)[number];

/** 0 if the candidate is eligible, otherwise 1 + the index of the rule that removed it. */
export type Eligibility = number;
export const ELIGIBLE: Eligibility = 0;
const STANDBY = verdict("standby");
const HEALTH = verdict("health");
const MAINTENANCE = verdict("maintenance");
const CAPACITY = verdict("capacity");

/** All clusters of a service, whatever the asker can use. */
type Service = Pick<CandidateTable, "candidates" | "stateRule" | "windowed">;

interface Asker {
  /** The only cluster that a `single_active` service may use, or null if there is none. */
  readonly active: ClusterId | null | undefined;
  /** Null if the asker will ask again for more clusters, so that an ejected one is not yet needed. */
  readonly canUse: ((row: number) => boolean) | null;
  /** A cluster that the asker never gets, such as a withheld one, replaces none in a window. The caller removes it. */
  readonly replacesNone?: (row: number) => boolean;
}

/** Returns a verdict for each row. Usually that is the service's own `stateRule`, which the caller must not change. */
export function admit(service: Service, { active, canUse, replacesNone }: Asker, now: Millis): Uint8Array {
  const { candidates, stateRule: stored } = service;
  const decide = (states: Uint8Array): Uint8Array =>
    active === undefined
      ? applyWindows(states, service, now, replacesNone)
      : keepOnlyActive(states, candidates, active, now);
  const states = decide(stored);
  if (!canUse || states.some((rule, row) => rule === ELIGIBLE && canUse(row))) return states;
  // An ejection means that a peer does better, which does not help an asker who cannot use that peer.
  return decide(stored.map((rule, row) => (rule === HEALTH ? stateRule(candidates[row] as Candidate, true) : rule)));
}

/** Evaluates the rules that depend only on the candidate's record. */
export function stateRule(candidate: Candidate, ignoresEjection = false): Eligibility {
  const standing = standingOf(candidate.cluster.record, candidate.offered);
  if (standing === "failing" || (standing === "ejected" && !ignoresEjection)) return HEALTH;
  if (standing === "draining") return verdict("drain");
  if (standing === "maintenance") return MAINTENANCE;
  return isFull(candidate) ? CAPACITY : ELIGIBLE;
}

/** Like `stateRule`, without the load and the ejections, which change by the second. */
export function lastingRule(candidate: Candidate): Eligibility {
  const rule = stateRule(candidate, true);
  return rule === CAPACITY && candidate.offered.capacity !== 0 ? ELIGIBLE : rule;
}

/** The clock counts beside the state, because no hub may be there to report that a window has begun. */
export function isWindowOpen({ maintenance }: ClusterRecord, now: Millis): boolean {
  return maintenance !== null && maintenance.startsAt <= now && now < maintenance.endsAt;
}

export function isInAbsoluteWindow(record: ClusterRecord, now: Millis): boolean {
  return (record.state === "maintenance" || isWindowOpen(record, now)) && !record.extension.allowsLastResort;
}

/** A service without a declared capacity is never full. */
export function isFull({ cluster, offered }: Candidate): boolean {
  return offered.capacity === 0 || (offered.capacity !== null && effectiveLoad(cluster, offered) >= 1);
}

export function verdict(rule: RuleName): Eligibility {
  return 1 + RULES.indexOf(rule);
}

/** Closes the clusters in a window, except as the last resorts of a service that has no other cluster (ROUTE-9). */
function applyWindows(
  given: Uint8Array,
  { candidates, windowed }: Service,
  now: Millis,
  replacesNone: Asker["replacesNone"],
): Uint8Array {
  if (windowed.length === 0) return given;
  const others = candidates.filter(
    (each, row) => !replacesNone?.(row) && !isWindowOpen(each.cluster.record, now) && lastingRule(each) === ELIGIBLE,
  );
  // A cluster that no hub checks may have died with its region, so it does not replace one that is known to work.
  const hasChecked = others.some(({ cluster }) => cluster.vouched);
  const states = given.slice();
  for (const row of windowed) {
    const candidate = candidates[row] as Candidate;
    const { record, vouched } = candidate.cluster;
    const hasOther = vouched ? hasChecked : others.length > 0;
    const rule = states[row] as Eligibility;
    const isInWindow = rule === MAINTENANCE || (isWindowOpen(record, now) && (rule === ELIGIBLE || rule === CAPACITY));
    if (isInWindow) states[row] = !hasOther && mayServeInWindow(record) && !isFull(candidate) ? ELIGIBLE : MAINTENANCE;
  }
  return states;
}

/** Only the hubs may move clients, so the active cluster keeps them until it fails or an absolute window begins. */
function keepOnlyActive(
  states: Uint8Array,
  candidates: readonly Candidate[],
  active: ClusterId | null,
  now: Millis,
): Uint8Array {
  return states.map((rule, row) => {
    const {
      cluster: { record },
      offered,
    } = candidates[row] as Candidate;
    if (record.clusterId !== active) return STANDBY;
    // The state of a window or a drain hides the health.
    const isFailing =
      record.extension.healthInWindow?.state === "critical" || standingOf(record, offered, true) === "failing";
    if (rule === HEALTH || isFailing) return HEALTH;
    return isInAbsoluteWindow(record, now) ? MAINTENANCE : ELIGIBLE;
  });
}
