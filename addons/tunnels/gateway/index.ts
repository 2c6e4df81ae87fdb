/** Entry point of a gateway. It authenticates agents and site Workers, and passes each to a tunnel object. */

import { peerKeysOf } from "../../../lib/env.ts";
import { bearerToken } from "../../../lib/http/bearer-token.ts";
import { isFeedToken } from "../../../lib/http/feed-token.ts";
import { OBJECTS } from "../protocol/limits.ts";
import { DIAL_PATH, GRANT_HEADER } from "../protocol/protocol.ts";
import { CALL_HEADER, callOf, faultResponse, type GatewayCall, objectName } from "./calls.ts";
import type { TunnelEnv } from "./env.ts";
import { readGrant } from "./grant.ts";
import { dialRequest } from "./tunnel-object.ts";
import { ticketRequest } from "./visitor-sockets.ts";

export { TunnelObject } from "./tunnel-object.ts";

/** Keys that were found valid. There are several only during a rotation. */
const proven = new Set<string>();
const MAX_PROVEN = 16;

export default {
  fetch(request, env) {
    const call = request.headers.get(CALL_HEADER);
    return call === null ? serveAgent(request, env) : serveVisitor(request, callOf(call), env);
  },
} satisfies ExportedHandler<TunnelEnv>;

async function serveVisitor(request: Request, { key, object }: GatewayCall, env: TunnelEnv): Promise<Response> {
  if (!proven.has(key)) {
    if (!(await isFeedToken(key, peerKeysOf(env)))) return faultResponse("closed");
    if (proven.size < MAX_PROVEN) proven.add(key);
  }
  // The object may have been restarted or moved after it had passed the request on.
  return env.TUNNEL.getByName(object)
    .fetch(request)
    .catch(() => faultResponse("lost"));
}

async function serveAgent({ url, headers }: Request, env: TunnelEnv): Promise<Response> {
  const { pathname, searchParams } = new URL(url);
  if (pathname === "/health") return new Response("ok\n");
  if (pathname !== DIAL_PATH) return refusal(404, "This is a gateway for tunnels. The API is at an edge.");
  const grant = await readGrant(headers.get(GRANT_HEADER) ?? "", peerKeysOf(env));
  if (!grant) return refusal(401, "The grant has expired, or the edge has another peer key than this gateway.");
  const index = Number(searchParams.get("object"));
  if (!Number.isInteger(index) || index < 0 || index >= OBJECTS)
    return refusal(400, `object must be a whole number below ${OBJECTS}.`);
  if (headers.get("upgrade")?.toLowerCase() !== "websocket") return refusal(426, "Expected a WebSocket upgrade.");
  // The first call decides where an object lives. Agents dial before they register, so it is near the agent.
  const object = env.TUNNEL.getByName(objectName(grant.namespace, grant.clusterId, index));
  const ticket = searchParams.get("ticket");
  if (ticket !== null) return object.fetch(ticketRequest(encodeURIComponent(ticket)));
  if (!searchParams.has("verbatim"))
    return refusal(400, "This agent is too old for tunnels. Update it to 0.6.0 or later.");
  const token = bearerToken(headers.get("authorization"));
  return object.fetch(dialRequest({ grant, token }));
}

const refusal = (status: number, text: string): Response => new Response(`${text}\n`, { status });
