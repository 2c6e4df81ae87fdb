/** The direct path of Consul's `catalog/*` and `health/*`, which the edge answers from memory as it does routes. */
import type { EdgeBindings } from "../../filters/edge-env.ts";
import type { RequestHead } from "../../filters/http/index.ts";
import { respond } from "../../filters/respond.ts";
import { needsScreening } from "./read.ts";
import { jsonResponse } from "./reused-headers.ts";

const NO_BODY = new Uint8Array();
let consul: typeof import("../../../../addons/consul/edge/routes.ts") | undefined;

/** Returns null to leave the request to the full path. */
export function directLookUp(head: RequestHead, pathname: string, env: EdgeBindings): Promise<Response> | null {
  const isLookUp = pathname.startsWith("/v1/health/") || pathname.startsWith("/v1/catalog/");
  return isLookUp && head.method === "GET" && !needsScreening(head) ? lookUp(head, pathname, env) : null;
}

async function lookUp(head: RequestHead, pathname: string, env: EdgeBindings): Promise<Response> {
  const startedAt = Date.now();
  consul ??= await import("../../../../addons/consul/edge/routes.ts");
  const { status, headers, body } = await consul.serveConsul(head, pathname, () => NO_BODY, env);
  // Consul's errors name this header, which `jsonResponse` always sends and must not be given.
  delete headers["x-content-type-options"];
  respond({ env }, { method: "GET", route: consul.CONSUL_ROUTE, status, startedAt }, headers);
  return jsonResponse(head.url, body, status, headers);
}
