/** The routes that simulate a change, and that list what a loss would do. */
import { createRoute, z } from "@hono/zod-openapi";
import { hotSettings, resolveRouting } from "../../../../hub-core/base/config/index.ts";
import { describedAs } from "../../../../hub-core/base/input/described-as.ts";
import { DEFAULT_NAMESPACE, type Json } from "../../../../hub-core/base/types.ts";
import { afterShortForms, registrationSchema, WRITTEN_FIELDS } from "../../../../hub-core/catalog/registry/index.ts";
import { streamsOf, WARNING_CODES, type WeakSpots } from "../../../../hub-core/services/what-if/index.ts";
import { gravestFirst } from "../../../../lib/moves.ts";
import { didYouMean } from "../../../base/position/index.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import {
  body,
  coordinatesSchema,
  idSchema,
  invalid,
  jsonOf,
  limitSchema,
  problems,
  sendProblem,
} from "../../filters/http/index.ts";
import { newRoutes } from "../route-parts.ts";
import { findWeakSpots, type Simulated, simulate } from "./simulation.ts";

const MAX_IDS = 1_000;
const ids = z.array(idSchema).max(MAX_IDS).default([]);

/** An added cluster has the format of a registration, with optional endpoints. */
const added = describedAs(
  registrationSchema.extend(WRITTEN_FIELDS).partial({ endpoints: true }),
  afterShortForms(registrationSchema.partial({ endpoints: true }), { suggests: false }),
);
const MAX_ADDED = 100;
/** zod examines every entry before it counts them, and each entry may need a search for its place. */
const withoutExcess = (list: z.input<typeof added>[]): unknown =>
  Array.isArray(list) ? list.slice(0, MAX_ADDED + 1) : list;

const demand = z.strictObject({
  from: z.string().min(1).max(128).openapi({ description: "A city, an IATA code, a cloud region or a hub id" }),
  service: idSchema,
  namespace: idSchema.optional(),
  rps: z.number().min(0).max(1e9),
});

export const suppositionSchema = z
  .strictObject({
    fail: ids.openapi({ description: "Hubs, clusters or regions" }),
    drain: ids.openapi({ description: "Clusters, or regions with all their clusters" }),
    drain_hubs: ids.openapi({
      description: "Hubs or regions, as in POST /admin/drain. Their clusters stay in service",
    }),
    undrain: ids.openapi({ description: "Clusters that return from a drain or from maintenance" }),
    add: z.preprocess(withoutExcess, z.array(added).max(MAX_ADDED)).default([]).openapi({
      description: "Clusters in the format of POST /api/clusters. Coordinates default to those of the region",
    }),
    splits: hotSettings.shape.routing.unwrap().shape.splits.nullable().openapi({
      description: "A new value of the setting routing.splits. Null stands for its value in the configuration file",
    }),
    promote: z
      .strictObject({ namespace: idSchema.default(DEFAULT_NAMESPACE), service: idSchema, cluster_id: idSchema })
      .optional()
      .openapi({ description: "The new active cluster of a service with `failover: single_active`" }),
    services: z.array(idSchema).max(MAX_IDS).optional().openapi({ description: "Simulate only these services" }),
    demand: z.array(demand).min(1).max(1_000).optional().openapi({
      description:
        "The traffic to assume. Default: the current traffic, from the requests that edges count and the loads that clusters report",
    }),
    limit: z.int().min(1).max(MAX_IDS).optional().openapi({
      description: "Shortens each list of the result to its most important entries, and adds `totals`",
    }),
    request_ms: z
      .number()
      .min(1)
      .max(600_000)
      .default(100)
      .openapi({ description: "Duration of one request, used to convert request rates to concurrent requests" }),
  })
  .openapi("Supposition");

const dividedBy = z.enum(["score", "spread", "room"]).nullable();

const parts = z.record(z.string(), z.number()).openapi({
  description: "Traffic share per cluster, from 0 to 1. Small shares may be omitted",
});
const latency = z.object({ mean: z.number().nullable(), p95: z.number().nullable() });
const change = z.object({ before: z.number(), after: z.number() });

