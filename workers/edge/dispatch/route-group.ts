import { OpenAPIHono } from "@hono/zod-openapi";
import type { Hono } from "hono";
import type { EdgeEnv } from "../filters/edge-env.ts";
import { refuseInvalid } from "../filters/http/index.ts";

type Routes = Pick<Hono<EdgeEnv>, "routes">;

/** Routes that an isolate loads when a request needs them. Building the schemas of all routes would delay its start. */
export interface RouteGroup<Loaded extends Routes = Routes> {
  /** The result of `prefixOf` for each of the routes. */
  readonly prefixes: readonly string[];
  load(): Promise<Loaded>;
}

/** Spaces separate the `prefixes`. */
export function group<Loaded extends Routes>(prefixes: string, load: () => Promise<Loaded>): RouteGroup<Loaded> {
  return { prefixes: prefixes.split(" "), load };
}

/** The first segment of a path, or the first two under `/api` and `/admin`. */
export function prefixOf(path: string): string {
  return /^(?:\/api|\/admin)?\/[^/]*/.exec(path)?.[0] ?? "";
}

export async function loadRoutes(groups: readonly RouteGroup[]): Promise<OpenAPIHono<EdgeEnv>> {
  const routes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid });
  for (const { load } of groups) routes.route("/", (await load()) as Hono<EdgeEnv>);
  return routes;
}
