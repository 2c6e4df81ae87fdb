/** Keeps the clusters of a backup from undoing a promotion or a canary that came after it (SITE-11). */
import { type Refusal, refused } from "../../base/problem.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type Millis } from "../../base/types.ts";
import { type Server, serversOf } from "../../sites/serving/serving.ts";
import type { Hub } from "../hub.ts";
import type { Request } from "./requests.ts";

type Parts = Pick<Hub, "active" | "canaries" | "registry">;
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
  if (!heldFallbackOf(hub, clusterId)) return request;
  const hasBegun = restored.maintenance !== null && restored.maintenance.startsAt <= now;
  const { maintenance } = hasBegun ? present : restored;
  return { ...request, restored: { draining: restored.draining && present.draining, maintenance } };
}

export function unsafeRemoval(hub: Parts, id: ClusterId): Refusal | null {
  const fallback = heldFallbackOf(hub, id);
  if (!fallback) return null;
  const detail = `The backup lacks ${id}, and without it the requests would go to ${fallback.id} (${fallback.hold}). Remove one of the two, and repeat the restore.`;
  return refused(409, "cluster_withheld", detail, { cluster_id: fallback.id });
}

/** Returns a cluster that a decision keeps from clients, and that would get them without the cluster `id`. */
function heldFallbackOf({ active, canaries, registry: { catalog } }: Parts, id: ClusterId): Server | undefined {
  const { namespace = DEFAULT_NAMESPACE, services = [] } = catalog.cluster(id)?.record ?? {};
  const held = services.flatMap(({ name }) => {
    const decided = active.of(namespace, name);
    const activeOf = (): ClusterId | null | undefined => (decided?.change?.to === id ? id : decided?.cluster_id);
    const servers = serversOf({ catalog, splits: canaries.splits, activeOf }, namespace, name);
    const free = servers.filter((each) => each.hold === null && (each.isHealthy || each.id === id));
    return free.length === 1 && free[0]?.id === id ? servers.filter(({ hold }) => hold !== null) : [];
  });
  return held[0];
}
