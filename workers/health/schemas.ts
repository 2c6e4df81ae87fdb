import { z } from "@hono/zod-openapi";
import { TIERS } from "../../hub-core/common/types.ts";
import type { AnswerTo } from "../../hub-core/hub/index.ts";
import { idSchema } from "../http/index.ts";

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
    build: z.string().nullable().openapi({ description: "`MPREG_BUILD` of the deployment; null when it has none" }),
    uptime_ms: z.number(),
    draining: z.boolean(),
    checks: z.looseObject({ gossip_protocol: check, membership_protocol: check, consensus_manager: check }),
  })
  .openapi("Health");

const coordination = z.looseObject({
  coordinator: z.string().nullable(),
  acting: z.boolean().openapi({ description: "It stands in for the parent that the configuration names" }),
  term: z.int().nullable(),
  since_at: z.iso.datetime().nullable(),
  parent: z.string().nullable(),
});

const usage = z.object({ used: z.number(), max: z.number() });

export const statusSchema = healthSchema
  .extend({
    config: z.record(z.string(), z.unknown()),
    parent: z.string().nullable(),
    children: z.array(z.string()),
    members: z.record(z.string(), z.unknown()),
    coordination: z.record(z.string(), coordination).openapi({ description: "Who acts for each group of the hub" }),
    consensus: z.record(z.string(), z.unknown()),
    catalog: z.looseObject({ hubs: z.int(), clusters: z.int(), services: z.int(), version: z.int() }),
    links: z.unknown(),
    limits: z.record(z.string(), usage),
    cost: z.unknown(),
    region_memory: usage.extend({ hubs: z.int() }).nullable().openapi({
      description:
        "Estimated bytes of all hubs of the region, which the platform may run in one isolate of 128 MiB. Null when a hub was named",
    }),
    edge: z.object({ requests: z.int(), oldest_at: z.iso.datetime().nullable() }).openapi({
      description: "Requests whose answer has not begun, this one among them, at the isolate that answers",
    }),
  })
  .openapi("Status");

export type Status = AnswerTo<"status"> & Pick<z.output<typeof statusSchema>, "edge" | "region_memory">;
