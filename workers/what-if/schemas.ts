import { z } from "@hono/zod-openapi";
import { registrationSchema } from "../../hub-core/registry/index.ts";
import { coordinatesSchema, idSchema } from "../http/index.ts";

const MAX_IDS = 1_000;
const ids = z.array(idSchema).max(MAX_IDS).default([]);

/** An added cluster has the format of a registration, with optional endpoints. */
const added = registrationSchema.partial({ endpoints: true });

const demand = z.strictObject({
  from: z.string().min(1).max(128).openapi({ description: "A city, an IATA code, a cloud region or a hub id" }),
  service: idSchema,
  namespace: idSchema.optional(),
  rps: z.number().min(0).max(1e9),
});

export const suppositionSchema = z
  .strictObject({
    fail: ids.openapi({ description: "Hubs, clusters or regions" }),
    drain: ids,
    add: z.array(added).max(100).default([]).openapi({
      description: "Clusters as POST /api/clusters takes them. Without coordinates they are where their region is",
    }),
    demand: z.array(demand).min(1).max(1_000).optional().openapi({
      description: "Without it the traffic of the moment, as the clusters' loads tell it",
    }),
    request_ms: z
      .number()
      .min(1)
      .max(600_000)
      .default(100)
      .openapi({ description: "How long a cluster works on one request: capacities are requests in flight" }),
  })
  .openapi("Supposition");

const dividedBy = z.enum(["score", "spread", "room"]).nullable();

const parts = z.record(z.string(), z.number()).openapi({
  description: "By cluster, 0 to 1. Of many clusters the largest parts: what they leave of 1 goes to others",
});
const latency = z.object({ mean: z.number().nullable(), p95: z.number().nullable() });

export const consequencesSchema = z
  .looseObject({
    catalog_version: z.int(),
    moves: z.array(
      z.looseObject({
        from: z.string(),
        position: coordinatesSchema,
        service: z.string(),
        in_flight: z.number(),
        before: parts,
        after: parts,
        by: z.object({ before: dividedBy, after: dividedBy }).optional().openapi({
          description:
            "What divides the clients. score: one cluster is best. spread: several count as equal, and share them by weight and free capacity. room: a cluster that is full or lost passes clients on. null: they go nowhere",
        }),
      }),
    ),
    filled: z.array(
      z.looseObject({
        cluster_id: z.string(),
        service: z.string(),
        load_before: z.number(),
        load_after: z.number(),
        overloaded: z.boolean(),
      }),
    ),
    unserved: z.object({ before: z.number(), after: z.number() }),
    latency_ms: z.object({ before: latency, after: latency }),
  })
  .openapi("Consequences");
