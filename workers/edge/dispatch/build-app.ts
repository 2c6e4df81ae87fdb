/** Phases 5 to 9, as a Hono app for one prefix of paths. */
import { type Context, Hono, type Next } from "hono";
import { matchedRoutes } from "hono/route";
import { TrieRouter } from "hono/router/trie-router";
import { requires } from "../filters/auth/index.ts";
import type { EdgeEnv } from "../filters/edge-env.ts";
import {
  bodyLimit,
  crossOrigin,
  failed,
  jsonBody,
  MAX_BACKUP_BYTES,
  requestLimits,
  securityHeaders,
  sendProblem,
  unknownRoute,
} from "../filters/http/index.ts";
import { respond } from "../filters/respond.ts";
import { consoleInstead } from "../handlers/console/index.ts";
import { offerSession } from "../handlers/sessions/offer.ts";
import type { LargeBody } from "./feature.ts";
import { PROXY, type RouteGroup } from "./route-group.ts";

const RESTORE: LargeBody = { path: "/admin/restore", maxBytes: MAX_BACKUP_BYTES, permission: requires("admin") };

/** Hono runs the phases from the top, and `responding` wraps all others. */
export async function buildApp(
  prefix: string,
  groups: readonly RouteGroup[],
  ofFeature: readonly LargeBody[],
): Promise<Hono<EdgeEnv>> {
  const largeBodies = [RESTORE, ...ofFeature];
  // Hono would choose a router for each app, and its routers differ on unusual paths.
  const app = new Hono<EdgeEnv>({ router: new TrieRouter() }).use(responding);
  // The proxy is not screened, because it streams bodies and keeps the service's own headers.
  if (prefix === PROXY) app.route("/", (await import("../handlers/proxy/routes.ts")).proxyRoutes);
  // Phase 5, screen: the rules of MPREG's own HTTP API for browsers and for sizes.
  app.use(securityHeaders, crossOrigin, requestLimits);
  for (const { path, permission } of largeBodies) app.use(path, permission);
  app.use(bodyLimit(new Map(largeBodies.map(({ path, maxBytes }) => [path, maxBytes]))), jsonBody);
  // Phases 6 to 8, authorize, validate and operate: each route declares its permission, its schemas and its function.
  if (groups.length > 0) app.route("/", await (await import("./load-routes.ts")).loadRoutes(groups));
  return app
    .notFound((c): Response => consoleInstead(c) ?? sendProblem(c, unknownRoute(c.req, app.routes)))
    .onError(failed);
}

/** Phase 9, respond: counts the request, and adds the headers of every response. */
async function responding(c: Context<EdgeEnv>, next: Next): Promise<void> {
  const startedAt = Date.now();
  await next();
  // The first route that matches has answered, or would have if middleware had not refused the request.
  const route = matchedRoutes(c).find(({ path }) => path !== "/*")?.path ?? "none";
  const { status, headers, webSocket } = c.res;
  const added = respond(c, { method: c.req.method, route, status, startedAt }, {});
  offerSession(c, added);
  // The headers of a WebSocket upgrade come from the hub and are immutable.
  if (!webSocket) for (const name in added) headers.set(name, added[name] as string);
}
