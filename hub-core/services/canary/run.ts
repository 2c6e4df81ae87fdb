/** A run is one canary of one service. This file orders the copies of a run, and turns the newest into a split. */

import type { Arm } from "../../base/config/hub-config.ts";
import { hasVersion, NO_VERSION } from "../../base/input/version-range.ts";
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { splitKey } from "../../catalog/routing/index.ts";
import { clustersServing, isHealthy } from "../../catalog/view/service-health.ts";
import { type Server, serversOf } from "../serving/serving.ts";
import { CANARY_STATES, type Compared, MAX_BARRED, type Run } from "./records.ts";

/** A total order, so that hubs with the same copies agree. A stop supersedes every step, and also the promotion. */
export function supersedes(a: Run, b: Run): boolean {
  const order =
    a.number - b.number ||
    CANARY_STATES.indexOf(a.state) - CANARY_STATES.indexOf(b.state) ||
    Number(a.id > b.id) - Number(a.id < b.id) ||
    a.step - b.step ||
    b.changedAt - a.changedAt ||
    a.replaced.length - b.replaced.length;
  return order > 0;
}

export function isSameRun(a: Run, b: Run): boolean {
  return a.number === b.number && a.id === b.id;
}

export function isSameStep(a: Run, b: Run): boolean {
  return isSameRun(a, b) && a.step === b.step;
}

/** The percentage of the clients that the run sends to its version. */
export function percentOf({ state, steps, step }: Run): number {
  return state === "running" || state === "promoted" ? (steps[step] ?? 0) : 0;
}

/** Returns null for a cleared run, which has no effect. */
export function splitOf(run: Run): Arm[] | null {
  if (run.state === "cleared") return null;
  const replaced = run.state === "promoted" ? run.replaced : [];
  return [
    { version: run.version, tags: [], share: percentOf(run) / 100, canary: run.state },
    ...run.barred.map((version) => ({ version, tags: [], share: 0, canary: "stopped" as const })),
    ...replaced.map((version) => ({ version, tags: [], share: 0, canary: "promoted" as const })),
  ];
}

/** The service's clusters under the split of the run. */
export function serversUnder(run: Run, catalog: CatalogView): Server[] {
  const splits = { [splitKey(run)]: splitOf(run) ?? [] };
  return serversOf({ catalog, splits, activeOf: () => undefined }, run.namespace, run.service);
}

/** The versions that a promotion replaces now. */
export function replacedBy(run: Run, catalog: CatalogView): string[] {
  const versions = new Set(clustersOn("old", run, catalog).map((each) => versionAt(each, run.service) ?? NO_VERSION));
  return versions.size > MAX_BARRED ? [] : [...versions].sort();
}

export function versionAt({ record }: ClusterView, service: string): string | null {
  return record.services.find(({ name }) => name === service)?.version ?? null;
}

/** Returns null for a barred version, which takes no part in the comparison. */
export function sideOf(run: Run, cluster: ClusterView): keyof Compared | null {
  const offered = versionAt(cluster, run.service);
  if (hasVersion(run.version, offered)) return "new";
  return run.barred.some((version) => hasVersion(version, offered)) ? null : "old";
}

export function clustersOn(side: keyof Compared, run: Run, catalog: CatalogView): ClusterView[] {
  return clustersServing(catalog, run.namespace, run.service).filter((cluster) => sideOf(run, cluster) === side);
}

export function isDeployed(run: Run, catalog: CatalogView): boolean {
  return clustersOn("new", run, catalog).some((cluster) => isHealthy(cluster, run.service));
}
