import { z } from "@hono/zod-openapi";
import { VALUE_BYTES } from "../../../../../hub-core/base/wire/log.ts";
import { anyJson, choice, cursorSchema, idSchema, limitSchema, syncedSchema } from "../../../filters/http/index.ts";
import { prefixSchema, scopeSchema } from "./keys.ts";
import { fenceSchema } from "./preconditions.ts";

const version = z.int().min(1).openapi({ description: "The key's version, which increases with each write" });
const revision = z
  .int()
  .min(0)
  .openapi({ description: "The group's revision, which increases with each change of any key" });

const strength = choice(["strong", "eventual"]).default("strong").openapi({
  description:
    "A `strong` write is committed by the scope's group. An `eventual` write is applied locally and merged by the other hubs",
});

export const putQuerySchema = z.object({
  consistency: strength,
  scope: scopeSchema,
  fence: fenceSchema,
  lease: idSchema.optional().openapi({ description: "Delete the key when this lease ends" }),
});

export const deleteQuerySchema = putQuerySchema.omit({ lease: true });

/** The body is the value for a strong key, and an operation for an eventual key. */
export const putBodySchema = anyJson.meta({
  description: `For a strong key, any JSON value of up to ${VALUE_BYTES} bytes. With consistency=eventual, an operation: {type: lww, op: set, value}, {type: mv, op: set, value, context?}, {type: counter, op: increment|decrement, by?}, {type: set, op: add|remove, value|values}, {type: map, op: put|remove, field, value?} or {type: map, op: update, field, update: a counter or set operation}`,
});

export const getQuerySchema = z.object({
  consistency: choice(["linearizable", "stale", "eventual"]).optional().openapi({
    description:
      "`linearizable` (default) sees every acknowledged write. `stale` reads one hub's replica. `eventual` reads the eventual key. If no strong key exists, the eventual key is returned, unless `linearizable` was requested explicitly",
  }),
  scope: scopeSchema,
});

export const listQuerySchema = z.object({
  prefix: prefixSchema,
  consistency: choice(["linearizable", "stale", "eventual"])
    .default("linearizable")
    .openapi({ description: "`linearizable` and `stale` list strong keys. `eventual` lists eventual keys" }),
  scope: scopeSchema,
  limit: limitSchema,
  cursor: cursorSchema,
});

export const conflictsQuerySchema = z.object({ prefix: prefixSchema, limit: limitSchema, cursor: cursorSchema });

export const writtenSchema = z
  .looseObject({ key: z.string(), value: anyJson, version, revision, group: z.string() })
  .openapi("KeyWritten");

export const strongKeySchema = writtenSchema
  .extend({ consistency: z.enum(["linearizable", "stale"]) })
  .openapi("StrongKey");

export const eventualKeySchema = z
  .looseObject({
    key: z.string(),
    type: z.string(),
    value: anyJson,
    version: z.string().openapi({ description: "A fingerprint that is the same on all hubs with the same state" }),
    revision: z.number(),
    consistency: z.literal("eventual"),
    synced: syncedSchema,
    siblings: z.array(z.unknown()).optional().openapi({ description: "Concurrent values that have not been resolved" }),
    context: z
      .string()
      .optional()
      .openapi({ description: "The causal context of an `mv` key. Send it with the next write" }),
  })
  .openapi("EventualKey");

export const putAnswerSchema = z.union([writtenSchema, eventualKeySchema]);
export const getAnswerSchema = z.union([strongKeySchema, eventualKeySchema]);

export const deletedSchema = z
  .looseObject({ key: z.string(), revision: revision.optional(), group: z.string().optional() })
  .openapi("KeyDeleted");

export const keyPageSchema = z
  .looseObject({
    keys: z.array(z.looseObject({ key: z.string(), value: anyJson })),
    next_cursor: z.string().nullable(),
    synced: syncedSchema,
    revision: revision.optional().openapi({ description: "The group's revision. Absent for eventual keys" }),
    last_deletion: revision
      .optional()
      .openapi({ description: "No key under the prefix was deleted after this revision" }),
  })
  .openapi("KeyPage");

export const conflictsSchema = z
  .looseObject({
    conflicts: z.array(z.looseObject({ key: z.string() })),
    next_cursor: z.string().nullable(),
    synced: syncedSchema,
  })
  .openapi("StateConflicts");
