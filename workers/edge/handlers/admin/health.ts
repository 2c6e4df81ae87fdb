/** Routes for a hub's health and status. */

import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { PRIORITIES, STAGES } from "../../../../hub-core/base/load/priorities.ts";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { type HubId, TIERS } from "../../../../hub-core/base/types.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { opens, requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import {
  idSchema,
  jsonOf,
  PROBLEM_TYPE,
  problemBody,
  problemSchema,
  problems,
  refuseInvalid,
  sendProblem,
} from "../../filters/http/index.ts";
import { ask, type Hubs } from "../../hub-client/index.ts";
import { openRequests } from "../../isolate/open-requests.ts";
import { regionMemoryAt } from "./metrics/region-memory.ts";

const check = z.object({
  status: z.enum(["healthy", "degraded", "unhealthy"]),
  details: z.unknown(),
});

export const healthSchema = z
  .looseObject({
    status: z.enum(["healthy", "degraded", "unhealthy"]),
    node_id: idSchema,
    region: idSchema,
    hub_tier: z.enum(TIERS),
    version: z.string(),
    build: z.string().nullable().openapi({ description: "The deployment's `MPREG_BUILD`, or null if it is not set" }),
    uptime_ms: z.number(),
    removed: z.literal(true).optional().openapi({ description: "Present if the hub's region was removed" }),
    draining: z.boolean(),
    missing_hubs: z
      .array(z.string())
      .readonly()
      .optional()
      .openapi({ description: "Present if the hub has stopped waiting without the records of these hubs" }),
    checks: z.looseObject({ gossip_protocol: check, membership_protocol: check, consensus_manager: check }),
  })
  .openapi("Health");

const coordination = z.looseObject({
  coordinator: z.string().nullable(),
  acting: z.boolean().openapi({ description: "True if the coordinator was elected in place of the configured parent" }),
  term: z.int().nullable(),
  since_at: z.iso.datetime().nullable(),
  parent: z.string().nullable(),
});

const usage = z.object({ used: z.number(), max: z.number() });

const shed = z.object({
  hub_id: z.string(),
  refused_by: z.enum(STAGES),
  priority: z.enum(PRIORITIES),
  requests: z.int(),
  since_at: z.iso.datetime(),
  last_at: z.iso.datetime(),
});

const storedCopy = z.object({
  written_at: z.iso.datetime(),
  services: usage.nullable().openapi({ description: "Null if the copy has the whole catalog" }),
  flags: usage.openapi({ description: "The flags that have a value. Beyond the limit, the least used are left out" }),
  left_out_services: z.array(z.string()).readonly().openapi({ description: "Services in use that do not fit" }),
  left_out_flags: z.array(z.string()).readonly().openapi({ description: "Flags in use whose values are too long" }),
});

export const statusSchema = healthSchema
  .extend({
    config: z.record(z.string(), z.unknown()),
    parent: z.string().nullable(),
    children: z.array(z.string()),
    members: z.record(z.string(), z.unknown()),
    coordination: z
      .record(z.string(), coordination)
      .openapi({ description: "The coordinator of each of the hub's groups" }),
    consensus: z.record(z.string(), z.unknown()),
    catalog: z.looseObject({ hubs: z.int(), clusters: z.int(), services: z.int(), version: z.int() }),
    links: z.unknown(),
    limits: z.record(z.string(), usage),
    shedding: z.array(shed).readonly().openapi({
      description:
        "What was refused under overload, unless that ended more than 15 s ago. It covers all hubs of this edge, unless the path addresses one",
    }),
    cost: z.unknown(),
    region_memory: usage.extend({ hubs: z.int() }).nullable().openapi({
      description:
        "Estimated memory of all hubs of the region in bytes. They may share one 128 MiB isolate. Null if the path addresses one hub",
    }),
    edge: z.object({ requests: z.int(), oldest_at: z.iso.datetime().nullable() }).openapi({
      description: "Requests in this edge isolate that have no response yet, including this one",
    }),
    stored_copy: storedCopy.nullable().openapi({
      description:
        "The region's copy in KV, from which new isolates answer while no hub does. Null if there is none, or if the token is limited to namespaces",
    }),
  })
  .openapi("Status");

export type Status = AnswerTo<"status"> & Pick<z.output<typeof statusSchema>, "edge" | "region_memory" | "stored_copy">;

const getHealth = createRoute({
  operationId: "getHealth",
  method: "get",
  path: "/health",
  tags: ["Health"],
  summary: "Get a hub's health",
  middleware: opens("/health"),
  responses: {
    200: jsonOf<AnswerTo<"health">>()(healthSchema, "Healthy or degraded"),
    503: {
      description: "The hub is unhealthy, draining or unreachable, or its region was removed",
      content: { "application/json": { schema: healthSchema }, "application/problem+json": { schema: problemSchema } },
    },
    ...problems,
  },
});

const getStatus = createRoute({
  operationId: "getStatus",
  method: "get",
  path: "/api/status",
  tags: ["Health"],
  summary: "Get a hub's detailed status, limits and cost",
  middleware: requires("viewer"),
  responses: { 200: jsonOf<Status>()(statusSchema, "The hub's status"), ...problems },
});

export const healthRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getHealth, async (c) => {
    // A deployment from any machine compares this with its file, because another jurisdiction means empty hubs.
    c.header("x-mpreg-jurisdiction", c.env.deployment.region.jurisdiction ?? "none");
    const reply = await ask(c, { kind: "health" });
    if (!reply.ok && reply.problem.status === 401) return sendProblem(c, reply.problem) as never;
    // A hub that cannot report its health counts as unhealthy, so every error becomes 503.
    if (!reply.ok)
      return c.json(problemBody({ ...reply.problem, status: 503 } as Problem), 503, { "content-type": PROBLEM_TYPE });
    const health = reply.value;
    // workerd adds no date, and `mpreg join` compares the clocks of servers by it.
    c.header("date", new Date().toUTCString());
    // The type of a loose schema admits no optional field.
    return c.json(
      health as Omit<typeof health, "missing_hubs" | "removed">,
      health.status === "unhealthy" || health.draining || health.removed ? 503 : 200,
    );
  })
  .openapi(getStatus, async (c) => {
    const reply = await ask(c, { kind: "status" });
    if (!reply.ok) return sendProblem(c, reply.problem);
    const { count: requests, oldest } = openRequests;
    const edge = { requests, oldest_at: oldest === null ? null : new Date(oldest).toISOString() };
    // Omit region-wide figures when the request addresses a single hub.
    const { addressed, hubs, sync, caller } = c.env;
    const describing = caller.namespaces ? null : sync.copies.status();
    const [region_memory, ofOthers] =
      addressed === null
        ? await Promise.all([regionMemoryAt(hubs), sheddingBeside(reply.value.node_id, hubs)])
        : [null, []];
    const shedding = [...reply.value.shedding, ...ofOthers];
    return c.json({ ...reply.value, shedding, edge, region_memory, stored_copy: await describing }, 200);
  });

async function sheddingBeside(hub: HubId, hubs: Hubs): Promise<Status["shedding"]> {
  const asked = await hubs.among(hubs.candidates.filter((other) => other !== hub)).askEach({ kind: "status" });
  return asked.flatMap(({ reply }) => (reply.ok ? reply.value.shedding : []));
}
