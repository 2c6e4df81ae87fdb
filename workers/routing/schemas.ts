import { z } from "@hono/zod-openapi";
import { DEFAULT_NAMESPACE, TIERS } from "../../hub-core/common/types.ts";
import { versionRange } from "../../hub-core/common/version-range.ts";
import type { AnswerTo } from "../../hub-core/hub/index.ts";
import {
  MAX_EXCLUDED,
  MAX_LIMIT,
  POSITION_SOURCES,
  type RouteTarget,
  SELECTED_BY,
  STRATEGIES,
} from "../../hub-core/routing/index.ts";
import { choice, coordinatesSchema, idSchema, tagSchema } from "../http/index.ts";
import type { PlaceTaken } from "../position/client-position.ts";

/** A decimal number in a query, such as `0.10000000000000001` or `1e-7`. An empty value is an error, not zero. */
const number = z
  .string()
  .regex(/^-?\d{1,15}(\.\d{1,30})?(e[+-]?\d{1,2})?$/i, "a decimal number")
  .transform(Number);

const wholeNumber = z
  .string()
  .regex(/^\d{1,12}$/, "a whole number")
  .transform(Number);

/** A list parameter, given as `?tags=a,b` or `?tags=a&tags=b`. */
function list(item: z.ZodString, max: number) {
  return z
    .union([z.string(), z.array(z.string())])
    .transform((given) => (Array.isArray(given) ? given : [given]).flatMap((each) => each.split(",")))
    .transform((items) => items.map((each) => each.trim()).filter((each) => each !== ""))
    .pipe(z.array(item).max(max));
}

export const routeQuerySchema = z
  .object({
    service: idSchema.meta({ example: "checkout" }),
    lat: number.pipe(z.number().min(-90).max(90)).optional().openapi({ type: "number", example: -1.29 }),
    lon: number.pipe(z.number().min(-180).max(180)).optional().openapi({ type: "number", example: 36.82 }),
    from: z
      .string()
      .min(1)
      .max(128)
      .optional()
      .openapi({ description: "A city, an IATA code, a cloud region or a hub id" }),
    tags: list(tagSchema, 32)
      .optional()
      .openapi({ type: "string", description: "Comma-separated; every one must be carried" }),
    version: z
      .string()
      .max(128)
      // An empty range matches every version, as in npm. Older hubs understand only `*`.
      .overwrite((text) => (text.trim() === "" ? "*" : text))
      .refine(
        (text) => versionRange(text) !== null,
        "a version or a range: 1.2.3, 1.2, 1.x, ^1.2, ~1.2.3, >=1.2 <2, 1.x || 3.x",
      )
      .optional()
      .openapi({ description: "Exact, or a range as npm writes them: ^1.2, ~1.2.3, 1.x, >=1.2 <2, 1.x || 3.x, *" }),
    namespace: idSchema.optional().openapi({ description: `Default: ${DEFAULT_NAMESPACE}` }),
    jurisdiction: idSchema.optional(),
    exclude: list(idSchema, MAX_EXCLUDED)
      .optional()
      .openapi({ type: "string", description: "Cluster ids, comma-separated" }),
    sticky: z.string().min(1).max(256).optional(),
    limit: wholeNumber.pipe(z.int().min(1).max(MAX_LIMIT)).default(3).openapi({ type: "integer" }),
    max_age_ms: wholeNumber.pipe(z.int().min(0)).optional().openapi({ type: "integer" }),
    explain: z.enum(["0", "1"]).default("0"),
    strategy: choice(STRATEGIES).default("best"),
  })
  .refine(({ lat, lon }) => (lat === undefined) === (lon === undefined), {
    path: ["lat"],
    message: "lat and lon go together",
  });

const chosen = z
  .looseObject({
    cluster_id: z.string(),
    hub_id: z.string(),
    region: z.string(),
    url: z.string(),
    other_urls: z
      .array(z.string())
      .optional()
      .openapi({ description: "If `url` is HTTP: the endpoints of the cluster that are not" }),
    expected_latency_ms: z.number(),
    latency_source: z.enum(["measured", "estimated", "geographic"]),
    score: z.number(),
  })
  .openapi("RankedCluster");

const terms = z.object({
  latency: z.number(),
  load: z.number(),
  health: z.number(),
  cost: z.number(),
  policy: z.number(),
  tier: z.number(),
});

const explanationSchema = z
  .looseObject({
    candidates: z.array(
      z.looseObject({
        cluster_id: z.string(),
        eligible: z.boolean(),
        filtered_by: z.string().optional(),
        score: z.number().optional(),
        terms: terms.optional(),
        equal: z.literal(true).optional().openapi({
          description: "Counted as equal to the best: its score is within the margin that `selection` states",
        }),
        load: z.number().optional(),
        demand: z.number().optional().openapi({
          description: "What clients ask of it, in parts of its capacity: past 0.92 it passes some on; 0: not known",
        }),
      }),
    ),
    rules: z.array(z.unknown()),
  })
  .openapi("Explanation");

