/** Request and response schemas of the audit log. */
import { z } from "@hono/zod-openapi";
import { cursorSchema, idSchema, limitSchema } from "../http/index.ts";

const text = (what: string) => z.string().min(1).max(512).optional().openapi({ description: what });

export const auditQuerySchema = z.object({
  subject: text("Only changes by this token subject"),
  action: text("Only this action, such as `state.put`, or this group of actions, such as `state`"),
  target: text("Only changes of this cluster, key or other target"),
  hub: idSchema.optional().openapi({ description: "Only changes that this hub received" }),
  since: z.iso
    .datetime({ offset: true })
    .transform((at) => Date.parse(at))
    .optional()
    .openapi({ type: "string", format: "date-time", description: "Only changes at or after this time" }),
  cursor: cursorSchema,
  limit: limitSchema,
});

const auditEntrySchema = z
  .looseObject({
    audit_id: z.string(),
    at: z.iso.datetime(),
    last_at: z.iso.datetime().openapi({ description: "Time of the last change, if `count` is greater than 1" }),
    hub_id: z.string(),
    subject: z
      .string()
      .nullable()
      .openapi({ description: "The token's subject. Null if it is unknown or authentication is off" }),
    role: z.enum(["viewer", "operator", "admin"]).nullable(),
    action: z.string(),
    target: z.string().openapi({ description: "The changed object. If `count` is greater than 1, the last one" }),
    count: z.int().openapi({ description: "Number of changes combined in this entry" }),
    unsettled: z.int().openapi({ description: "Number of additional requests whose outcome is unknown" }),
    request_id: z.string().nullable(),
    token_id: z.string().nullable(),
  })
  .openapi("AuditEntry");

export const auditPageSchema = z
  .object({ entries: z.array(auditEntrySchema), next_cursor: z.string().nullable() })
  .openapi("AuditPage");
