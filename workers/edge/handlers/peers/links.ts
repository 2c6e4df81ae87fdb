/** Routes for links between hubs. Requests go to the target hub, which authenticates the peer. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { Context } from "hono";
import { bearerToken } from "../../../../durable-objects/links/index.ts";
import { forPeers } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { type HttpProblem, problems, refuseInvalid, sendProblem } from "../../filters/http/index.ts";
import { isPeer } from "./is-peer.ts";

/** The id is not validated, so that unauthenticated callers get 401 instead of 400. */
const params = z.object({ hub_id: z.string() });

const getPeer = createRoute({
  operationId: "connectPeer",
  method: "get",
  path: "/peer/{hub_id}",
  tags: ["Peering"],
  summary: "Open a mutually authenticated WebSocket link between two hubs",
  middleware: forPeers,
  request: { params },
  responses: { 101: { description: "Upgraded. The x-mpreg-peer-token header authenticates this hub" }, ...problems },
});

const postPeer = createRoute({
  operationId: "postPeerFrames",
  method: "post",
  path: "/peer/{hub_id}",
  tags: ["Peering"],
  summary: "Exchange frames over HTTP, for hubs that hibernate instead of keeping a socket open",
  description:
    "Open a link with `x-mpreg-link: open` and a peer token. The response's `x-mpreg-session` is the bearer token for later requests on that link.",
  middleware: forPeers,
  request: { params },
  responses: {
    200: {
      description: "The hub's reply, as a batch of frames",
      content: { "application/octet-stream": { schema: z.string().openapi({ format: "binary" }) } },
    },
    ...problems,
  },
});

/** Hubs reject peers with only a status code. */
const REFUSALS: readonly HttpProblem[] = [
  { status: 400, code: "invalid_frames", detail: "The body is not a valid batch of frames." },
  { status: 410, code: "link_unknown", detail: "The link no longer exists. Open a new one." },
  {
    status: 426,
    code: "upgrade_required",
    detail: "This endpoint requires a WebSocket upgrade.",
    headers: { upgrade: "websocket" },
  },
];
const NO_ROOM: HttpProblem = {
  status: 503,
  code: "too_many_links",
  detail: "The hub cannot accept more links right now.",
  headers: { "retry-after": "5" },
};

export const peerRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getPeer, (c) => meet(c, c.req.valid("param").hub_id))
  .openapi(postPeer, (c) => meet(c, c.req.valid("param").hub_id));

export async function meet(c: Context<EdgeEnv>, hubId: string) {
  // Authenticate first, so that outsiders cannot discover which hubs exist.
  const token = bearerToken(c.req.header("authorization"));
  if (token === null) return unauthenticated(c);
  if (!c.env.deployment.hosted.includes(hubId)) {
    const { federation, region } = c.env.deployment;
    const gate = { federation: federation.name, region: region.id, keys: c.env.peerKeys };
    if (!(await isPeer(token, hubId, gate))) return unauthenticated(c);
    return sendProblem(c, { status: 404, code: "hub_unknown", detail: `Hub ${hubId} is not hosted in this region.` });
  }
  const answer = await c.env.hubs.stub(hubId).fetch(c.req.raw);
  if (answer.webSocket) return answer;
  // Copy the response, because the hub's headers are immutable and middleware adds to them.
  if (answer.ok) return new Response(answer.body, answer);
  await answer.body?.cancel();
  if (answer.status === 401) return unauthenticated(c);
  return sendProblem(c, REFUSALS.find(({ status }) => status === answer.status) ?? NO_ROOM);
}

function unauthenticated(c: Parameters<typeof sendProblem>[0]): ReturnType<typeof sendProblem> {
  const detail = "This endpoint requires a token signed with the federation's peer key.";
  return sendProblem(
    c,
    { status: 401, code: "unauthenticated", detail },
    { "www-authenticate": 'Bearer realm="mpreg-peer"' },
  );
}
