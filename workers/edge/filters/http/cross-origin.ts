/** CORS for the origins listed in `security.cors`. By default no other origin is allowed. */
import type { MiddlewareHandler } from "hono";
import { cors } from "hono/cors";
import type { CorsConfig } from "../../../../hub-core/base/config/index.ts";
import { TOKEN_HEADER } from "../../../../lib/http/bearer-token.ts";
import { REQUEST_ID_HEADER } from "../../../../lib/http/request-id.ts";
import type { EdgeEnv } from "../edge-env.ts";

const EXPOSED = [
  REQUEST_ID_HEADER,
  "etag",
  "location",
  "retry-after",
  "server-timing",
  "traceparent",
  "www-authenticate",
  "x-mpreg-attempts",
  "x-mpreg-cluster",
  "x-mpreg-decision",
  "x-mpreg-spilled-from",
  "x-mpreg-data-age-ms",
  "x-mpreg-hub",
];

/** Cached per configuration object, of which an isolate has only one. */
const made = new WeakMap<CorsConfig, MiddlewareHandler>();

function corsFor(config: CorsConfig): MiddlewareHandler {
  const before = made.get(config);
  if (before) return before;
  const { allowedOrigins, allowCredentials, maxAgeMs } = config;
  const middleware = cors({
    origin: allowedOrigins.includes("*") ? "*" : [...allowedOrigins],
    allowMethods: ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"],
    // Without `allowHeaders`, Hono allows the headers that the preflight requests.
    exposeHeaders: EXPOSED,
    credentials: allowCredentials,
    maxAge: Math.round(maxAgeMs / 1_000),
  });
  made.set(config, middleware);
  return middleware;
}

export const crossOrigin: MiddlewareHandler<EdgeEnv> = (c, next) => {
  const { cors: config } = c.env.deployment.federation.settings.security;
  const applies = config && c.req.header("origin") !== undefined && c.req.header("upgrade") === undefined;
  return applies ? corsFor(config)(c, next) : next();
};

/**
 * A preflight never has a token. If `/proxy` needs one, the edge answers for the listed origins, so that no request
 * without a token reaches a service.
 */
export const proxyPreflight: MiddlewareHandler<EdgeEnv> = (c, next) => {
  if (c.req.method !== "OPTIONS" || c.req.header("access-control-request-method") === undefined) return next();
  // A Worker that passes on its visitor's preflight has added its own identity.
  if (c.env.binding || c.req.header(TOKEN_HEADER) !== undefined) return next();
  const { method, open, cors: config } = c.env.deployment.federation.settings.security;
  const isListed = config?.allowedOrigins.some((origin) => origin === "*" || origin === c.req.header("origin"));
  return isListed && method === "jwt" && !open.includes("/proxy") ? crossOrigin(c, next) : next();
};
