/** The route that `mpreg clusters drain --wait` and `undrain --wait` follow. */
import { createRoute, z } from "@hono/zod-openapi";
import { answered } from "../../../../hub-core/base/problem.ts";
import { routeSpreadMs } from "../../../../hub-core/base/time/route-spread.ts";
import type { ClusterId, HubId } from "../../../../hub-core/base/types.ts";
import {
  type ClusterUse,
  type Delays,
  delaysOf,
  type UseView,
} from "../../../../hub-core/services/traffic/cluster-use.ts";
import { feedWaitMs } from "../../../../hub-core/services/traffic/feed-pace.ts";
import { endpointOf } from "../../../../lib/proxy/endpoint.ts";
import { idSchema, jsonOf, problems, sendProblem } from "../../filters/http/index.ts";
import type { HubContext } from "../../hub-client/index.ts";
import { newRoutes, reading } from "../route-parts.ts";
import { gather, HUB_WITHIN_MS, holdersOf, hostedPart, type Question } from "./gather.ts";

const PATH = "/api/traffic/use";

const useSchema = z.looseObject({
  views: z.array(z.looseObject({ hub_id: z.string(), state: z.string().nullable() })),
  silent: z.array(z.string()).openapi({ description: "The hubs that have not failed, but did not answer" }),
  spread_ms: z.number().openapi({ description: "The time until every site and every edge knows what the hubs know" }),
  report_ms: z.number().openapi({ description: "The longest time between two reports of a request under way" }),
});

const getUse = createRoute({
  ...reading,
  operationId: "getClusterUse",
  path: PATH,
  summary: "Ask every hub whether visitors still use a drained cluster",
  request: {
    query: z.object({
      cluster: idSchema,
      hubs: z.enum(["all", "own"]).default("all").openapi({ description: "`own` asks only the hubs of this edge" }),
    }),
  },
  responses: { 200: jsonOf<ClusterUse>()(useSchema, "The view of each hub"), ...problems },
});

interface Part {
  readonly hubs: readonly HubId[];
  readonly departed: readonly HubId[];
  readonly views: readonly UseView[];
}

const partOf = (views: readonly UseView[]): Part => ({ hubs: views.map(({ hub_id }) => hub_id), departed: [], views });

function aboutUse(clusterId: ClusterId): Question<Part> {
  return {
    path: PATH,
    query: { cluster: clusterId, hubs: "own" },
    async ask({ env }, hub) {
      const { reply } = await env.hubs.askAt(hub, { kind: "cluster-use", clusterId }, HUB_WITHIN_MS);
      return { reply: reply.ok ? answered(partOf([reply.value])) : reply };
    },
    combine: (parts) => partOf(parts.flatMap(({ views }) => views)),
  };
}

export const useRoutes = newRoutes().openapi(getUse, async (c) => {
  const { cluster, hubs } = c.req.valid("query");
  const reply = await (hubs === "own" ? hostedPart(c, aboutUse(cluster)) : gather(c, aboutUse(cluster)));
  if (!reply.ok) return sendProblem(c, reply.problem);
  const part = "all" in reply.value ? reply.value.all : reply.value;
  const expected = "missing" in reply.value && reply.value.missing.length > 0 ? await holdersOf(c) : [];
  const silent = expected.flatMap(({ hub_id, isGone }) => (isGone || part.hubs.includes(hub_id) ? [] : hub_id));
  const { spread_ms, report_ms } = delaysAt(c);
  const { proxy, gossip } = c.env.deployment.federation.settings;
  // Without `proxy.edge_freshness`, a quiet isolate uses its catalog for one gossip interval.
  const edgesMs = routeSpreadMs(proxy.edgeFreshnessMs) || gossip.intervalMs;
  return c.json({ views: part.views, silent, spread_ms: Math.max(spread_ms, edgesMs), report_ms }, 200);
});

export function delaysAt(c: HubContext): Delays {
  const { proxy, gossip } = c.env.deployment.federation.settings;
  // A local planet's edges imitate Cloudflare, but its sites have a supervisor.
  const here = c.env.deployment.regionUrls.get(c.env.deployment.region.id);
  const isPlanet = here !== undefined && endpointOf(here).isLoopback;
  return delaysOf(
    proxy.siteFreshnessMs,
    feedWaitMs(gossip.intervalMs),
    isPlanet || Boolean(c.env.checkEnv.MPREG_SELF_HOSTED),
  );
}
