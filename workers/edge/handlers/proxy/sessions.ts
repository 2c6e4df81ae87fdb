/** Finds the endpoint that holds a visitor's session in the edge's replica. A site does the same in its own catalog. */

import type { ClusterView } from "../../../../hub-core/base/machine/catalog-view.ts";
import { isTunnel } from "../../../../hub-core/base/network/endpoint-address.ts";
import type { ClusterId } from "../../../../hub-core/base/types.ts";
import { applyFilters, readTraits } from "../../../../hub-core/catalog/routing/index.ts";
import { clustersServing } from "../../../../hub-core/catalog/view/service-health.ts";
import { constraintsIn, type RouteQuery } from "../../../../lib/http/route-query.ts";
import type { Target } from "../../../../lib/proxy/candidates.ts";
import { isFiltered } from "../../../../lib/proxy/constraints.ts";
import type { Reach } from "../../../../lib/proxy/endpoint.ts";
import type { Trail } from "../../../../lib/proxy/trail.ts";
import { Affinity, isOwnCookie, standingForSessions, targetsOf } from "../../../../lib/visit/affinity.ts";
import type { ClusterStanding } from "../../../../lib/visit/source.ts";
import type { DeclaredService } from "../../../../lib/visit/visit.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { CURRENT_MS } from "./destinations.ts";

type ServiceName = Pick<Trail, "namespace" | "service">;

const affinities = new WeakMap<DeclaredService, Affinity>();

/** Null unless the service is declared with `affinity: cookie`. Its cookie is the one that a site would set. */
export function affinityOf({ feature }: EdgeBindings, { namespace, service }: ServiceName): Affinity | null {
  const rules = feature?.rules?.declared(namespace, service);
  const key = rules?.affinity === "cookie" && feature?.rules?.cookieKey(namespace);
  if (!rules || !key) return null;
  if (!affinities.has(rules))
    affinities.set(rules, new Affinity(`${namespace}/${service}`, key, rules.affinity_cookie));
  return affinities.get(rules) as Affinity;
}

/** The endpoint that the value of an affinity cookie names, unless the caller's filters leave out its cluster. */
export async function pinnedAtEdge(
  env: EdgeBindings,
  name: ServiceName,
  query: RouteQuery,
  reach: Reach,
  value: string,
): Promise<Target | undefined> {
  const find = async (): Promise<Target | undefined> => {
    const mirror = (await env.mirrored(name.service))?.mirror;
    if (!mirror) return undefined;
    return affinityOf(env, name)?.pinned(value, `${mirror.hubId} ${mirror.version}`, () =>
      clustersServing(mirror, name.namespace, name.service).flatMap((cluster) => targetsAtEdge(env, cluster, reach)),
    );
  };
  let target = await find();
  // An isolate with a newer catalog may have set the cookie, so an old catalog must not end the session.
  if (!target && isOwnCookie(value) && env.sync.lagMs > CURRENT_MS) {
    await env.sync.nextSync(env.client);
    target = await find();
  }
  if (!target || !isFiltered(query)) return target;
  return matches(env.sync.held?.mirror.cluster(target.cluster_id), query) ? target : undefined;
}

export function targetsAtEdge({ tunnels }: EdgeBindings, cluster: ClusterView, reach: Reach): Target[] {
  return targetsOf(cluster, reach).filter(({ url }) => !isTunnel(url) || (reach.mayEnter && tunnels));
}

/** `ranked` returns the router's best endpoints. */
export function standingAtEdge(
  { sync, feature }: EdgeBindings,
  { namespace, service }: ServiceName,
  id: ClusterId,
  ranked: () => readonly Target[],
): ClusterStanding {
  // Only a lease opens a cluster of such a service, and a visit that has one does not ask.
  if (feature?.rules?.isSingleActive(namespace, service)) return "closed";
  const mirror = sync.held?.mirror;
  // A hub has made the decision.
  if (!mirror?.covers(service)) return "usable";
  // An undeclared service has no sessions, but its open requests go on during a drain.
  const drain_time_ms = feature?.rules?.declared(namespace, service)?.drain_time_ms ?? Infinity;
  return standingForSessions(mirror.cluster(id), namespace, { name: service, drain_time_ms }, Date.now(), () =>
    ranked().some(({ cluster_id }) => cluster_id === id),
  );
}

/** Whether the caller's filters allow the cluster. */
export function matches(cluster: ClusterView | undefined, query: RouteQuery): boolean {
  const offered = cluster?.record.services.find(({ name }) => name === query.service);
  if (!cluster || !offered || query.exclude?.includes(cluster.record.clusterId)) return false;
  return applyFilters(readTraits([{ cluster, offered }]), { ...constraintsIn(query), tunnels: true })[0] === null;
}
