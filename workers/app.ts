/** Assembles the routes of the HTTP API and their OpenAPI document. `edge/edge.ts` has the phases around them. */

import { OpenAPIHono } from "@hono/zod-openapi";
import type { Hono } from "hono";
import type { BlankEnv, ExtractSchema } from "hono/types";
import { SOFTWARE_VERSION } from "../durable-objects/version.ts";
import { auditRoutes } from "./api/admin/audit/index.ts";
import { backupRoutes } from "./api/admin/backup/index.ts";
import { decisionsRoutes } from "./api/admin/configuration/index.ts";
import { consensusRoutes } from "./api/admin/consensus/index.ts";
import { diagnosticRoutes } from "./api/admin/diagnostics/index.ts";
import { drainRoutes } from "./api/admin/drain.ts";
import { gossipRoutes } from "./api/admin/gossip.ts";
import { groupLogRoutes } from "./api/admin/group-logs.ts";
import { healthRoutes } from "./api/admin/health.ts";
import { logRoutes } from "./api/admin/logs.ts";
import { metricsRoutes } from "./api/admin/metrics/index.ts";
import { revocationRoutes } from "./api/admin/revocations.ts";
import { shutdownRoutes } from "./api/admin/shutdown.ts";
import { canaryRoutes } from "./api/canaries.ts";
import { agentRoutes } from "./api/catalog/agents.ts";
import { registryRoutes } from "./api/catalog/clusters/index.ts";
import { servicesRoutes } from "./api/catalog/services.ts";
import { tunnelRoutes } from "./api/catalog/tunnels.ts";
import { incidentRoutes } from "./api/incidents.ts";
import { leaseRoutes } from "./api/keys/leases.ts";
import { stateRoutes, transactionRoutes } from "./api/keys/state/index.ts";
import { notificationRoutes } from "./api/notifications.ts";
import { DOCS_STYLE, renderDocs, withExamples } from "./api/reference/index.ts";
import { replayRoutes } from "./api/routing/decisions.ts";
import { sliceRoutes } from "./api/routing/local-routing.ts";
import { routingRoutes } from "./api/routing/route/index.ts";
import { whatIfRoutes } from "./api/routing/what-if.ts";
import { sessionRoutes } from "./api/sessions/index.ts";
import { activeRoutes, dnsRecordRoutes, siteRoutes } from "./api/sites/index.ts";
import { trafficRoutes } from "./api/traffic/index.ts";
import { watchRoutes } from "./api/watch/index.ts";
import { staticRoutes } from "./console/serve/index.ts";
import { consulRoutes } from "./integrations/consul/index.ts";
import { dnsRoutes } from "./integrations/dns/index.ts";
import { discoveryRoutes } from "./integrations/prometheus/index.ts";
import { peerRoutes } from "./peers/index.ts";
import { introduceRoutes } from "./peers/introduce.ts";
import { siteFeedRoutes } from "./peers/site-feed.ts";
import { doubtRoutes } from "./peers/unreachable-clusters/index.ts";
import { opens, withPermissions } from "./pipeline/auth/index.ts";
import type { EdgeEnv } from "./pipeline/edge-env.ts";
import { allowStyle, type ForClients, refuseInvalid, registerSecurity } from "./pipeline/http/index.ts";
import { ticketRoutes } from "./pipeline/tickets/index.ts";
import { proxyRoutes } from "./proxy/index.ts";

const routes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .route("/", healthRoutes)
  .route("/", sessionRoutes)
  .route("/", metricsRoutes)
  .route("/", discoveryRoutes)
  .route("/", registryRoutes)
  .route("/", agentRoutes)
  .route("/", tunnelRoutes)
  .route("/", servicesRoutes)
  .route("/", canaryRoutes)
  .route("/", notificationRoutes)
  .route("/", dnsRecordRoutes)
  .route("/", siteRoutes)
  .route("/", activeRoutes)
  .route("/", trafficRoutes)
  .route("/", incidentRoutes)
  .route("/", routingRoutes)
  .route("/", sliceRoutes)
  .route("/", dnsRoutes)
  .route("/", replayRoutes)
  .route("/", whatIfRoutes)
  .route("/", gossipRoutes)
  .route("/", consensusRoutes)
  .route("/", stateRoutes)
  .route("/", transactionRoutes)
  .route("/", leaseRoutes)
  .route("/", watchRoutes)
  .route("/", ticketRoutes)
  .route("/", introduceRoutes)
  .route("/", decisionsRoutes)
  .route("/", revocationRoutes)
  .route("/", drainRoutes)
  .route("/", shutdownRoutes)
  .route("/", groupLogRoutes)
  .route("/", auditRoutes)
  .route("/", logRoutes)
  .route("/", backupRoutes)
  .route("/", diagnosticRoutes)
  .route("/", siteFeedRoutes)
  .route("/", peerRoutes)
  .route("/", doubtRoutes);

registerSecurity(routes);

/** The pipeline serves the proxy apart from the other routes, but the document describes both. */
export const describedRoutes = new OpenAPIHono<EdgeEnv>().route("/", proxyRoutes).route("/", routes);

/** For typed clients: `hc<Api>(url)`. */
export type Api = Hono<BlankEnv, ForClients<ExtractSchema<typeof routes>>>;

export function apiDocument() {
  const document = describedRoutes.getOpenAPI31Document({
    openapi: "3.1.0",
    info: {
      title: "MPREG",
      version: SOFTWARE_VERSION,
      license: { name: "MIT", url: "https://opensource.org/license/mit" },
      description:
        "A planet-scale service federation. Prefix any path with /hubs/{hub_id} to send the request to a specific hub.",
    },
    servers: [
      { url: "/", description: "The nearest available hub of this region" },
      {
        url: "/hubs/{hub_id}",
        description: "A specific hub in any region",
        variables: { hub_id: { default: "local-hub-nyc-01" } },
      },
    ],
  });
  // OpenAPI has no catch-all path parameters, so `:key{pattern}` becomes `{key}`.
  const paths = Object.entries(document.paths ?? {});
  const named = Object.fromEntries(paths.map(([path, item]) => [path.replace(/:(\w+)\{.*\}/, "{$1}"), item]));
  return { ...document, paths: withExamples(withPermissions(named, describedRoutes.routes)) };
}

export const apiRoutes = routes
  .route("/", consulRoutes)
  .route("/", staticRoutes)
  .get("/openapi.json", opens("/openapi.json"), (c) => c.json(apiDocument()))
  .get("/docs", opens("/openapi.json"), async (c) => {
    await allowStyle(c, DOCS_STYLE);
    return c.html(renderDocs(apiDocument()));
  });
