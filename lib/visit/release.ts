/** The builds that a service's clusters run side by side in one catalog. */

import type { Arm } from "../../hub-core/base/config/hub-config.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import type { ClusterId, Millis } from "../../hub-core/base/types.ts";
import { tierOf } from "../../hub-core/catalog/routing/index.ts";
import { arcKm, unitVector } from "../../hub-core/catalog/view/great-circle.ts";
import type { ServiceRules } from "../../hub-core/services/declaration/declaration.ts";
import type { Target } from "../proxy/candidates.ts";
import { standingForSessions } from "./affinity.ts";

/** A service that is not `single_active`, as one request may use it. */
export interface Release {
  readonly builds: Builds;
  readonly rules: Pick<ServiceRules, "name" | "drain_time_ms">;
  /** The usable endpoints that the request may reach. */
  targetsOf(cluster: ClusterView): Target[];
  /** Whether the caller's filters allow the cluster. */
  admits?(cluster: ClusterView): boolean;
}

export type Builds = ReadonlyMap<ClusterId, { readonly cluster: ClusterView; readonly build: string }>;

/** A build is a version, with the tags by which a split divides the clusters. Returns null if all run the same one. */
export function buildsOf(clusters: readonly ClusterView[], service: string, arms: readonly Arm[] = []): Builds | null {
  const dividing = arms.flatMap(({ tags }) => tags);
  const all = clusters.map((cluster) => {
    const offered = cluster.record.services.find(({ name }) => name === service);
    return { cluster, build: `${offered?.version} ${dividing.filter((tag) => offered?.tags.includes(tag))}` };
  });
  const isMixed = all.some(({ build }) => build !== all[0]?.build);
  return isMixed ? new Map(all.map((each) => [each.cluster.record.clusterId, each])) : null;
}

/**
 * The endpoints of each build, by priority and by their distance from the cluster `near`. A cluster serves files for as
 * long as it would keep a session. The list of a build is empty if all its clusters fail their checks.
 */
export function endpointsByBuild(release: Release, near: ClusterId, now: Millis): Map<string, Target[]> {
  const { builds, rules, targetsOf, admits } = release;
  const origin = builds.get(near)?.cluster.record.coordinates;
  const ranked = Array.from(builds.values(), (each) => {
    const km = origin ? arcKm(unitVector(origin), unitVector(each.cluster.record.coordinates)) : 0;
    return { ...each, tier: tierOf(each.cluster), km };
  }).sort((a, b) => a.tier - b.tier || a.km - b.km);
  const found = new Map<string, Target[]>();
  for (const { cluster, build } of ranked) {
    const standing = standingForSessions(cluster, cluster.record.namespace, rules, now, () => false);
    if (standing === "closed" || admits?.(cluster) === false) continue;
    const targets = found.get(build) ?? [];
    if (standing === "usable") targets.push(...targetsOf(cluster));
    found.set(build, targets);
  }
  return found;
}