export const consequencesSchema = z
  .looseObject({
    catalog_version: z.int(),
    moves: z.array(
      z.looseObject({
        from: z.string(),
        position: coordinatesSchema,
        service: z.string(),
        in_flight: z.number(),
        rps: z.number().nullable().openapi({ description: "Null for clients that only ask for routes" }),
        is_assumed: z.boolean().openapi({ description: "True if no traffic is known, and one request is assumed" }),
        added_ms: z.number().nullable().openapi({ description: "The change of the mean round trip" }),
        before: parts,
        after: parts,
        by: z.object({ before: dividedBy, after: dividedBy }).openapi({
          description:
            "How clients are distributed. `score`: one cluster is best. `spread`: equal clusters share them by weight and free capacity. `room`: they spill from a full or failed cluster. Null: no cluster serves them",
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
    loads: z
      .array(
        z.looseObject({
          cluster_id: z.string(),
          namespace: z.string(),
          service: z.string(),
          in_flight: change,
          rps: change,
          load: change.nullable().openapi({ description: "A fraction of the capacity, which can exceed 1" }),
        }),
      )
      .openapi({ description: "The clusters whose traffic changes, the fullest first" }),
    warnings: z
      .array(z.looseObject({ code: z.enum(WARNING_CODES), message: z.string() }))
      .openapi({ description: "The reasons why the change is unsafe, the worst first" }),
    uncounted_regions: z.array(z.string()).openapi({ description: "Regions whose counted requests are missing" }),
    unserved: change,
    latency_ms: z.object({ before: latency, after: latency }),
    merged_within_km: z.number().optional().openapi({
      description: "Set if there were too many places, so that clients up to this distance apart were routed from one",
    }),
    totals: z
      .object({ moves: z.int(), moved_in_flight: z.number(), loads: z.int(), overloaded: z.int(), warnings: z.int() })
      .optional()
      .openapi({ description: "With `limit`, the figures of the whole lists" }),
  })
  .openapi("Consequences");

const postSimulate = createRoute({
  operationId: "simulate",
  method: "post",
  path: "/api/simulate",
  tags: ["Routing"],
  summary: "Simulate a failure or a change, and show where traffic would move",
  middleware: requires("viewer"),
  request: { body: body(suppositionSchema) },
  responses: {
    200: jsonOf<Simulated>()(consequencesSchema, "Traffic, load and latency before and after the simulated change"),
    ...problems,
  },
});

const weakSpotsSchema = z
  .looseObject({
    weak_spots: z.array(
      z.looseObject({
        namespace: z.string(),
        service: z.string(),
        loss: z.looseObject({ kind: z.enum(["cluster", "region"]), name: z.string() }),
        overloaded: z
          .looseObject({ cluster_id: z.string(), load: z.number() })
          .nullable()
          .openapi({ description: "The cluster that would be fullest. Null if no cluster would be left" }),
        message: z.string(),
      }),
    ),
    total: z.int().openapi({ description: "Number of weak spots. The list has at most 1,000" }),
    unsimulated: z.int().openapi({ description: "Number of services whose loads are too much work to simulate" }),
  })
  .openapi("WeakSpots");

const listWeakSpots = createRoute({
  operationId: "listWeakSpots",
  method: "get",
  path: "/api/weak-spots",
  tags: ["Routing"],
  summary: "List the services that would not survive the loss of a cluster or a region",
  middleware: requires("viewer"),
  request: {
    query: z.object({
      namespace: idSchema.optional(),
      service: idSchema.optional(),
      limit: limitSchema.unwrap().optional().openapi({ type: "integer" }),
    }),
  },
  responses: { 200: jsonOf<WeakSpots>()(weakSpotsSchema, "Overloads come first, the highest first"), ...problems },
});

/** Limits spelling suggestions, because each takes milliseconds and a request can name 1,000 places. */
const MOST_SUGGESTIONS = 5;

type Supposed = z.output<typeof suppositionSchema>;

export const whatIfRoutes = newRoutes()
  .openapi(postSimulate, async (c) => {
    const supposed = c.req.valid("json");
    const { add, demand, services, limit, request_ms: requestMs } = supposed;
    const lost = (demand ?? []).flatMap(({ from }, i) =>
      c.env.findPlace(from).ok ? [] : [[`demand[${i}].from`, from]],
    );
    const homeless = add.flatMap((one, i) => (placeOf(one, c.env) ? [] : [[`add[${i}].region`, one.region]]));
    if (lost.length + homeless.length > 0) {
      const errors = [...lost, ...homeless].map(([path = "", name = ""], i) => {
        const found = i < MOST_SUGGESTIONS ? c.env.findPlace(name) : null;
        return { path, message: `no place named ${name}${!found || found.ok ? "" : didYouMean(found.suggestions)}` };
      });
      return sendProblem(c, invalid(errors));
    }
    const demands = demand?.flatMap((one) => demandOf(one, c.env));
    const streams = demands && streamsOf(demands, requestMs);
    const consequences = await simulate(c, suppositionOf(supposed, c.env), { streams, services });
    if (!consequences.ok) return sendProblem(c, consequences.problem);
    return c.json(limit ? shortened(consequences.value, limit) : consequences.value, 200);
  })
  .openapi(listWeakSpots, async (c) => {
    const { limit, ...only } = c.req.valid("query");
    const reply = await findWeakSpots(c, only);
    if (!reply.ok) return sendProblem(c, reply.problem);
    const listed: WeakSpots = { ...reply.value, weak_spots: reply.value.weak_spots.slice(0, limit) };
    return c.json(listed, 200);
  });

function shortened(whole: Simulated, limit: number): Simulated {
  const { moves, loads, filled, warnings } = whole;
  return {
    ...whole,
    moves: moves.length > limit ? gravestFirst(moves).slice(0, limit) : moves,
    loads: loads.slice(0, limit),
    filled: filled.slice(0, limit),
    warnings: warnings.slice(0, limit),
    totals: {
      moves: moves.length,
      moved_in_flight: moves.reduce((sum, { in_flight }) => sum + in_flight, 0),
      loads: loads.length,
      overloaded: filled.filter(({ overloaded }) => overloaded).length,
      warnings: warnings.length,
    },
  };
}

function suppositionOf({ fail, drain, drain_hubs, undrain, add, splits, promote }: Supposed, env: EdgeEnv["Bindings"]) {
  return {
    fail,
    drain,
    drainHubs: drain_hubs,
    undrain,
    add: add.map((one) => addedOf(one, env)),
    splits:
      splits === null ? env.deployment.federation.settings.routing.splits : splits && resolveRouting({ splits }).splits,
    promote: promote && { ...promote, clusterId: promote.cluster_id },
  };
}

/** Coordinates of an added cluster, or null if its region is not a known place. */
function placeOf({ coordinates, region }: Supposed["add"][number], { deployment, findPlace }: EdgeEnv["Bindings"]) {
  if (coordinates) return coordinates;
  const found = region === undefined ? null : findPlace(region);
  return region === undefined ? deployment.region.coordinates : found?.ok ? found.coordinates : null;
}

function addedOf(one: Supposed["add"][number], env: EdgeEnv["Bindings"]) {
  return {
    clusterId: one.cluster_id,
    region: one.region ?? env.deployment.region.id,
    coordinates: placeOf(one, env) ?? env.deployment.region.coordinates,
    namespace: one.namespace ?? null,
    metadata: (one.metadata ?? null) as Json,
    services: one.services.map(({ name, version, tags, capacity }) => ({
      name,
      version: version ?? null,
      tags: tags ?? [],
      capacity: capacity ?? null,
    })),
  };
}

function demandOf(
  { from, service, namespace, rps }: NonNullable<Supposed["demand"]>[number],
  env: EdgeEnv["Bindings"],
) {
  const place = env.findPlace(from);
  if (!place.ok) return [];
  const position = { ...place.coordinates, source: "place", place: place.name } as const;
  return [{ from, position, service, namespace: namespace ?? null, rps }];
}
