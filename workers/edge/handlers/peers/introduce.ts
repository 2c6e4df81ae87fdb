/** Gives this edge's hubs the addresses of other hubs, so that separately started nodes can find each other. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { TIERS } from "../../../../hub-core/base/types.ts";
import { refusalOfRevoked, requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import {
  body,
  coordinatesSchema,
  httpUrlSchema,
  idSchema,
  json,
  problems,
  refuseInvalid,
  sendProblem,
} from "../../filters/http/index.ts";
import { noted } from "../admin/audit/noted.ts";

const MAX_INTRODUCED = 512;

const identitySchema = z
  .strictObject({
    hub_id: idSchema,
    tier: z.enum(TIERS),
    region: idSchema,
    coordinates: coordinatesSchema,
    parent: idSchema.nullable(),
    address: httpUrlSchema.meta({ description: "Base URL under which /peer/{hub_id} is reached" }),
  })
  .refine(({ tier, parent }) => (tier === "global") === (parent === null), {
    path: ["parent"],
    message: "must be null for a global hub, and a hub id for any other",
  });

const introduced = z.object({ introduced: z.int(), hubs: z.array(z.string()) }).openapi("Introduced");

const postIntroduce = createRoute({
  operationId: "introduceHubs",
  method: "post",
  path: "/admin/introduce",
  tags: ["Administration"],
  summary: "Give this edge's hubs the addresses of other hubs",
  middleware: requires("admin"),
  request: { body: body(z.array(identitySchema).min(1).max(MAX_INTRODUCED)) },
  responses: { 202: json(introduced, "The hubs have received the addresses"), ...problems },
});

export const introduceRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(
  postIntroduce,
  async (c) => {
    const revoked = await refusalOfRevoked(c);
    if (revoked) return revoked as never;
    const identities = c.req.valid("json").map(({ hub_id, ...rest }) => ({ hubId: hub_id, ...rest }));
    const told = await c.env.hubs.introduce(identities);
    const heard = told.filter(({ reply }) => reply.ok).map(({ hubId }) => hubId);
    const refusal = told.find(({ reply }) => !reply.ok)?.reply;
    if (heard.length === 0 && refusal && !refusal.ok) return sendProblem(c, refusal.problem);
    await noted(c, "introduce", identities.map(({ hubId }) => hubId).join(", "));
    return c.json({ introduced: identities.length, hubs: heard }, 202);
  },
);
