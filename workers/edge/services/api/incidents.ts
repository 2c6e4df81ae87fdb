/** Routes that list and end incidents. Every hub has all of them, so no other region is asked. */
import { createRoute, z } from "@hono/zod-openapi";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { FAULT_KINDS, FAULT_OUTCOMES } from "../../../../hub-core/services/incidents/records.ts";
import {
  cursorSchema,
  idempotencyHeader,
  idSchema,
  jsonOf,
  limitSchema,
  pastTimeSchema,
  problems,
  syncedSchema,
} from "../../filters/http/index.ts";
import { ask } from "../../hub-client/index.ts";
import { newRoutes, reading, sendReply, writing } from "../route-parts.ts";

const stateSchema = z.enum(["open", "ended"]);
const described = (description: string) => z.string().openapi({ description });

const faultSchema = z.looseObject({
  kind: z.enum(FAULT_KINDS),
  name: described("The region, group, cluster, host or hub. For `errors` and `service`, the service"),
  namespace: z.string().nullable(),
  region: z.string().nullable(),
  cluster_id: z.string().nullable(),
  has_vanished: z
    .boolean()
    .optional()
    .openapi({ description: "The service lost its last cluster while it had visitors" }),
  began_at: z.iso.datetime(),
  ended_at: z.iso.datetime().nullable(),
  outcome: z.enum(FAULT_OUTCOMES).nullable(),
  seen: z
    .array(z.looseObject({ hub_id: z.string(), region: z.string(), detail: z.string() }))
    .openapi({ description: "The hubs that saw the fault, each with its observation" }),
});

const trafficSchema = z.looseObject({
  requests: z.int().openapi({ description: "Requests for the affected services during the incident" }),
  failed: z.int().openapi({ description: "A lower bound of the failures at the failing clusters or at none" }),
  failovers: z.int(),
  clusters: z
    .array(z.looseObject({ cluster_id: z.string(), requests: z.int() }))
    .openapi({ description: "The clusters that answered the requests" }),
});

const changeSchema = z.looseObject({
  at: z.iso.datetime(),
  action: z.string(),
  target: z.string(),
  summary: z.string(),
  by: z.string().nullable().openapi({ description: "The subject that made the change. Only admins get it" }),
});

const decisionSchema = z.looseObject({
  decision_id: z.string(),
  service: z.string(),
  near: described("The region of the failing cluster, next to which the client is"),
  cluster_id: z.string().nullable(),
});

const incidentSchema = z
  .looseObject({
    id: z.string(),
    state: stateSchema,
    kind: z.enum(FAULT_KINDS).openapi({ description: "The kind of the fault that explains the others" }),
    severity: z
      .enum(["critical", "warning"])
      .openapi({ description: "`critical` while visitors are harmed, and after the end if they ever were" }),
    visitors_affected: z.boolean().openapi({ description: "True while visitors get errors" }),
    summary: described("One sentence about the failure"),
    impact: described("One sentence about its effect on visitors"),
    resolution: z.string().nullable().openapi({ description: "One sentence about the end" }),
    began_at: z.iso.datetime(),
    ended_at: z.iso.datetime().nullable(),
    recorded_by: z.string(),
    services: z.array(z.looseObject({ namespace: z.string(), name: z.string() })),
    faults: z.array(faultSchema),
    unlisted_faults: z.int().openapi({ description: "Number of further faults that did not fit into the record" }),
    traffic: trafficSchema,
    changes: z.array(changeSchema).openapi({ description: "Changes in the 30 minutes before, newest first" }),
    decisions: z.array(decisionSchema).openapi({ description: "Routes at the start, which can be replayed" }),
  })
  .openapi("Incident");

const listIncidents = createRoute({
  ...reading,
  operationId: "listIncidents",
  path: "/api/incidents",
  summary: "List incidents, newest first",
  request: {
    query: z.object({
      since: pastTimeSchema(
        "Only incidents that were open at this time or later. ISO 8601, or how long ago, as in `7d`",
      ),
      state: stateSchema.optional(),
      namespace: idSchema.optional(),
      service: idSchema.optional(),
      cluster_id: idSchema.optional(),
      cursor: cursorSchema,
      limit: limitSchema,
    }),
  },
  responses: {
    200: jsonOf<AnswerTo<"incident-list">>()(
      z
        .looseObject({ incidents: z.array(incidentSchema), next_cursor: z.string().nullable(), synced: syncedSchema })
        .openapi("Incidents"),
      "One page",
    ),
    ...problems,
  },
});

const getIncident = createRoute({
  ...reading,
  operationId: "getIncident",
  path: "/api/incidents/{id}",
  summary: "Get an incident",
  request: { params: z.object({ id: idSchema }) },
  responses: { 200: jsonOf<AnswerTo<"incident-get">>()(incidentSchema, "The incident"), ...problems },
});

const endIncident = createRoute({
  ...writing,
  operationId: "endIncident",
  path: "/api/incidents/{id}/end",
  summary: "End an incident and its alerts, although its faults may last",
  request: { headers: idempotencyHeader, params: z.object({ id: idSchema }) },
  responses: { 200: jsonOf<AnswerTo<"incident-end">>()(incidentSchema, "The ended incident"), ...problems },
});

export const incidentRoutes = newRoutes()
  .openapi(listIncidents, async (c) => {
    const { cluster_id: clusterId, ...filter } = c.req.valid("query");
    return sendReply(c, ask(c, { kind: "incident-list", ...filter, clusterId }));
  })
  .openapi(endIncident, (c) =>
    sendReply(c, ask(c, { kind: "incident-end", incidentId: c.req.valid("param").id.toLowerCase() })),
  )
  .openapi(getIncident, (c) =>
    sendReply(c, ask(c, { kind: "incident-get", incidentId: c.req.valid("param").id.toLowerCase() })),
  );
