/** Checks that register a temporary cluster. Its service has a unique name, so it gets no traffic from real clients. */
import { callOk, edgesOf, nullOn, type Target } from "../../base/api.ts";
import { type Check, type Finding, failureAt, ok } from "./check.ts";
import { mapConcurrently, type Session } from "./session.ts";

const FRESH_MS = 5_000;
const TTL_MS = 300_000;
const HEALTH_CHECK = { interval_ms: 5_000, timeout_ms: 5_000 } as const;

export const routing: Check = {
  expected: `every given edge and every region routes to a new cluster, from data at most ${FRESH_MS / 1_000} s old`,
  advice:
    "Fix failed links first, and remove any cache rule that covers /api/route. mpreg plan --rps shows whether the edges need more hubs.",
  async run(session) {
    const service = `${session.id}-routing`;
    await register(session, service);
    const since = Date.now();
    const deciders = [
      ...session.options.edges.map((edge) => ({ name: edge.url, edge })),
      ...session.regions.map(({ region, hub_id }) => ({ name: region, hub: hub_id })),
    ];
    return Promise.all(
      deciders.map(({ name, ...where }) =>
        session
          .eventually(async () => {
            const { data_age_ms } = await session.call(({ api }) => api.route.$get({ query: { service } }), where);
            const age = `its data was ${Math.round(data_age_ms)} ms old`;
            if (data_age_ms > FRESH_MS) throw new Error(age);
            return ok(`${name}: routed after ${Date.now() - since} ms, and ${age}`);
          }, since)
          .catch(failureAt(name)),
      ),
    );
  },
};

export const cluster: Check = {
  expected: "a hub checks a cluster's health, and every given edge proxies a request to it",
  advice:
    "Use --cluster-url with a page that answers 200 and admits the user agent mpreg. On Cloudflare it needs a public host name. Nodes need proxy.private_endpoints for a private address.",
  async run(session) {
    const id = `${session.id}-cluster`;
    const page = clusterPage(session);
    if (await isDefaultPageClosed(session))
      return [
        { status: "skipped", found: "/health needs a token, so it cannot stand for a cluster", advice: this.advice },
      ];
    const hub = await register(session, id, { url: page.href, ...HEALTH_CHECK });
    const checked = await session
      .eventually(async () => {
        const param = { id };
        await session.call(({ api }) => api.clusters[":id"].check.$post({ header: {}, param }), { hub });
        const { state, reason, check_rtt_ms } = await session.call(({ api }) => api.clusters[":id"].$get({ param }), {
          hub,
        });
        // A new cluster counts as passing before its first check. Only successful checks give it a round-trip time.
        if (state !== "passing" || check_rtt_ms === null)
          throw new Error(`too few health checks passed, and the cluster is ${state} (${reason})`);
        return ok(`${hub} checked ${page.origin} in ${Math.round(check_rtt_ms)} ms`);
      })
      .catch(failureAt(hub));
    const proxied = await mapConcurrently(session.options.edges, (edge) =>
      session.eventually(() => proxy(edge, id, page)).catch(failureAt(edge.url)),
    );
    return [checked, ...proxied];
  },
};

function clusterPage({ options: { clusterUrl, edges } }: Session): URL {
  return new URL(clusterUrl ?? `${edges.at(-1)?.url}/health`);
}

async function isDefaultPageClosed({ options: { clusterUrl, edges } }: Session): Promise<boolean> {
  if (clusterUrl !== undefined) return false;
  return (
    (await nullOn(
      "unauthenticated",
      callOk({ ...edges[0], token: null }, ({ health }) => health.$get()),
    )) === null
  );
}

/** Registers a cluster that expires even if this process is killed, and returns the id of its owner hub. */
async function register(session: Session, id: string, check?: { url: string } & typeof HEALTH_CHECK): Promise<string> {
  // Schedule the removal before registering, because a registration can succeed although its response is lost.
  session.removeLater({
    what: `cluster ${id}`,
    advice: `Remove it with mpreg clusters remove ${id}`,
    remove: (edge) =>
      nullOn(
        "cluster_unknown",
        callOk(edge, ({ api }) => api.clusters[":id"].$delete({ header: {}, param: { id } })),
      ),
  });
  const json = {
    cluster_id: id,
    coordinates: session.regions[0]?.coordinates ?? { latitude: 0, longitude: 0 },
    endpoints: [{ url: clusterPage(session).origin }],
    services: [{ name: id }],
    ttl_ms: TTL_MS,
    deregister_after_ms: TTL_MS,
    ...(check && { health_check: check }),
  };
  return (await session.call(({ api }) => api.clusters.$post({ header: {}, json }))).hub_id;
}

async function proxy(edge: Target, id: string, { pathname, search }: URL): Promise<Finding> {
  const startedAt = Date.now();
  const response = await edgesOf(edge).send(`/proxy/${id}${pathname}${search}`, { redirect: "manual" });
  await response.body?.cancel();
  const isFromCluster = response.headers.get("x-mpreg-cluster") === id;
  if (!isFromCluster || response.status >= 400)
    throw new Error(`the ${isFromCluster ? "cluster" : "proxy"} answered ${response.status}`);
  return ok(`${edge.url}: proxied in ${Date.now() - startedAt} ms`);
}
