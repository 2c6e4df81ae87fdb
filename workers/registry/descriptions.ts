/** OpenAPI route definitions for the registry. */
import { createRoute, z } from "@hono/zod-openapi";
import type { AnswerTo } from "../../hub-core/hub/index.ts";
import { heartbeatSchema, registrationSchema } from "../../hub-core/registry/index.ts";
import { requires } from "../auth/index.ts";
import { body, idempotencyHeader, idSchema, jsonOf, mayBeEmpty, problems } from "../http/index.ts";
import {
  clusterFiltersSchema,
  clusterPageSchema,
  clusterSchema,
  heartbeatAnswerSchema,
  maintenanceSchema,
  registeredSchema,
  registryStatusSchema,
} from "./schemas.ts";

const params = z.object({ id: idSchema });
const read = { tags: ["Registry"], middleware: requires("viewer") };
const write = { tags: ["Registry"], middleware: requires("operator", "namespace") };

export const getRegistryStatus = createRoute({
  ...read,
  operationId: "getRegistryStatus",
  method: "get",
  path: "/api/registry/status",
  summary: "Every hub of the federation, and the clusters in numbers",
  responses: { 200: jsonOf<AnswerTo<"registry-status">>()(registryStatusSchema, "As this hub sees it"), ...problems },
});

export const postCluster = createRoute({
  ...write,
  operationId: "registerCluster",
  method: "post",
  path: "/api/clusters",
  summary: "Register a cluster with the nearest hub that has room; the same id again replaces",
  request: { headers: idempotencyHeader, body: body(registrationSchema) },
  responses: {
    200: jsonOf<AnswerTo<"cluster-register">>()(registeredSchema, "Replaced"),
    201: jsonOf<AnswerTo<"cluster-register">>()(registeredSchema, "Registered"),
    ...problems,
  },
});

export const listClusters = createRoute({
  ...read,
  operationId: "listClusters",
  method: "get",
  path: "/api/clusters",
  summary: "Clusters, filtered, page by page",
  request: { query: clusterFiltersSchema },
  responses: { 200: jsonOf<AnswerTo<"cluster-list">>()(clusterPageSchema, "One page"), ...problems },
});

export const getCluster = createRoute({
  ...read,
  operationId: "getCluster",
  method: "get",
  path: "/api/clusters/{id}",
  summary: "One cluster",
  request: { params },
  responses: { 200: jsonOf<AnswerTo<"cluster-get">>()(clusterSchema, "The cluster"), ...problems },
});

export const deleteCluster = createRoute({
  ...write,
  operationId: "removeCluster",
  method: "delete",
  path: "/api/clusters/{id}",
  summary: "Graceful leave: gone from every hub's routes, and does not come back",
  request: { params, headers: idempotencyHeader },
  responses: { 204: { description: "Gone" }, ...problems },
});

export const putHeartbeat = createRoute({
  ...write,
  middleware: [write.middleware, mayBeEmpty] as const,
  operationId: "sendHeartbeat",
  method: "put",
  path: "/api/clusters/{id}/heartbeat",
  summary: "Still here, and how loaded",
  request: {
    params,
    headers: idempotencyHeader,
    body: { required: false, content: { "application/json": { schema: heartbeatSchema } } },
  },
  responses: { 200: jsonOf<AnswerTo<"cluster-heartbeat">>()(heartbeatAnswerSchema, "Heard"), ...problems },
});

export const postCheck = createRoute({
  ...write,
  operationId: "checkCluster",
  method: "post",
  path: "/api/clusters/{id}/check",
  summary: "Somebody could not reach it: its hub checks it at once",
  description:
    "A hint, which changes nothing by itself. For one cluster it brings a check forward once a second at most.",
  request: { params, headers: idempotencyHeader },
  responses: { 202: { description: "It is being checked" }, ...problems },
});

export const postDrain = createRoute({
  ...write,
  operationId: "drainCluster",
  method: "post",
  path: "/api/clusters/{id}/drain",
  summary: "No new traffic",
  request: { params, headers: idempotencyHeader },
  responses: { 200: jsonOf<AnswerTo<"cluster-get">>()(clusterSchema, "Draining"), ...problems },
});

export const postUndrain = createRoute({
  ...write,
  operationId: "undrainCluster",
  method: "post",
  path: "/api/clusters/{id}/undrain",
  summary: "Traffic again, ramped up",
  request: { params, headers: idempotencyHeader },
  responses: { 200: jsonOf<AnswerTo<"cluster-get">>()(clusterSchema, "On its way back"), ...problems },
});

export const postMaintenance = createRoute({
  ...write,
  operationId: "scheduleMaintenance",
  method: "post",
  path: "/api/clusters/{id}/maintenance",
  summary: "No traffic in a window; refused when the rest could not carry the load",
  request: { params, headers: idempotencyHeader, body: body(maintenanceSchema) },
  responses: { 200: jsonOf<AnswerTo<"cluster-get">>()(clusterSchema, "Announced"), ...problems },
});

export const deleteMaintenance = createRoute({
  ...write,
  operationId: "endMaintenance",
  method: "delete",
  path: "/api/clusters/{id}/maintenance",
  summary: "End a maintenance window early, or cancel a planned one",
  request: { params, headers: idempotencyHeader },
  responses: { 200: jsonOf<AnswerTo<"cluster-get">>()(clusterSchema, "The cluster, without a window"), ...problems },
});
