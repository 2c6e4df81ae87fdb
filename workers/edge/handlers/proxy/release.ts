/** Finds the builds of a service in the edge's replica. A site does the same in its own catalog. */

import { BoundedMap } from "../../../../hub-core/base/bounded-map.ts";
import type { Splits } from "../../../../hub-core/base/config/hub-config.ts";
import { DEFAULT_DRAIN_TIME_MS } from "../../../../hub-core/base/config/proxy-limits.ts";
import type { Mirror } from "../../../../hub-core/catalog/mirror/index.ts";
import { armsOf, splitKey } from "../../../../hub-core/catalog/routing/index.ts";
import { clustersServing } from "../../../../hub-core/catalog/view/service-health.ts";
import type { RouteQuery } from "../../../../lib/http/route-query.ts";
import type { Reach } from "../../../../lib/proxy/endpoint.ts";
import type { Trail } from "../../../../lib/proxy/trail.ts";
import { type FileSearcher, fileSearcher } from "../../../../lib/visit/file-search.ts";
import { type Builds, buildsOf, type Release } from "../../../../lib/visit/release.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import { matches, targetsAtEdge } from "./sessions.ts";

const MAX_SERVICES = 256;

interface Known {
  readonly version: number;
  readonly splits: Splits;
  readonly builds: BoundedMap<string, Builds | null>;
}

/** A mirror decodes a record at each read. */
const known = new WeakMap<Mirror, Known>();

export function searcherAtEdge(...asked: Parameters<typeof releaseAtEdge>): FileSearcher {
  return fileSearcher(() => releaseAtEdge(...asked));
}

/** Null unless the service's clusters run several builds. A standby of `single_active` serves no file either. */
async function releaseAtEdge(
  env: EdgeBindings,
  name: Pick<Trail, "namespace" | "service">,
  query: RouteQuery,
  reach: Reach,
): Promise<Release | null> {
  const { namespace, service } = name;
  // A hub may have made the decision.
  const held = env.sync.held?.mirror.covers(service) ? env.sync.held : await env.mirrored(service);
  const rules = env.feature?.rules;
  if (!held || rules?.isSingleActive(namespace, service)) return null;
  const { mirror, splits } = held;
  let own = known.get(mirror);
  if (own?.version !== mirror.version || own.splits !== splits) {
    own = { version: mirror.version, splits, builds: new BoundedMap(MAX_SERVICES) };
    known.set(mirror, own);
  }
  const builds = own.builds.getOrInsertComputed(splitKey(name), () =>
    buildsOf(clustersServing(mirror, namespace, service), service, armsOf(splits, namespace, service)),
  );
  const drain_time_ms = rules?.declared(namespace, service)?.drain_time_ms ?? DEFAULT_DRAIN_TIME_MS;
  if (!builds) return null;
  return {
    builds,
    rules: { name: service, drain_time_ms },
    targetsOf: (cluster) => targetsAtEdge(env, cluster, reach),
    admits: (cluster) => matches(cluster, query),
  };
}
