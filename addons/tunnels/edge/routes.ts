/** Returns the gateway at which an agent opens its tunnel. Tunnel objects make the same call to check the agent's token. */
import { createRoute, z } from "@hono/zod-openapi";
import { covers, foreignName } from "../../../hub-core/base/namespaces.ts";
import type { Problem } from "../../../hub-core/base/problem.ts";
import { DEFAULT_NAMESPACE, type DurationMs } from "../../../hub-core/base/types.ts";
import { edgeUrl } from "../../../lib/http/peer-address.ts";
import { requires } from "../../../workers/edge/filters/auth/index.ts";
import { idSchema, jsonOf, problems, sendProblem } from "../../../workers/edge/filters/http/index.ts";
import { newRoutes } from "../../../workers/edge/services/route-parts.ts";
import { signGrant } from "../gateway/grant.ts";
import { MISSED_PINGS, type TunnelAccess } from "../protocol/protocol.ts";

const GRANT_MS: DurationMs = 30 * 86_400_000;
const LEAST_PING_MS: DurationMs = 1_000;
/** Nodes can join at any time, and each has a gateway of its own. */
const ASK_AGAIN_MS = { selfHosted: 15_000, cloudflare: 300_000 };
const CHECKING_EDGES = 3;

const getTunnel = createRoute({
  operationId: "getTunnelAccess",
  method: "get",
  path: "/api/tunnels/{id}",
  tags: ["Registry"],
  summary: "Get the gateway and the grant with which an agent opens a cluster's tunnel",
  middleware: requires("operator", "agent"),
  request: {
    params: z.object({ id: idSchema }),
    query: z.object({ namespace: idSchema.optional() }),
  },
  responses: {
    200: jsonOf<TunnelAccess>()(
      z.object({
        gateway: z.string(),
        grant: z.string().openapi({ description: "A secret that is valid as long as the token, and at most 30 days" }),
        ping_ms: z.number(),
        edges: z.array(z.string()).readonly().openapi({ description: "Edges that may have other gateways" }),
        ask_again_ms: z.number(),
      }),
      "Where and how to connect",
    ),
    ...problems,
  },
});

const TUNNELS_OFF: Problem = {
  status: 501,
  code: "tunnels_off",
  detail: "This edge has no gateway for tunnels. See docs/guides/PRIVATE-NETWORKS.md for how to start one.",
};

export const tunnelRoutes = newRoutes().openapi(getTunnel, async (c) => {
  const { id: clusterId } = c.req.valid("param");
  const { namespace = DEFAULT_NAMESPACE } = c.req.valid("query");
  const { caller, deployment, hubs, peerKeys, tunnelUrl, clusters } = c.env;
  if (!covers(caller.namespaces ?? null, namespace)) {
    const detail = `the tunnel is in the namespace ${namespace}; the token is limited to ${caller.namespaces?.join(", ") || "none"}`;
    return sendProblem(c, { status: 403, code: "forbidden", detail });
  }
  const foreign = caller.clusters && foreignName(caller.clusters, clusterId);
  if (foreign) return sendProblem(c, foreign.problem);
  // Only a hub knows whether the token is revoked.
  const { reply } = await hubs.ask({ kind: "site-hosts", tunnelIn: namespace });
  if (!reply.ok) return sendProblem(c, reply.problem);
  if (tunnelUrl === null) return sendProblem(c, TUNNELS_OFF);
  const { security, registry } = deployment.federation.settings;
  const addresses = [deployment.regionUrls.get(deployment.region.id) ?? [], reply.value.hubs.map(({ url }) => url)];
  const edges = edgesAt(addresses.flat());
  // A hub lists only the others. The agent already reaches this node, perhaps at another address than the gateway does.
  const own = deployment.federation.hubs.flatMap(({ id, url }) => (url && deployment.hosted.includes(id) ? url : []));
  const noticeMs = registry.healthCheckIntervalMs + registry.healthCheckTimeoutMs;
  const pingMs = Math.max(LEAST_PING_MS, Math.round(noticeMs / MISSED_PINGS));
  const grantedAt = Date.now();
  const checking = security.method === "none" ? [] : edgesAt([...own, ...edges]).slice(0, CHECKING_EDGES);
  const expiresAt = Math.min(caller.expiresAt ?? Infinity, grantedAt + GRANT_MS);
  const isSelfHosted = clusters !== null;
  const access: TunnelAccess = {
    gateway: gatewayUrl(tunnelUrl, c.req.url),
    grant: await signGrant({ namespace, clusterId, edges: checking, pingMs, grantedAt }, expiresAt, peerKeys),
    ping_ms: pingMs,
    edges: isSelfHosted ? edges : [],
    ask_again_ms: isSelfHosted ? ASK_AGAIN_MS.selfHosted : ASK_AGAIN_MS.cloudflare,
  };
  return c.json(access, 200, { "cache-control": "no-store" });
});

function edgesAt(addresses: readonly string[]): string[] {
  return [...new Set(addresses.flatMap((address) => edgeUrl(address) ?? []))];
}

/** A setting that is only a port means the host at which the agent has reached this edge. */
function gatewayUrl(setting: string, asked: string): string {
  if (!/^\d+$/.test(setting)) return setting.replace(/\/+$/, "");
  const { protocol, hostname } = new URL(asked);
  return `${protocol}//${hostname}:${setting}`;
}
