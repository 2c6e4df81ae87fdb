/** Assembles the HTTP API. Handlers receive their dependencies with each request, in `EdgeBindings`. */

import { OpenAPIHono } from "@hono/zod-openapi";
import type { Hono } from "hono";
import type { BlankEnv, ExtractSchema } from "hono/types";
import { SOFTWARE_VERSION } from "../durable-objects/version.ts";
import { agentRoutes } from "./agents/index.ts";
import { auditRoutes } from "./audit/index.ts";
import { opens, requires, warnWhenAuthIsOff, withPermissions } from "./auth/index.ts";
import { backupRoutes, MAX_BACKUP_BYTES } from "./backup/index.ts";
import { consensusRoutes } from "./consensus/index.ts";
import { consulRoutes } from "./consul/index.ts";
import { decisionsRoutes } from "./decisions/index.ts";
import { diagnosticRoutes } from "./diagnostics/index.ts";
import { discoveryRoutes } from "./discovery/index.ts";
import { dnsRoutes } from "./dns/index.ts";
import { DOCS_STYLE, renderDocs, withExamples } from "./docs/index.ts";
import { doubtRoutes } from "./doubts/index.ts";
import { drainRoutes } from "./drain/index.ts";
import type { EdgeEnv } from "./edge-env.ts";
import { gossipRoutes } from "./gossip/index.ts";
import { healthRoutes } from "./health/index.ts";
import {
  allowStyle,
  bodyLimit,
  crossOrigin,
  type ForClients,
  failed,
  jsonBody,
  MAX_BODY_BYTES,
  notFound,
  refuseInvalid,
  registerSecurity,
  requestId,
  requestLimits,
  securityHeaders,
} from "./http/index.ts";
import { introduceRoutes } from "./introduce/index.ts";
import { leaseRoutes } from "./leases/index.ts";
import { logRoutes } from "./logs/index.ts";
import { metricsRoutes } from "./metrics/index.ts";
import { peerRoutes } from "./peer/index.ts";
import { proxyRoutes } from "./proxy/index.ts";
import { registryRoutes } from "./registry/index.ts";
import { replayRoutes } from "./replay/index.ts";
import { revocationRoutes } from "./revocations/index.ts";
import { routingRoutes } from "./routing/index.ts";
import { servicesRoutes } from "./services/index.ts";
import { sessionRoutes } from "./session/index.ts";
import { advertiseSessions } from "./session/upgrade.ts";
import { shutdownRoutes } from "./shutdown/index.ts";
import { sliceRoutes } from "./slices/index.ts";
import { stateRoutes, transactionRoutes } from "./state/index.ts";
import { consoleInstead, staticRoutes } from "./static/index.ts";
import { observed } from "./telemetry/index.ts";
import { ticketRoutes } from "./tickets/index.ts";
import { watchRoutes } from "./watch/index.ts";
import { whatIfRoutes } from "./what-if/index.ts";

const base = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid });
base.use(requestId);
base.use(observed);
base.use(warnWhenAuthIsOff);
// The proxy comes before the remaining middleware, because it streams bodies and keeps the service's own headers.
base.route("/", proxyRoutes);
base.use(securityHeaders);
base.use(advertiseSessions);
base.use(crossOrigin);
base.use(requestLimits);
const usualBodies = bodyLimit(MAX_BODY_BYTES);
const backups = bodyLimit(MAX_BACKUP_BYTES);
// Authenticate first, so that only admins can make the edge read a backup-sized body.
base.use("/admin/restore", requires("admin"));
base.use((c, next) => (c.req.path === "/admin/restore" ? backups : usualBodies)(c, next));
base.use(jsonBody);

const routes = base
  .route("/", healthRoutes)
  .route("/", sessionRoutes)
  .route("/", metricsRoutes)
  .route("/", discoveryRoutes)
  .route("/", registryRoutes)
  .route("/", agentRoutes)
  .route("/", servicesRoutes)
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
  .route("/", auditRoutes)
  .route("/", logRoutes)
  .route("/", backupRoutes)
  .route("/", diagnosticRoutes)
  .route("/", peerRoutes)
  .route("/", doubtRoutes);

registerSecurity(routes);

/** For typed clients: `hc<Api>(url)`. */
export type Api = Hono<BlankEnv, ForClients<ExtractSchema<typeof routes>>>;

export function apiDocument() {
  const document = routes.getOpenAPI31Document({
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
  return { ...document, paths: withExamples(withPermissions(named, routes.routes)) };
}

export const app = routes
  .route("/", consulRoutes)
  .route("/", staticRoutes)
  .get("/openapi.json", opens("/openapi.json"), (c) => c.json(apiDocument()))
  .get("/docs", opens("/openapi.json"), async (c) => {
    await allowStyle(c, DOCS_STYLE);
    return c.html(renderDocs(apiDocument()));
  });

const nothing = notFound(() => app.routes);
app.notFound((c) => consoleInstead(c) ?? nothing(c));
app.onError(failed);
