/** Request and response schemas of the routes for traffic. */
import { z } from "@hono/zod-openapi";
import { asName } from "../../../../hub-core/base/input/text-fields.ts";
import { hostName } from "../../../../hub-core/services/declaration/hosts.ts";
import { MOST_CLUSTERS } from "../../../../hub-core/services/traffic/answers.ts";
import { STEPS } from "../../../../hub-core/services/traffic/figures.ts";
import { TROUBLES, UPTIME_STATES } from "../../../../hub-core/services/traffic/rows.ts";
import { idSchema, pastTimeSchema } from "../../filters/http/index.ts";

/** Accepts a host as a browser shows it, with a scheme, a port or letters beyond ASCII. */
function hostOf(text: string): string {
  // Under an unknown scheme, a URL's host may have an escape that cannot be decoded.
  const url = `http://${text.replace(/^[^/]*:\/\//, "")}`;
  return URL.canParse(url) ? decodeURIComponent(hostName(new URL(url).hostname)) : text;
}

const selection = {
  namespace: idSchema.optional(),
  service: idSchema.optional(),
  cluster: idSchema.optional(),
  site: asName(z.string())
    .trim()
    .min(1)
    .max(512)
    .transform(hostOf)
    .optional()
    .openapi({ description: "Any host of a site" }),
};

const clusters = z
  .enum(["failing", "totals"])
  .optional()
  .openapi({
    description: `Lists fewer clusters, without their trends. \`failing\`: the ${MOST_CLUSTERS.failing} with the most errors, without uptime. \`totals\`: the first ${MOST_CLUSTERS.totals} by id`,
  });

export const trafficQuerySchema = z.object({
  ...selection,
  clusters,
  clusters_after: idSchema.optional().openapi({ description: "Lists only the clusters with a later id" }),
  since: pastTimeSchema("A time in ISO 8601, or how long ago, such as `30m`, `12h` or `7d`. The default is `1h`"),
  until: pastTimeSchema("In the same form as `since`. The default is now"),
  step: z
    .enum(STEPS)
    .optional()
    .openapi({ description: "The default depends on the length and the age of the period" }),
});

const unixMs = z.coerce.number<string>().int().min(0);

export const partQuerySchema = z.object({ ...selection, clusters, since: unixMs, until: unixMs, step: z.enum(STEPS) });

export const partSchema = z.looseObject({ hubs: z.array(z.string()) });

const figures = {
  requests: z.int(),
  statuses: z.object({ "1xx": z.int(), "2xx": z.int(), "3xx": z.int(), "4xx": z.int(), "5xx": z.int() }),
  failovers: z.int().openapi({ description: "Attempts after which another cluster was tried" }),
  broken: z.int().optional().openapi({ description: "Responses below 500 that failed later. Absent if none did" }),
  latency_ms: z
    .object({ p50: z.int(), p95: z.int(), p99: z.int() })
    .nullable()
    .openapi({ description: "Time until the response's headers. Null if there were no requests" }),
};

const group = {
  namespace: z.string(),
  ...figures,
  trend: z.array(z.object({ at: z.iso.datetime(), requests: z.int(), errors: z.int() })).openapi({
    description: "Steps without traffic are left out. `errors` are responses with a 5xx status or a broken body",
  }),
};

const uptimeSchema = z.object({
  ratio: z.number().nullable().openapi({ description: "`up_ms / (up_ms + down_ms)`, or null if both are 0" }),
  up_ms: z.number(),
  down_ms: z.number(),
  planned_ms: z.number().openapi({ description: "Time in drains and maintenance windows" }),
  history: z
    .array(
      z.object({
        since: z.iso.datetime(),
        until: z.iso.datetime().nullable(),
        state: z.enum(UPTIME_STATES),
        reason: z.string(),
      }),
    )
    .openapi({ description: "The latest 50 states, newest first" }),
});

export const trafficSchema = z
  .object({
    since: z.iso.datetime(),
    until: z.iso.datetime(),
    step: z.enum(STEPS),
    missing: z
      .array(z.object({ region: z.string(), hub_id: z.string() }))
      .openapi({ description: "The hubs that did not answer. The requests that they counted are not included" }),
    uncounted: z
      .array(z.string())
      .optional()
      .openapi({ description: "Hosts with `delivery: dns`, whose requests do not pass MPREG" }),
    total: z.object(figures),
    points: z.array(z.object({ at: z.iso.datetime(), ...figures })),
    origins: z
      .array(z.object({ from: z.string(), requests: z.int() }))
      .openapi({ description: "By the visitor's country code, or else by the region that received the request" }),
    sites: z.array(z.object({ site: z.string().openapi({ description: "The site's first host" }), ...group })),
    services: z.array(z.object({ service: z.string(), ...group })),
    clusters: z.array(
      z.object({ service: z.string(), cluster_id: z.string(), ...group, uptime: uptimeSchema.nullable() }),
    ),
  })
  .openapi("Traffic");

export const requestsQuerySchema = z.object({
  ...selection,
  site: selection.site.openapi({ description: "The host that the visitor used" }),
  id: asName(z.string()).trim().min(1).max(64).optional().openapi({ description: "A request's id, or its beginning" }),
  kind: z.enum(TROUBLES).optional(),
  since: pastTimeSchema("A time in ISO 8601, or how long ago, such as `30m`, `12h` or `7d`"),
  limit: z.coerce.number<string>().int().min(1).max(1_000).default(100),
});

export const requestsPartQuerySchema = requestsQuerySchema.extend({ since: unixMs.optional() });

export const troubledRequestSchema = z.object({
  id: z.string(),
  at: z.iso.datetime(),
  namespace: z.string(),
  service: z.string(),
  host: z.string().openapi({ description: "Empty for a call of /proxy" }),
  method: z.string(),
  path: z.string(),
  status: z.int().nullable().openapi({ description: "Null if the client got no response" }),
  kind: z.enum(TROUBLES),
  reason: z.string(),
  took_ms: z.number(),
  attempts: z.array(
    z.object({
      cluster_id: z.string(),
      endpoint: z.string(),
      started_ms: z.number().openapi({ description: "Counted from the request's arrival" }),
      took_ms: z.number(),
      status: z.int().nullable(),
      result: z.string(),
    }),
  ),
});

export const requestsSchema = z
  .object({ requests: z.array(troubledRequestSchema), missing: trafficSchema.shape.missing })
  .openapi("RecentRequests");
