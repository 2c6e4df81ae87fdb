import { z } from "@hono/zod-openapi";
import { TIERS } from "../../../../../hub-core/base/types.ts";
import {
  EVIDENCE_KINDS,
  POSITION_SOURCES,
  type RouteTarget,
  SELECTED_BY,
} from "../../../../../hub-core/catalog/routing/index.ts";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { whole } from "../../../../../lib/http/parameters.ts";
import type { PlaceTaken } from "../../../../base/position/client-position.ts";
import { coordinatesSchema, idSchema } from "../../../filters/http/index.ts";
import { schemaOf } from "./query-schema.ts";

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

const evidence = z
  .object({
    kind: z.enum(EVIDENCE_KINDS),
    source: z.string().openapi({ description: "The caller, place or hub from which the time was measured" }),
    to: z.string().openapi({ description: "The cluster or hub to which it was measured" }),
    rtt_ms: z.number(),
    observed_at: z.iso.datetime(),
  })
  .openapi({ description: "The measurement behind the latency term. Absent if that term comes from the map" });

const explanationSchema = z
  .looseObject({
    candidates: z.array(
      z.looseObject({
        cluster_id: z.string(),
        eligible: z.boolean(),
        filtered_by: z.string().optional(),
        score: z.number().optional(),
        terms: terms.optional(),
        evidence: evidence.optional(),
        equal: z.literal(true).optional().openapi({
          description: "Set if the score is within `selection.equals.margin_ms` of the best",
        }),
        load: z.number().optional(),
        demand: z.number().optional().openapi({
          description:
            "Client demand as a fraction of capacity, or 0 if unknown. Above 0.92, some clients spill to other clusters",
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
        "`score`: it had the best score. `spread`: the route's id picked it among equals. `sticky`: the sticky key picked it. `room`: the preferred cluster could not take the client, and this one has free capacity. `overflow`: no other cluster has free capacity",
    }),
    reason: z.string().openapi({ description: "A human-readable explanation" }),
    equals: z
      .object({
        count: z.int(),
        clusters: z
          .array(z.string())
          .openapi({ description: "The first ten cluster ids. `explain` marks all of them" }),
        margin_ms: z.number().openapi({ description: "Scores within this margin of the best count as equal" }),
      })
      .optional()
      .openapi({ description: "The clusters that counted as equal, the chosen one included" }),
  })
  .openapi("Selection", { description: "Why this cluster was chosen among the eligible ones" });

/** A registration needs an endpoint. Only the hypothetical clusters of a simulation have no URL. */
type Reachable = RouteTarget & { readonly url: string };

export interface Decision extends Omit<AnswerTo<"route">, "refusal"> {
  readonly chosen: Reachable;
  readonly alternatives: readonly Reachable[];
  readonly position: AnswerTo<"route">["position"] & Partial<PlaceTaken>;
  readonly ignored_parameters?: readonly string[];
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
      description: "False if the catalog may be incomplete or old, because hubs are starting or away",
    }),
    position: coordinatesSchema.extend({
      source: z.enum(POSITION_SOURCES),
      place: z.string().optional().openapi({
        description: "The place that `from` resolved to, with its country",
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
    selection: selectionSchema,
    active: z
      .object({
        epoch: z.int(),
        valid_ms: z.number(),
        is_changing: z.boolean(),
        is_planned: z.boolean(),
        renew_ms: z.number(),
      })
      .optional()
      .openapi({
        description:
          "For a single_active service: the cluster may be used for valid_ms, counted from before this request was sent",
      }),
    spilled: z.object({ from: z.string(), because: z.string() }).optional().openapi({
      description:
        "The cluster that would normally serve this client, and why it does not: nearly_full, returning, owner_away, or the rule that removed it",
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
          "The traffic split that the client was assigned to. `kept` is false if none of the split's clusters is eligible, or if only another side has room",
      }),
    explain: explanationSchema.optional(),
    ignored_parameters: z
      .array(z.string())
      .optional()
      .openapi({ description: "The first 16 parameters of the request that the edge does not know" }),
  })
  .openapi("Decision");

export const pathsQuerySchema = z.object({
  from: idSchema,
  to: idSchema,
  k: schemaOf(whole(1, 16)).default(3),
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
        parent: z.string().nullable().optional().openapi({ description: "A hub's parent" }),
        hub_id: z.string().optional().openapi({ description: "The hub that owns a cluster" }),
        services: z.array(z.string()).optional().openapi({ description: "The services that a cluster offers" }),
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

export const focusSchema = z.object({
  region: z.string().optional().openapi({ description: "Prefer the clusters of this region" }),
  node: z.string().optional().openapi({ description: "Include this cluster, or all links of this hub" }),
});

const someServices = z.object({ count: z.int(), names: z.array(z.string()) });

export const overviewSchema = z
  .looseObject({
    ...topologySchema.shape,
    omitted: z
      .object({
        clusters: z.array(z.object({ region: z.string(), state: z.string(), vouched: z.boolean(), count: z.int() })),
        unserved: someServices.openapi({ description: "Services with a critical cluster and no serving one" }),
        rerouted: someServices.extend({ regions: z.array(z.string()) }).openapi({
          description: "Services with a critical cluster and a serving one, and the regions of the critical clusters",
        }),
      })
      .optional()
      .openapi({ description: "Set if clusters, or links between local hubs, are left out. It counts those clusters" }),
  })
  .openapi("TopologyOverview");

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
      .openapi({ description: "Measurements ignored because they would exceed the speed of light" }),
    catalog_version: z.int(),
  })
  .openapi("LatencyReported");
