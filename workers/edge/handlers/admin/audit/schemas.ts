/** Request and response schemas of the audit log. */
import { z } from "@hono/zod-openapi";
import { GAP_REASONS } from "../../../../../hub-core/base/telemetry/audit-reach.ts";
import { cursorSchema, idSchema, limitSchema } from "../../../filters/http/index.ts";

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
  administrative: z
    .stringbool()
    .optional()
    .openapi({ type: "boolean", description: "Only administrative changes if true, and only ordinary ones if false" }),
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
    role: z.enum(["viewer", "operator", "admin", "agent"]).nullable(),
    action: z.string(),
    target: z.string().openapi({
      description: "The changed object. `(other targets)` marks an entry that only counts a flood of changes",
    }),
    administrative: z.boolean().openapi({ description: "True if the change is kept for `monitoring.audit_retention`" }),
    reason: z
      .string()
      .nullable()
      .openapi({ description: "Why MPREG made the change by itself. Null if a caller made it" }),
    count: z.int().openapi({ description: "Number of changes combined in this entry" }),
    unsettled: z.int().openapi({ description: "Number of additional requests whose outcome is unknown" }),
    request_id: z.string().nullable().openapi({ description: "The last request, if `count` is greater than 1" }),
    token_id: z.string().nullable(),
  })
  .openapi("AuditEntry");

const auditGapSchema = z
  .object({
    hub_id: z.string(),
    reason: z.enum(GAP_REASONS),
    before: z.iso.datetime().nullable().openapi({
      description:
        "Changes before this time may be missing. Null if only those since the last contact with the hub may be",
    }),
    action: z.string().nullable().openapi({ description: "Set if only this action is affected" }),
  })
  .openapi("AuditGap");

const reachSchema = z.object({
  administrative_since: z.iso.datetime().openapi({ description: "Administrative changes are complete from this time" }),
  ordinary_since: z.iso.datetime().openapi({ description: "Ordinary writes are complete from this time" }),
  gaps: z.array(auditGapSchema).openapi({ description: "The hubs whose administrative changes may be incomplete" }),
});

export const auditPageSchema = z
  .object({ entries: z.array(auditEntrySchema), next_cursor: z.string().nullable(), reach: reachSchema })
  .openapi("AuditPage");
