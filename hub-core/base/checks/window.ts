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