const selectionSchema = z
  .looseObject({
    by: z.enum(SELECTED_BY).openapi({
      description:
        "score: no other was as good. spread: several counted as equal, and the id of the decision picked one. sticky: the sticky key picked one. room: the client's own cluster could not take it, and this one has room. overflow: no other has room",
    }),
    reason: z.string().openapi({ description: "The same in a sentence" }),
    equals: z
      .object({
        count: z.int(),
        clusters: z.array(z.string()).openapi({ description: "The first ten; `explain` marks all" }),
        margin_ms: z.number().openapi({ description: "Scores that exceed the best by no more count as equal" }),
      })
      .optional()
      .openapi({ description: "The clusters that counted as equal, the chosen one included" }),
  })
  .openapi("Selection", { description: "Why this one of the clusters that may be used" });

/** A registration needs an endpoint. Only the hypothetical clusters of a simulation have no URL. */
type Reachable = RouteTarget & { readonly url: string };

export interface Decision extends AnswerTo<"route"> {
  readonly chosen: Reachable;
  readonly alternatives: readonly Reachable[];
  readonly position: AnswerTo<"route">["position"] & Partial<PlaceTaken>;
}

export const decisionSchema = z
  .looseObject({
    decision_id: z.string(),
    service: z.string(),
    chosen,
    alternatives: z.array(chosen),
    path: z.array(z.string()),
    path_latency_ms: z.number().nullable(),
    catalog_version: z.int(),
    data_age_ms: z.number(),
    synced: z.boolean().openapi({
      description: "false: every hub of this region has just started and may not have caught up with the others",
    }),
    position: coordinatesSchema.extend({
      source: z.enum(POSITION_SOURCES),
      place: z.string().optional().openapi({
        description: "The place that was taken for `from`, with its country",
        example: "Portland, OR, US",
      }),
      other_places: z
        .array(z.string())
        .optional()
        .openapi({
          description: "Other places that `from` could mean, the most likely first. Each can be given as `from`",
          example: ["Portland, ME, US"],
        }),
    }),
    selection: selectionSchema.optional(),
    spilled: z.object({ from: z.string(), because: z.string() }).optional().openapi({
      description:
        "The cluster whose client this is, and why another takes it: nearly_full, returning, owner_away, or the rule that removed it",
    }),
    split: z
      .object({
        version: z.string().optional(),
        tags: z.array(z.string()).optional(),
        share: z.number(),
        kept: z.boolean(),
      })
      .optional()
      .openapi({
        description:
          "The part of the clients that this one belongs to, where the service is split; kept: false when none of its clusters may be used",
      }),
    explain: explanationSchema.optional(),
  })
  .openapi("Decision");

export const pathsQuerySchema = z.object({
  from: idSchema,
  to: idSchema,
  k: wholeNumber.pipe(z.int().min(1).max(16)).default(3).openapi({ type: "integer" }),
});

const hubPath = z.looseObject({ hubs: z.array(z.string()), latency_ms: z.number(), cost: z.number() });

export const pathsSchema = z
  .looseObject({ paths: z.array(hubPath), disjoint_backup: hubPath.nullable().optional() })
  .openapi("Paths");

export const topologySchema = z
  .looseObject({
    nodes: z.array(
      z.looseObject({
        id: z.string(),
        kind: z.enum(["hub", "cluster"]),
        tier: z.enum(TIERS).optional(),
        region: z.string(),
        position: coordinatesSchema,
        state: z.string(),
        parent: z.string().nullable().optional().openapi({ description: "Of a hub" }),
        hub_id: z.string().optional().openapi({ description: "Of a cluster: whose it is" }),
        services: z.array(z.string()).optional().openapi({ description: "Of a cluster" }),
      }),
    ),
    edges: z.array(
      z.looseObject({
        from: z.string(),
        to: z.string(),
        kind: z.string(),
        measured: z.boolean(),
        rtt_ms: z.number().nullable(),
        loss: z.number().nullable(),
        utilisation: z.number().nullable(),
      }),
    ),
  })
  .openapi("Topology");

const MAX_OBSERVATIONS = 1_000;

export const observationsSchema = z
  .array(
    z.strictObject({
      from: z
        .union([
          z.string().min(1).max(128),
          coordinatesSchema.transform(({ latitude, longitude }) => `${latitude},${longitude}`),
        ])
        .openapi({ description: "A position (also as lat,lon), IATA code, region, hub or cluster" }),
      to: idSchema.meta({ description: "A hub or a cluster" }),
      rtt_ms: z.number().min(0).max(60_000),
    }),
  )
  .min(1)
  .max(MAX_OBSERVATIONS)
  .openapi("LatencyObservations");

export const reportedSchema = z
  .looseObject({
    accepted: z.int(),
    ignored: z
      .array(z.object({ path: z.string(), message: z.string() }))
      .openapi({ description: "Round trips faster than light between the two places" }),
    catalog_version: z.int(),
  })
  .openapi("LatencyReported");
