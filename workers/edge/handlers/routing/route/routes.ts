/** HTTP routes for routing decisions, paths, topology and latency reports. */

import { createRoute, OpenAPIHono, type z } from "@hono/zod-openapi";
import type { LatencyObservation } from "../../../../../hub-core/catalog/routing/index.ts";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { coordinatesOf, type PlaceFinder } from "../../../../base/position/index.ts";
import { requires } from "../../../filters/auth/index.ts";
import type { EdgeEnv } from "../../../filters/edge-env.ts";
import { body, idempotencyHeader, jsonOf, problems, refuseInvalid, sendProblem } from "../../../filters/http/index.ts";
import { operation, routesOf } from "../../../filters/operation.ts";
import { ask, writeOptions } from "../../../hub-client/index.ts";
import { pathRoutes } from "../paths.ts";
import { answerRoute, ROUTE_PERMISSION } from "./answer.ts";
import { ROUTE_PATH } from "./decision.ts";
import { routeQuerySchema } from "./query-schema.ts";
import {
  type Decision,
  decisionSchema,
  focusSchema,
  observationsSchema,
  overviewSchema,
  pathsQuerySchema,
  pathsSchema,
  reportedSchema,
  topologySchema,
} from "./schemas.ts";

const describedRoute = createRoute({
  operationId: "getRoute",
  method: "get",
  path: ROUTE_PATH,
  tags: ["Routing"],
  summary: "Find the best healthy cluster for a client",
  middleware: ROUTE_PERMISSION,
  request: { query: routeQuerySchema },
  responses: { 200: jsonOf<Decision>()(decisionSchema, "The route"), ...problems },
});

export const getRoute = operation(describedRoute, (c, { query }) => answerRoute(c, query));

const getPaths = createRoute({
  operationId: "listPaths",
  method: "get",
  path: "/api/paths",
  tags: ["Routing"],
  summary: "Find the k shortest loop-free paths between two hubs",
  middleware: requires("viewer"),
  request: { query: pathsQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"paths">>()(pathsSchema, "Paths, shortest first"), ...problems },
});

const getTopology = createRoute({
  operationId: "getTopology",
  method: "get",
  path: "/api/topology",
  tags: ["Routing"],
  summary: "Get the graph of hubs, clusters and measured links",
  middleware: requires("viewer"),
  responses: { 200: jsonOf<AnswerTo<"topology">>()(topologySchema, "The graph"), ...problems },
});

const getOverview = createRoute({
  operationId: "getTopologyOverview",
  method: "get",
  path: "/api/topology/overview",
  tags: ["Routing"],
  summary: "Get all hubs, their main links, some clusters and counts of the others",
  middleware: requires("viewer"),
  request: { query: focusSchema },
  responses: { 200: jsonOf<AnswerTo<"topology">>()(overviewSchema, "Faulty clusters are preferred"), ...problems },
});

const postLatency = createRoute({
  operationId: "reportLatency",
  method: "post",
  path: "/api/latency",
  tags: ["Routing"],
  summary: "Report externally measured round-trip times",
  middleware: requires("operator"),
  request: { headers: idempotencyHeader, body: body(observationsSchema) },
  responses: {
    202: jsonOf<AnswerTo<"latency-report">>()(
      reportedSchema,
      "The number of accepted measurements, and the ignored ones",
    ),
    ...problems,
  },
});

export const routingRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .route("/", routesOf([getRoute]))
  .route("/", pathRoutes)
  .openapi(getPaths, async (c) => {
    const reply = await ask(c, { kind: "paths", ...c.req.valid("query") });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  })
  .openapi(getTopology, async (c) => {
    const reply = await ask(c, { kind: "topology" });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  })
  .openapi(getOverview, async (c) => {
    const reply = await ask(c, { kind: "topology", overview: c.req.valid("query") });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  })
  .openapi(postLatency, async (c) => {
    const observations = c.req.valid("json").map((told) => observationOf(told, c.env.findPlace));
    const { idempotencyKey } = writeOptions(c);
    const reply = await ask(c, { kind: "latency-report", observations, idempotencyKey });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 202);
  });

/** Converts a latency report, resolving its `from` to coordinates where possible. */
function observationOf(told: z.output<typeof observationsSchema>[number], findPlace: PlaceFinder): LatencyObservation {
  const [latitude, longitude, ...rest] = told.from.split(",");
  const position = rest.length === 0 ? coordinatesOf(latitude, longitude) : null;
  const place = position ? null : findPlace(told.from);
  const coordinates = position ?? (place?.ok ? place.coordinates : null);
  return { from: place?.ok ? place.name : told.from, coordinates, to: told.to, rttMs: told.rtt_ms };
}
