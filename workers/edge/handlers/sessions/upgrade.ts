/** Passes the WebSockets of client sessions to a hub. */
import type { Context, MiddlewareHandler } from "hono";
import { type Handshake, sessionRequest } from "../../../../durable-objects/sessions/index.ts";
import { credentialOf } from "../../../../lib/http/bearer-token.ts";
import { USE_HTTP } from "../../../../lib/session-protocol.ts";
import { refuseRemoteWhenAuthIsOff } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { REQUEST_ID_HEADER, sendProblem } from "../../filters/http/index.ts";
import { broadestFirst, HUB_HEADER, isForwarded } from "../../hub-client/index.ts";

/** Handshake headers that the session keeps, because the rate limit needs them for each request. */
const KEPT_HEADERS = ["cf-connecting-ip", "cf-worker"];
/**
 * Declines compression, for which Node would pass every frame to another thread and back. workerd then omits the header,
 * whereas it ignores an empty value. Cloudflare does not document this, so sessions there stay compressed.
 */
const UNCOMPRESSED = { "sec-websocket-extensions": "none" };

/** Passes a WebSocket upgrade to a hub, and any other request to the next handler. It must run after authentication. */
export const upgradeToSession: MiddlewareHandler<EdgeEnv> = async (c, next) => {
  if (c.req.header("upgrade")?.toLowerCase() !== "websocket") return next();
  const { addressed, caller, deployment, handover, hubs, telemetry } = c.env;
  // Check the origin as for a write, because CORS does not protect WebSockets.
  const foreign = refuseRemoteWhenAuthIsOff(c.env, c.req.url, c.req.header("origin"), true);
  if (foreign) return sendProblem(c, foreign);
  // Refuse an upgrade that another edge forwarded. It lacks the client's address, which the rate limit needs.
  if (isForwarded(handover)) {
    const detail = `Open the session at the edge of region ${deployment.region.id}, which hosts this hub.`;
    return sendProblem(c, { status: USE_HTTP, code: "use_http", detail });
  }
  // The regional hub comes first, because it is a member of both groups.
  const candidates = addressed === null ? hubs.among(broadestFirst(deployment)) : hubs;
  const { hubId, reply } = await candidates.ask({ kind: "health" });
  if (!reply.ok) return sendProblem(c, reply.problem);
  const isSelfHosted = c.env.clusters !== null;
  try {
    const { webSocket } = await hubs.stub(hubId).fetch(sessionRequest(handshakeOf(c)));
    const headers = { [REQUEST_ID_HEADER]: caller.requestId, [HUB_HEADER]: hubId, ...(isSelfHosted && UNCOMPRESSED) };
    if (webSocket) return new Response(null, { status: 101, webSocket, headers });
  } catch (error) {
    telemetry.log("warn", "hub_unreachable", { hub_id: hubId, error: String(error) });
  }
  const detail = `Hub ${hubId} cannot accept a session now (too many sessions, or restarting). Use HTTP.`;
  const problem = { status: 503, code: "session_unavailable", detail, extra: { hub_id: hubId } } as const;
  return sendProblem(c, problem, { "retry-after": "5" });
};

function handshakeOf({ req, env: { network, clientAddress, addressed, binding } }: Context<EdgeEnv>): Handshake {
  const headers = Object.fromEntries(Object.entries(req.header()).filter(([name]) => KEPT_HEADERS.includes(name)));
  const credential = credentialOf(req);
  if (!binding && credential !== undefined) headers.authorization = credential;
  return {
    origin: new URL(req.url).origin,
    headers,
    network,
    address: clientAddress,
    addressed,
    binding,
    openedAt: Date.now(),
  };
}
