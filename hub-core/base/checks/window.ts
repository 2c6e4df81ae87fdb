import type { ClusterRecord } from "../wire/catalog.ts";

/**
 * True if the cluster may be a last resort during the window in `maintenance`. That window may have begun before `state`
 * shows it. The health of single services and endpoints is for the caller to check.
 */
export function mayServeInWindow({ state, draining, extension }: ClusterRecord): boolean {
  if (draining || !extension.allowsLastResort) return false;
  const health = state === "maintenance" ? extension.healthInWindow?.state : state;
  return health === "passing" || health === "warning";
}

/** Returns the record as it would be without its window, if that hides a failure. */
export function revealFailure(record: ClusterRecord): ClusterRecord {
  const hidden = record.extension.healthInWindow;
  if (record.state !== "maintenance" || hidden?.state !== "critical") return record;
  const cause = record.cause ?? hidden.cause;
  return { ...record, state: "critical", reason: hidden.reason, cause, checkFailure: hidden.failure };
}

export const PASSES_IN_WINDOW = { state: "passing", reason: "", cause: null, failure: null } as const;
