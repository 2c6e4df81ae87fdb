import { z } from "@hono/zod-openapi";
import { TIERS } from "../../../../../hub-core/base/types.ts";
import { CLUSTER_STATES, MEMBER_STATES } from "../../../../../hub-core/base/wire/catalog.ts";
import { CAUSES } from "../../../../../hub-core/base/wire/causes.ts";
import { choice, coordinatesSchema, idSchema, syncedSchema, tagSchema } from "../../../filters/http/index.ts";

const hasStandby = z.boolean().optional().openapi({ description: "A replaced instance may be ready to take over" });
const spreadMs = z.number().optional().openapi({
  description: "Only with `proxy.edge_freshness`. Keep serving for this long after a drain, a removal or a replacement",
});

export const registeredSchema = z
  .looseObject({
    cluster_id: z.string(),
    hub_id: z.string(),
    catalog_version: z.int(),
    ttl_ms: z.number().nullable(),
    registration: z.int().openapi({ description: "Identifies this registration in the If-Match of a removal" }),
    has_standby: hasStandby,
    spread_ms: spreadMs,
  })
  .openapi("ClusterRegistered");

export const heartbeatAnswerSchema = z
  .looseObject({
    ttl_ms: z.number().nullable(),
    cut_off: z
      .boolean()
      .optional()
      .openapi({ description: "The hub is cut off from most regions. Also send heartbeats to another edge" }),
    unhealthy_threshold: z
      .int()
      .optional()
      .openapi({ description: "This many consecutive time-outs of a check are a failure. Absent if it is 2" }),
    has_standby: hasStandby,
    spread_ms: spreadMs,
  })
  .openapi("HeartbeatAnswer");

const period = { starts_at: z.iso.datetime({ offset: true }), ends_at: z.iso.datetime({ offset: true }) };
const isInOrder = ({ starts_at, ends_at }: Record<keyof typeof period, string>): boolean =>
  Date.parse(starts_at) < Date.parse(ends_at);
const OUT_OF_ORDER = { path: ["ends_at"], error: "must be after starts_at" };

export const maintenanceSchema = z.strictObject(period).refine(isInOrder, OUT_OF_ORDER).openapi("MaintenanceWindow");

const force = z.boolean().openapi({ description: "The window is absolute, so the cluster is not even a last resort" });

export const planSchema = z
  .strictObject({
    ...period,
    force: force.optional(),
    replace: z.boolean().optional().openapi({ description: "End or cancel all other windows of the cluster" }),
  })
  .refine(isInOrder, OUT_OF_ORDER)
  .openapi("MaintenancePlan");

export const windowSchema = z.object({ ...period, force });

export const clusterSchema = z
  .looseObject({
    cluster_id: z.string(),
    hub_id: z.string(),
    region: z.string(),
    state: z.enum(CLUSTER_STATES),
    reason: z.string().openapi({ description: "The reason for the cluster's state" }),
    cause: z
      .enum(CAUSES)
      .nullable()
      .openapi({ description: "Why the cluster is unhealthy. It is `heartbeat` whenever the TTL has run out" }),
    check_failing: z
      .boolean()
      .openapi({ description: "True while the cluster is critical and fails its check or its probes" }),
    state_since_at: z.iso.datetime(),
    failing_endpoints: z
      .array(z.object({ url: z.string(), reason: z.string(), services: z.array(z.string()).optional() }))
      .optional()
      .openapi({ description: "The endpoints that get no clients, while others do. An ejection names its `services`" }),
    sick_endpoints: z
      .array(
        z.object({
          service: z.string(),
          url: z.string(),
          ejected: z.boolean().openapi({ description: "True if it has lost its visitors, and false if it keeps them" }),
          since_at: z.iso.datetime().openapi({ description: "The start of the failures" }),
          reason: z.string(),
          seen_by: z.string().openapi({ description: "The hub that has judged it" }),
        }),
      )
      .optional()
      .openapi({ description: "The endpoints that fail the visitors of a service, whatever their checks say" }),
    check_views: z
      .array(z.looseObject({ hub_id: z.string(), region: z.string(), passes: z.boolean(), detail: z.string() }))
      .optional()
      .openapi({ description: "While the health check fails, what the owner and a hub of another region see" }),
    token_expires_at: z.iso
      .datetime()
      .optional()
      .openapi({ description: "Present if the agent's token is about to expire" }),
    draining: z.boolean().openapi({ description: "True from a drain until the undrain" }),
    drained_by: z
      .enum(["operator", "instance"])
      .nullable()
      .openapi({ description: "`operator` if both have drained it" }),
    instance_draining: z.boolean().openapi({ description: "True while the instance's own drain lasts" }),
    registration: z.number().openapi({ description: "The identity of the present registration" }),
    windows: z
      .array(windowSchema)
      .optional()
      .openapi({ description: "The maintenance windows that have not ended, if any" }),
    warnings: z.array(z.string()).optional().openapi({
      description: "After a change of the windows, what it has replaced and which clients would get no cluster",
    }),
    deregister_after_ms: z
      .int()
      .nullable()
      .openapi({ description: "Null if the hub's setting applies. 0 means never" }),
    services: z.array(
      z.looseObject({
        name: z.string(),
        version: z.string().nullable(),
        capacity: z.int().nullable().openapi({ description: "Null means unlimited" }),
        load: z.number(),
        healthy: z.boolean(),
      }),
    ),
    updated_at: z.iso.datetime(),
    age_ms: z.number(),
  })
  .openapi("Cluster");

