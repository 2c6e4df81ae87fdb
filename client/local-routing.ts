/** The `localRouting` option. The router is loaded only for clients that set it. */
import type { EdgesOptions } from "./edges.ts";
import type { Decision } from "./typed.ts";

export interface LocalRoutingOptions {
  /** Services to copy at once and to keep. Others are copied when they are first routed to. */
  readonly services?: readonly string[];
  /** Refresh interval of the local catalog copy. Default: 1 s. */
  readonly refreshMs?: number;
  /** If the last update is older, the edge decides, unless it is unreachable. Default: `refreshMs` plus 4 s. */
  readonly maxAgeMs?: number;
  /** Called with the error when updates begin to fail, and with null when they work again. Default: `console.warn` for errors. */
  readonly onStatus?: (error: Error | null) => void;
  /** Stops the updates, after which the edge decides. Updates never keep a process alive between requests. */
  readonly signal?: AbortSignal;
}

/** The query parameters of `GET /api/route`. */
export type RouteQuery = Readonly<Record<string, string>>;

const MIN_REFRESH_MS = 10;
const MAX_REFRESH_MS = 3_600_000;

export function routeLocally(
  edges: EdgesOptions,
  given: true | LocalRoutingOptions,
): (query: RouteQuery) => Promise<Decision> {
  const options = given === true ? {} : given;
  checkTypes(options);
  const { refreshMs = MIN_REFRESH_MS, maxAgeMs = 0 } = options;
  if (!(refreshMs >= MIN_REFRESH_MS && refreshMs <= MAX_REFRESH_MS))
    throw new RangeError(`localRouting.refreshMs is ${refreshMs}, expected ${MIN_REFRESH_MS} to ${MAX_REFRESH_MS}`);
  if (!(maxAgeMs >= 0)) throw new RangeError(`localRouting.maxAgeMs is ${maxAgeMs}, expected 0 or more`);
  const loading = import("./local/router.ts").then(({ LocalRouter }) => new LocalRouter(edges, options));
  // Each call of `route` reports the failure.
  loading.catch(() => undefined);
  return async (query) => (await loading).route(query);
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
