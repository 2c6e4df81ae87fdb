import { OpenAPIHono } from "@hono/zod-openapi";
import type { Hono, MiddlewareHandler } from "hono";
import { matchedRoutes } from "hono/route";
import type { EdgeEnv } from "../filters/edge-env.ts";
import { refuseInvalid, sendProblem, unknownParameter } from "../filters/http/index.ts";
import type { RouteGroup } from "./route-group.ts";

/** The protocols of Consul and DNS have their own rules. */
const OWN_API = /^\/(?:api|admin)\//;

export async function loadRoutes(groups: readonly RouteGroup[]): Promise<OpenAPIHono<EdgeEnv>> {
  const routes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid });
  routes.use(refusingUnknownParameters(routes));
  for (const { load } of groups) routes.route("/", (await load()) as Hono<EdgeEnv>);
  return routes;
}

/** Hono validates only the query of a route that declares one, and drops the names that it does not declare. */
function refusingUnknownParameters({ openAPIRegistry }: OpenAPIHono<EdgeEnv>): MiddlewareHandler<EdgeEnv> {
  return async (c, next) => {
    const { method, url } = c.req;
    if (method === "GET" || !url.includes("?")) return next();
    const path = matchedRoutes(c).find(({ path }) => OWN_API.test(path))?.path;
    const route = openAPIRegistry.definitions
      .flatMap((definition) => (definition.type === "route" ? definition.route : []))
      .find((route) => route.method === method.toLowerCase() && route.path.replace(/\{(\w+)\}/g, ":$1") === path);
    const problem = route && unknownParameter(method, url, route.request?.query);
    return problem ? sendProblem(c, problem) : next();
  };
}
