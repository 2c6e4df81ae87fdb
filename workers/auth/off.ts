/** Safeguards for running without authentication: a response header, a log warning, and loopback-only access. */
import type { MiddlewareHandler } from "hono";
import type { Problem } from "../../hub-core/common/problem.ts";
import { type Federation, isLoopback } from "../../hub-core/config/index.ts";
import type { EdgeEnv } from "../edge-env.ts";

let logged = false;

export const warnWhenAuthIsOff: MiddlewareHandler<EdgeEnv> = async (c, next) => {
  await next();
  if (c.env.deployment.federation.settings.security.method !== "none") return;
  if (!c.res.webSocket) c.header("x-mpreg-authentication", "none");
  if (logged) return;
  logged = true;
  c.env.telemetry.log("warn", "authentication_off");
};

/**
 * With authentication off, accept only loopback requests that no foreign web page could have sent. The host check stops
 * DNS rebinding, and the origin check stops cross-site writes. Returns null if the request may proceed.
 */
export function refuseRemoteWhenAuthIsOff(
  { url, headers }: Request,
  { cors }: Federation["settings"]["security"],
  isWrite: boolean,
): Problem | null {
  const { hostname, origin: own } = new URL(url);
  if (!isLoopback(hostname)) {
    const detail = `authentication is off here (security.authentication.method none), so only this machine is served, as 127.0.0.1 or localhost, and not as ${hostname}`;
    return { status: 403, code: "loopback_only", detail };
  }
  const origin = headers.get("origin");
  const allowed = cors?.allowedOrigins ?? [];
  if (!isWrite || origin === null || [own, ...allowed].includes(origin) || allowed.includes("*")) return null;
  const detail = `authentication is off here, so pages of ${origin} change nothing unless security.cors.allowed_origins names it`;
  return { status: 403, code: "origin_not_allowed", detail };
}
