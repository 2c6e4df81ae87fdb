/** OpenAPI route definitions for keys. */
import { createRoute, z } from "@hono/zod-openapi";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { requires } from "../../../filters/auth/index.ts";
import { body, jsonOf, mustNotBeEmpty, problems } from "../../../filters/http/index.ts";
import { decodable, keySchema } from "./keys.ts";
import { writeHeadersSchema } from "./preconditions.ts";
import {
  conflictsQuerySchema,
  conflictsSchema,
  deletedSchema,
  deleteQuerySchema,
  getAnswerSchema,
  getQuerySchema,
  keyPageSchema,
  listQuerySchema,
  putAnswerSchema,
  putBodySchema,
  putQuerySchema,
} from "./schemas.ts";

/** The key is the rest of the path, including slashes. */
const KEY_PATH = "/api/state/:key{[^]+}";

const params = z.object({ key: keySchema });
const read = { tags: ["State"], middleware: requires("viewer") };
const etag = { headers: z.object({ etag: z.string().optional().openapi({ example: '"3"' }) }) };

export const listKeys = createRoute({
  ...read,
  operationId: "listKeys",
  method: "get",
  path: "/api/state",
  summary: "List keys by prefix",
  request: { query: listQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"state-list" | "state-eventual-list">>()(keyPageSchema, "One page"), ...problems },
});

export const listConflicts = createRoute({
  ...read,
  operationId: "listConflicts",
  method: "get",
  path: "/api/state/conflicts",
  summary: "List conflicts between concurrent writes to eventual keys, and their resolution",
  request: { query: conflictsQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"state-conflicts">>()(conflictsSchema, "One page"), ...problems },
});

export const getKey = createRoute({
  ...read,
  middleware: [decodable, requires("viewer")],
  operationId: "getKey",
  method: "get",
  path: KEY_PATH,
  summary: "Get a key",
  request: { params, query: getQuerySchema },
  responses: {
    200: { ...jsonOf<AnswerTo<"state-get" | "state-eventual-get">>()(getAnswerSchema, "The key"), ...etag },
    ...problems,
  },
});

export const putKey = createRoute({
  tags: ["State"],
  middleware: [decodable, requires("operator", "namespace"), mustNotBeEmpty],
  operationId: "putKey",
  method: "put",
  path: KEY_PATH,
  summary: "Write a key, optionally with compare-and-set",
  request: { params, query: putQuerySchema, headers: writeHeadersSchema, body: body(putBodySchema) },
  responses: {
    200: { ...jsonOf<AnswerTo<"state-put" | "state-eventual-put">>()(putAnswerSchema, "Replaced"), ...etag },
    201: { ...jsonOf<AnswerTo<"state-put" | "state-eventual-put">>()(putAnswerSchema, "Created"), ...etag },
    ...problems,
  },
});

export const deleteKey = createRoute({
  tags: ["State"],
  middleware: [decodable, requires("operator", "namespace")],
  operationId: "deleteKey",
  method: "delete",
  path: KEY_PATH,
  summary: "Delete a key, optionally with compare-and-set",
  request: { params, query: deleteQuerySchema, headers: writeHeadersSchema },
  responses: {
    200: jsonOf<AnswerTo<"state-delete" | "state-eventual-delete">>()(deletedSchema, "Deleted"),
    ...problems,
  },
});
