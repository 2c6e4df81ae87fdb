/** Request and response schemas of the audit log. */
import { z } from "@hono/zod-openapi";
import { cursorSchema, idSchema, limitSchema } from "../http/index.ts";

const text = (what: string) => z.string().min(1).max(512).optional().openapi({ description: what });

export const auditQuerySchema = z.object({
  subject: text("Who: the subject of the token"),
  action: text("As in state.put, or its first part: state"),
  target: text("What was changed"),
  hub: idSchema.optional().openapi({ description: "The hub that was asked" }),
  since: z.iso
    .datetime({ offset: true })
    .transform((at) => Date.parse(at))
    .optional()
    .openapi({ type: "string", format: "date-time", description: "Changed then or later" }),
  cursor: cursorSchema,
  limit: limitSchema,
});

const auditEntrySchema = z
  .looseObject({
    audit_id: z.string(),
    at: z.iso.datetime(),
    last_at: z.iso.datetime().openapi({ description: "Of the last change, when count is more than 1" }),
    hub_id: z.string(),
    subject: z.string().nullable().openapi({ description: "null: the edge did not say who asked, or asks nobody" }),
    role: z.enum(["viewer", "operator", "admin"]).nullable(),
    action: z.string(),
    target: z.string().openapi({ description: "Of several changes the last" }),
    count: z.int().openapi({ description: "Changes that this entry stands for" }),
    unsettled: z.int().openapi({ description: "More that were asked for and of which nobody knows how they ended" }),
    request_id: z.string().nullable(),
    token_id: z.string().nullable(),
  })
  .openapi("AuditEntry");

export const auditPageSchema = z
  .object({ entries: z.array(auditEntrySchema), next_cursor: z.string().nullable() })
  .openapi("AuditPage");
