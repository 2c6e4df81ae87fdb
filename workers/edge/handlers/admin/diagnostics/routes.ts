/** Routes with which `mpreg verify` tests the platform. They call only edges, tunnels and private networks of this federation. */

import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { Context, MiddlewareHandler } from "hono";
import {
  BUSY_TURNS,
  CALLEE,
  type ChainStep,
  diagnosticTokens,
  IDLE_MS,
} from "../../../../../durable-objects/diagnostics/index.ts";
import { bearerToken, MAX_CALL_DEPTH } from "../../../../../durable-objects/links/index.ts";
import { LOCATION_HINTS } from "../../../../../hub-core/base/config/index.ts";
import { httpUrlSchema } from "../../../../../hub-core/base/input/schemas.ts";
import { answered, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import type { HubId } from "../../../../../hub-core/base/types.ts";
import { VERIFY_PREFIX } from "../../../../../hub-core/base/verify-prefix.ts";
import { forPeers, refusalOfRevoked, requires } from "../../../filters/auth/index.ts";
import type { EdgeBindings, EdgeEnv } from "../../../filters/edge-env.ts";
import { idSchema, json, problems, refuseInvalid, sendProblem } from "../../../filters/http/index.ts";
import { locateHub } from "../../../hub-client/index.ts";
import {
  acceptUpgrade,
  askClockMoves,
  askDataCentre,
  awaitHibernation,
  ECHOED_BYTES,
  echoThroughTunnel,
  enterNetwork,
  extendChain,
  HIBERNATION_OUTCOMES,
  tryUpgrade,
} from "./experiments.ts";

/** Maximum alarms in a test chain. Two are enough to make it longer than the platform's limit of 16 invocations. */
const MAX_ALARMS = 2;

const notRevoked: MiddlewareHandler<EdgeEnv> = async (c, next) => (await refusalOfRevoked(c)) ?? next();

const fromAnotherEdge: MiddlewareHandler<EdgeEnv> = async (c, next) => {
  const token = bearerToken(c.req.header("authorization"));
  const tokens = diagnosticTokens(CALLEE, c.env.deployment, c.env.peerKeys);
  if (token !== null && (await tokens.verify(token, Date.now())).ok) return next();
  const detail = "This endpoint requires a token signed with the federation's peer key.";
  return sendProblem(c, { status: 401, code: "unauthenticated", detail });
};

const forAdmins = { method: "get" as const, tags: ["Administration"], middleware: [requires("admin"), notRevoked] };
const forEdges = { method: "get" as const, tags: ["Peering"], middleware: [forPeers, fromAnotherEdge] };

const towards = z.object({ to: idSchema.meta({ description: "A hub whose edge is the other end" }) });
const chainQuery = towards.extend({
  alarms: z.coerce
    .number<string>()
    .int()
    .min(0)
    .max(MAX_ALARMS)
    .default(0)
    .openapi({ type: "integer", description: "How often the chain continues from an alarm" }),
});
const error = z.string().nullable().openapi({ description: "The cause of the failure, or null after a success" });
const chainResponses = {
  200: json(
    z.object({ invocations: z.int(), max_depth: z.int(), error }).openapi("CallChain"),
    "How far the chain got",
  ),
  ...problems,
};

const locationSchema = z
  .object({
    hub_id: z.string(),
    data_centre: z.string().nullable().openapi({ description: "Its airport code, or null if it is unknown" }),
    on_cloudflare: z.boolean(),
    location_hint: z.enum(LOCATION_HINTS).nullable(),
  })
  .openapi("HubLocation");

const getHubs = createRoute({
  ...forAdmins,
  operationId: "listConfiguredHubs",
  path: "/admin/diagnostics/hubs",
  summary: "List the hubs in this edge's federation file, whether or not they have joined",
  responses: { 200: json(z.object({ hubs: z.array(z.string()) }), "The hubs' ids"), ...problems },
});

const getLocation = createRoute({
  ...forAdmins,
  operationId: "getHubLocation",
  path: "/admin/diagnostics/location",
  summary: "Find the data centre in which a hub runs",
  responses: { 200: json(locationSchema, "The hub's location"), ...problems },
});

const getUpgrade = createRoute({
  ...forAdmins,
  operationId: "testUpgrade",
  path: "/admin/diagnostics/upgrade",
  summary: "Test a mutually authenticated WebSocket upgrade to another edge",
  request: { query: towards },
  responses: { 200: json(z.object({ error }), "The result of the upgrade"), ...problems },
});

const getChain = createRoute({
  ...forAdmins,
  operationId: "testCallChain",
  path: "/admin/diagnostics/chain",
  summary: "Test the deepest chain of calls that hubs make",
  request: { query: chainQuery },
  responses: chainResponses,
});

const getHibernation = createRoute({
  ...forAdmins,
  operationId: "testHibernation",
  path: "/admin/diagnostics/hibernation",
  summary: "Test that an idle object hibernates, keeps its socket and wakes",
  description: `The response takes ${IDLE_MS / 1_000} s, so send the request directly to the region's edge.`,
  responses: { 200: json(z.object({ outcome: z.enum(HIBERNATION_OUTCOMES) }), "What the object did"), ...problems },
});

const getClock = createRoute({
  ...forAdmins,
  operationId: "testClock",
  path: "/admin/diagnostics/clock",
  summary: "Test that the clock of a busy object moves",
  responses: {
    200: json(
      z.object({ turns: z.int(), moves: z.int().nullable() }),
      "After how many turns of work the clock had moved",
    ),
    ...problems,
  },
});

const networkSchema = z.object({ name: z.string(), addresses: z.array(z.string()) });

const getNetworks = createRoute({
  ...forAdmins,
  operationId: "listPrivateNetworks",
  path: "/admin/diagnostics/networks",
  summary: "List the private networks in this edge's federation file",
  responses: { 200: json(z.object({ networks: z.array(networkSchema) }), "The networks"), ...problems },
});

const getNetwork = createRoute({
  ...forAdmins,
  operationId: "testPrivateNetwork",
  path: "/admin/diagnostics/network",
  summary: "Test that this edge and its hubs reach an address in a private network",
  request: { query: z.object({ url: httpUrlSchema }) },
  responses: { 200: json(z.object({ edge_error: error, hub_error: error }), "The results"), ...problems },
});

const getTunnel = createRoute({
  ...forAdmins,
  operationId: "testTunnel",
  path: "/admin/diagnostics/tunnel",
  summary: "Test that a request and its response pass through the tunnel that `mpreg verify` has opened",
  // The prefix keeps this request, which is a POST, away from applications.
  request: { query: z.object({ cluster: idSchema.startsWith(VERIFY_PREFIX) }) },
  responses: { 200: json(z.object({ bytes: z.int(), error }), "The result of the request"), ...problems },
});

const getPeerUpgrade = createRoute({
  ...forEdges,
  operationId: "acceptTestUpgrade",
  path: "/peer/diagnostics/upgrade",
  summary: "Accept another edge's test upgrade",
  hide: true,
  responses: { 101: { description: "Upgraded" }, ...problems },
});

const getPeerChain = createRoute({
  ...forEdges,
  operationId: "extendCallChain",
  path: "/peer/diagnostics/chain",
  summary: "Extend another edge's test chain",
  hide: true,
  request: { query: chainQuery.extend({ depth: z.coerce.number<string>().int().min(1).max(MAX_CALL_DEPTH) }) },
  responses: chainResponses,
});

export const diagnosticRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getHubs, (c) => c.json({ hubs: c.env.deployment.federation.hubs.map(({ id }) => id) }, 200))
  .openapi(getLocation, async (c) => {
    const { hubs, deployment } = c.env;
    const [hub_id = ""] = hubs.candidates;
    const data_centre = await askDataCentre(hubs, hub_id);
    const on_cloudflare = c.req.header("cf-ray") !== undefined;
    return c.json({ hub_id, data_centre, on_cloudflare, location_hint: deployment.region.locationHint }, 200);
  })
  .openapi(getUpgrade, async (c) => {
    const remote = await remoteEdge(c.req.valid("query").to, c.env);
    if (!remote.ok) return sendProblem(c, remote.problem);
    return c.json({ error: await tryUpgrade(c.env, remote.value?.url ?? null) }, 200);
  })
  .openapi(getChain, (c) => chain(c, { ...c.req.valid("query"), depth: 1 }))
  .openapi(getHibernation, async (c) => c.json({ outcome: await awaitHibernation(c.env.hubs) }, 200))
  .openapi(getClock, async (c) => c.json({ turns: BUSY_TURNS, moves: await askClockMoves(c.env.hubs) }, 200))
  .openapi(getNetworks, (c) => {
    const { privateNetworks = [] } = c.env.deployment.federation;
    return c.json({ networks: privateNetworks.map(({ name, addresses }) => ({ name, addresses })) }, 200);
  })
  .openapi(getNetwork, async (c) => c.json(await enterNetwork(c.env, c.req.valid("query").url), 200))
  .openapi(getTunnel, async (c) =>
    c.json({ bytes: ECHOED_BYTES, error: await echoThroughTunnel(c.env, c.req.valid("query").cluster) }, 200),
  )
  .openapi(getPeerUpgrade, (c) => {
    if (c.req.header("upgrade")?.toLowerCase() === "websocket") return acceptUpgrade(c.env.hubs, c.req.raw);
    return sendProblem(c, {
      status: 426,
      code: "upgrade_required",
      detail: "This endpoint requires a WebSocket upgrade.",
    });
  })
  .openapi(getPeerChain, (c) => chain(c, c.req.valid("query")));

async function chain(c: Context<EdgeEnv>, { to, ...step }: Omit<ChainStep, "remote"> & { readonly to: HubId }) {
  const remote = await remoteEdge(to, c.env);
  if (!remote.ok) return sendProblem(c, remote.problem);
  const { invocations, error } = await extendChain(c.env.hubs, { ...step, remote: remote.value });
  return c.json({ invocations, max_depth: MAX_CALL_DEPTH, error }, 200);
}

async function remoteEdge(hub: HubId, { deployment, hubs }: EdgeBindings): Promise<Reply<ChainStep["remote"]>> {
  if (deployment.hosted.includes(hub)) return answered(null);
  const found = await locateHub(hub, deployment, hubs);
  if (!found) return refused(404, "hub_unknown", `No hub named ${hub} is known.`);
  return answered({ url: found.url, replyTo: deployment.hosted[0] ?? "" });
}
