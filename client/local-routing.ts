/** The optional parts of `route`. The router is loaded only for `localRouting`, and the learner only in Node. */
import type { OwnPaths } from "../hub-core/catalog/routing/evidence.ts";
import { measuredText } from "../lib/paths/measured-parameter.ts";
import type { AccessOptions } from "./edge-options.ts";
import type { LocalRouter } from "./local/router.ts";
import type { LocalRoutingOptions } from "./local-routing-options.ts";
import { hasBuiltins } from "./node-builtins.ts";
import type { RouteQuery } from "./route.ts";
import { IS_WORKER } from "./runtime.ts";
import type { Decision } from "./typed.ts";

/** `own` has the caller's measurements of the service's clusters. */
export type Route = (query: RouteQuery, own?: OwnPaths) => Promise<Decision>;

export function withMeasured(query: RouteQuery, own: OwnPaths | undefined): RouteQuery {
  return own ? { measured: measuredText(own.paths), ...query } : query;
}

export function withLearning(options: AccessOptions & { readonly probes?: boolean }, route: Route): Route {
  if (IS_WORKER || !hasBuiltins() || !("edges" in options)) return route;
  let learning: Route | undefined;
  return async (query) => {
    if (learning) return learning(query);
    // The first request is sent before the learner is loaded, and a bundle without the learner still routes.
    const decision = await route(query);
    const loaded = await import("./paths/index.ts").catch(() => null);
    learning ??= loaded?.learning(options, route, [query, decision]) ?? route;
    return decision;
  };
}

const MIN_REFRESH_MS = 10;
const MAX_REFRESH_MS = 3_600_000;

export function routeLocally(edges: AccessOptions, given: true | LocalRoutingOptions): Route {
  const options = given === true ? {} : given;
  checkTypes(options);
  const { refreshMs = MIN_REFRESH_MS, maxAgeMs = 0 } = options;
  if (!(refreshMs >= MIN_REFRESH_MS && refreshMs <= MAX_REFRESH_MS))
    throw new RangeError(`localRouting.refreshMs is ${refreshMs}, expected ${MIN_REFRESH_MS} to ${MAX_REFRESH_MS}`);
  if (!(maxAgeMs >= 0)) throw new RangeError(`localRouting.maxAgeMs is ${maxAgeMs}, expected 0 or more`);
  let loading: Promise<LocalRouter> | undefined;
  const load = (): Promise<LocalRouter> =>
    (loading ??= import("./local/router.ts").then((loaded) => new loaded.LocalRouter(edges, options)));
  // Each call of `route` reports the failure.
  if (mayUseTimers()) load().catch(() => undefined);
  return async (query, own) => (await load()).route(query, own);
}

/** False at the top of a Worker's module. */
function mayUseTimers(): boolean {
  try {
    clearTimeout(setTimeout(() => undefined, 0));
    return true;
  } catch {
    return false;
  }
}

/** Without this, a mistake in a JavaScript program would surface later, in a background update. */
function checkTypes(options: LocalRoutingOptions): void {
  if (typeof options !== "object" || Array.isArray(options))
    throw new TypeError("localRouting must be a boolean or an object of options");
  const { services = [], signal } = options;
  if (!Array.isArray(services) || services.some((name) => typeof name !== "string"))
    throw new TypeError("localRouting.services must be an array of service names");
  if (signal && typeof signal.throwIfAborted !== "function")
    throw new TypeError("localRouting.signal must be an AbortSignal");
  for (const [name, type] of Object.entries({ refreshMs: "number", maxAgeMs: "number", onStatus: "function" })) {
    const value = options[name as keyof LocalRoutingOptions];
    if (value !== undefined && typeof value !== type) throw new TypeError(`localRouting.${name} must be a ${type}`);
  }
}
