/** Keeps the clusters of a backup from undoing a decision that came after it (SITE-11). */

import { type Refusal, refused } from "../base/problem.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type Millis } from "../base/types.ts";
import type { Host, States } from "../hub/feature.ts";
import type { Request } from "../hub/requests/requests.ts";
import { serversOf } from "../services/serving/serving.ts";

type Parts = Pick<Host, "registry"> & States<"active" | "canaries">;
type Register = Extract<Request, { kind: "cluster-register" }>;

export function withSafeDrain(hub: Parts, request: Register, now: Millis): Register {
  const { cluster, restored } = request;
  if (!restored) return request;
  const { clusterId, namespace = DEFAULT_NAMESPACE, services } = cluster;
  const present = hub.registry.catalog.cluster(clusterId)?.record;
  if (!present) {
    const hasLost = services.some(({ name, version }) =>
      hub.canaries.hasRetired({ namespace, service: name }, version),
    );
    return hasLost ? { ...request, restored: { ...restored, draining: true } } : request;
  }
  // Another drain may come from the same backup.
  const isLast = servicesOf(hub, clusterId, false).some(
    (members) =>
      standsIn(clusterId, members) &&
      members.every(({ id, isHeld, isHealthy }) => id === clusterId || isHeld || !isHealthy),
  );
  if (!isLast) return request;
  const hasBegun = restored.maintenance !== null && restored.maintenance.startsAt <= now;
  const maintenance = hasBegun ? null : restored.maintenance;
  const windows = restored.windows?.filter(({ startsAt }) => startsAt > now);
  return { ...request, restored: { draining: restored.draining && present.draining, maintenance, windows } };
}

/** Other clusters do not count as substitutes, because other hubs may be removing them at the same time. */
export function unsafeRemoval(hub: Parts, id: ClusterId): Refusal | null {
  if (!servicesOf(hub, id, true).some((servers) => standsIn(id, servers))) return null;
  const detail = `The backup lacks ${id}, but it serves in place of a cluster that was taken out of traffic on purpose.`;
  return refused(409, "cluster_withheld", detail, { cluster_id: id });
}

interface Member {
  readonly id: ClusterId;
  readonly isHealthy: boolean;
  /** True if a promotion, a canary, a split or a drain keeps clients away. */
  readonly isHeld: boolean;
}

function standsIn(id: ClusterId, members: readonly Member[]): boolean {
  return members.some(({ isHeld }) => isHeld) && members.some((each) => each.id === id && !each.isHeld);
}

/** The clusters of each service that the cluster `id` offers. */
function servicesOf(
  { active, canaries: { splits }, registry: { catalog } }: Parts,
  id: ClusterId,
  countsDrains: boolean,
): Member[][] {
  const { namespace = DEFAULT_NAMESPACE, services = [] } = catalog.cluster(id)?.record ?? {};
  return services.map(({ name }) => {
    const decided = active.of(namespace, name);
    const activeOf = (): ClusterId | null | undefined => (decided?.change?.to === id ? id : decided?.cluster_id);
    return serversOf({ catalog, splits, activeOf }, namespace, name).map(
      ({ id, isHealthy, isWithheld, hold, cluster: { record } }) => ({
        id,
        isHealthy,
        isHeld: hold !== null || isWithheld || (countsDrains && record.draining),
      }),
    );
  });
}
