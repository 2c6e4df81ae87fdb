/** The OpenAPI document. */
import type { OpenAPIHono } from "@hono/zod-openapi";
import { Hono } from "hono";
import { SOFTWARE_VERSION } from "../../../lib/version.ts";
import { type Access, opens, withPermissions } from "../filters/auth/index.ts";
import type { EdgeEnv } from "../filters/edge-env.ts";
import { registerSecurity } from "../filters/http/index.ts";
import { describedProxy } from "../handlers/proxy/descriptions.ts";
import { withExamples } from "../handlers/reference/examples.ts";
import { loadRoutes } from "./load-routes.ts";
import { group, PROXY, type RouteGroup } from "./route-group.ts";

export function documentRoutes(groups: readonly RouteGroup[]): Hono<EdgeEnv> {
  return new Hono<EdgeEnv>().get("/openapi.json", opens("/openapi.json"), async (c) =>
    c.json(documentOf(await describe(groups), c.env.deployment.federation.settings.security)),
  );
}

/** The pipeline serves the proxy apart from the other routes, but the document describes both. */
export async function describe(groups: readonly RouteGroup[]): Promise<OpenAPIHono<EdgeEnv>> {
  const routes = await loadRoutes([group(PROXY, async () => describedProxy), ...groups]);
  registerSecurity(routes);
  return routes;
}

export function documentOf(described: OpenAPIHono<EdgeEnv>, access: Access) {
  const document = described.getOpenAPI31Document({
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
  return { ...document, paths: withExamples(withPermissions(named, described.routes, access)) };
}
