/** The WebSocket endpoint for agents. A hub holds the socket, which stays open while the hub hibernates. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { Context } from "hono";
import { agentRequest } from "../../../../durable-objects/agents/index.ts";
import type { HubId } from "../../../../hub-core/base/types.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { problems, REQUEST_ID_HEADER, refuseInvalid, sendProblem } from "../../filters/http/index.ts";

const getAgent = createRoute({
  operationId: "connectAgent",
  method: "get",
  path: "/api/agent",
  tags: ["Registry"],
  summary: "Open an agent's WebSocket for registration, heartbeats and draining",
  description:
    "Send JSON messages of the form `{type: register|heartbeat|drain|undrain|leave, seq?, …}`. Each reply is `{seq, status, body}`, with the result of the equivalent HTTP call. " +
    "The text `ping` gets the reply `pong` without waking the hub. When the socket closes, the hub checks the cluster's health at once.",
  middleware: requires("operator", "agent"),
  request: {
    query: z.object({
      lat: z.string().optional().openapi({ description: "The cluster's latitude, used to choose the nearest hub" }),
      lon: z.string().optional(),
      from: z.string().optional().openapi({
        description: "The cluster's location as a city, IATA code or cloud region, instead of `lat` and `lon`",
      }),
    }),
  },
  responses: { 101: { description: "Upgraded" }, ...problems },
});

export const agentRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(getAgent, async (c) => {
  // The health request selects a hub, skipping those that have left, are draining or have just started.
  const { hubId, reply } = await c.env.hubs.ask({ kind: "health" });
  if (!reply.ok) return sendProblem(c, reply.problem);
  // This comes last, because an agent repeats a failed upgrade as a plain request to learn the cause.
  if (c.req.header("upgrade")?.toLowerCase() !== "websocket") {
    const problem = {
      status: 426,
      code: "upgrade_required",
      detail: "This endpoint requires a WebSocket upgrade.",
    } as const;
    return sendProblem(c, problem, { upgrade: "websocket" });
  }
  const socket = await socketOf(c, hubId);
  const headers = { [REQUEST_ID_HEADER]: c.env.caller.requestId };
  if (socket) return new Response(null, { status: 101, webSocket: socket, headers });
  const detail = `Hub ${hubId} cannot accept agent connections right now, because it is restarting. Retry.`;
  return sendProblem(
    c,
    { status: 503, code: "hub_outdated", detail, extra: { hub_id: hubId } },
    { "retry-after": "5" },
  );
});

async function socketOf(c: Context<EdgeEnv>, hubId: HubId): Promise<WebSocket | null> {
  const { hubs, caller, telemetry } = c.env;
  try {
    const answer = await hubs.stub(hubId).fetch(agentRequest({ caller, expiresAt: caller.expiresAt ?? null }));
    return answer.webSocket;
  } catch (error) {
    telemetry.log("warn", "hub_unreachable", { hub_id: hubId, error: String(error) });
    return null;
  }
}