export const clusterFiltersSchema = z.object({
  service: idSchema.optional(),
  region: idSchema.optional(),
  state: choice(CLUSTER_STATES).optional(),
  tag: tagSchema.optional(),
  agent_token: choice(["expiring"] as const).optional(),
  endpoints: choice(["sick"] as const)
    .optional()
    .openapi({ description: "Selects the clusters that have `sick_endpoints`" }),
  namespace: idSchema.optional(),
  search: z.string().max(200).optional().openapi({
    description: "Words that must all occur in the id, a service, the namespace, the region, an endpoint or the state",
  }),
  totals: choice(["services"] as const)
    .optional()
    .openapi({ description: "Adds `totals` to the answer" }),
  replacing: idSchema.optional().openapi({ description: "The id of a cluster. With `service`, adds `replacements`" }),
  limit: z
    .string()
    .regex(/^\d{1,4}$/, "a whole number")
    .transform(Number)
    .pipe(z.int().min(1).max(1_000))
    .default(100)
    .openapi({ type: "integer" }),
  cursor: idSchema.optional().openapi({ description: "The `next_cursor` of the previous page" }),
});

const totalsSchema = z.looseObject({
  clusters: z.int().openapi({ description: "All clusters that the token may see, whatever the filters are" }),
  unhealthy: z.int().openapi({ description: "Those of them that do not serve one of their services" }),
  has_namespaces: z.boolean().openapi({ description: "True if any of them is outside the namespace `default`" }),
  found: z.int().openapi({ description: "The clusters on all pages of this listing" }),
  found_services: z.int(),
  services: z
    .array(z.looseObject({ namespace: z.string(), name: z.string(), clusters: z.int(), healthy: z.int() }))
    .openapi({ description: "At most 100 of the services found, with the worst first. Each counts all its clusters" }),
});

export const clusterPageSchema = z
  .looseObject({
    clusters: z.array(clusterSchema),
    next_cursor: z.string().nullable(),
    totals: totalsSchema.optional(),
    replacements: z
      .array(z.looseObject({ filter: z.string(), clusters: z.array(z.looseObject({ cluster_id: z.string() })) }))
      .optional()
      .openapi({
        description:
          "Up to 4 clusters that can serve in place of `replacing`: first for clients without a filter, then for each filter in use that allows it",
      }),
    synced: syncedSchema,
  })
  .openapi("ClusterPage");

const regionSummary = z
  .looseObject({
    region: z.string(),
    hubs: z.int(),
    clusters: z.int(),
    healthy: z.int(),
    services: z
      .array(
        z.looseObject({
          name: z.string(),
          clusters: z.int(),
          healthy: z.int(),
          capacity: z.int().nullable().openapi({ description: "Null if any healthy cluster has unlimited capacity" }),
          load: z.number(),
        }),
      )
      .openapi({ description: "At most 128 services, preferring those with the most clusters" }),
    updated_at: z.iso.datetime(),
  })
  .openapi("RegionSummary");

export const registryStatusSchema = z
  .looseObject({
    hubs: z.array(
      z.looseObject({
        hub_id: z.string(),
        tier: z.enum(TIERS),
        region: z.string(),
        coordinates: coordinatesSchema,
        state: z.enum(MEMBER_STATES),
        incarnation: z.int(),
        parent: z.string().nullable(),
        children: z.array(z.string()),
        clusters: z.int().nullable(),
        capacity: z.int().nullable(),
        load: z.number().nullable(),
        draining: z.boolean().nullable(),
        version: z.string().nullable(),
        data_centre: z.object({ code: z.string(), distance_km: z.int() }).optional().openapi({
          description:
            "The airport code of the data centre in which Cloudflare runs the hub, and its distance from `coordinates`",
        }),
      }),
    ),
    clusters: z.looseObject({ total: z.int(), healthy: z.int(), draining: z.int() }),
    services: z.int(),
    removed_regions: z.array(z.string()).openapi({ description: "The regions that a vote has removed" }),
    summaries: z
      .array(regionSummary)
      .openapi({ description: "The latest summary from each regional hub, updated at most every 5 s" }),
    groups: z
      .array(
        z.looseObject({
          group: z.string(),
          parent: z.string(),
          coordinator: z.string().nullable(),
          acting: z.boolean(),
          term: z.int().nullable(),
          since_at: z.string().nullable(),
        }),
      )
      .openapi({
        description: "The coordinator of each group. `acting` is true if a child was elected in place of the parent",
      }),
    catalog_version: z.int(),
  })
  .openapi("RegistryStatus");
