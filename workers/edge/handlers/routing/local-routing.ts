/** Serves slices of the isolate's mirror to clients and agents that make their own routing decisions. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { Settings, Splits } from "../../../../hub-core/base/config/index.ts";
import { covers, impliedNamespace, type Namespaces } from "../../../../hub-core/base/namespaces.ts";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { NEWEST_VERSION, OLDEST_VERSION, TOO_OLD } from "../../../../hub-core/base/wire/versions.ts";
import {
  CELL_BYTES,
  MAX_CELLS,
  MAX_SLICE_NAMES,
  type Mirror,
  SliceSource,
} from "../../../../hub-core/catalog/mirror/index.ts";
import { POSITION_SOURCES } from "../../../../hub-core/catalog/routing/index.ts";
import type { PlaceFinder } from "../../../base/position/index.ts";
import { mirrorUnlessRevoked, requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import {
  body,
  coordinatesSchema,
  idSchema,
  json,
  problems,
  refuseInvalid,
  sendProblem,
  syncedSchema,
} from "../../filters/http/index.ts";
import { refusePartial } from "../../hub-client/index.ts";

export const sketchSchema = z
  .object({ digest: z.string().max(32), table: z.base64().max(4 * Math.ceil((MAX_CELLS * CELL_BYTES) / 3)) })
  .optional()
  .openapi({ description: "Describes the records that the caller has, so that it gets only the difference" });

export const sliceRequestSchema = z
  .object({
    protocol_version: z.int().min(1).openapi({ description: "The newest encoding that the caller reads" }),
    services: z.array(idSchema).max(MAX_SLICE_NAMES),
    places: z
      .array(z.string().min(1).max(128))
      .max(MAX_SLICE_NAMES)
      .default([])
      .openapi({ description: "Values of `from` to resolve" }),
    digests: z
      .array(z.string().max(32))
      .max(2 * MAX_SLICE_NAMES)
      .default([])
      .openapi({ description: "The sections that the caller already has" }),
    sketch: sketchSchema,
    accepts_partial: z
      .boolean()
      .optional()
      .openapi({ description: "True if the caller understands `synced` in the answer" }),
  })
  .openapi("CatalogSliceRequest");

const arm = z.object({ version: z.string().nullable(), tags: z.array(z.string()).readonly(), share: z.number() });

export const sliceSchema = z
  .object({
    hub_id: z.string(),
    protocol_version: z.int(),
    catalog_version: z.int(),
    changed_at: z.iso.datetime(),
    answered_at: z.iso.datetime().openapi({ description: "Callers route by the edge's clock instead of their own" }),
    data_age_ms: z.number(),
    synced: syncedSchema,
    cut_off: z.boolean().optional().openapi({ description: "True if this region does not reach most other regions" }),
    sections: z
      .array(
        z.object({
          digest: z.string(),
          items: z
            .string()
            .optional()
            .openapi({ description: "Catalog records in base64. Absent if the caller has them" }),
        }),
      )
      .readonly(),
    difference: z
      .object({ added: z.string(), removed: z.array(z.number()).readonly() })
      .optional()
      .openapi({
        description: "Replaces `sections`: the records to add in base64, and the fingerprints of those to remove",
      }),
    sketch_too_small: z
      .boolean()
      .optional()
      .openapi({ description: "True if the answer has no records, and the caller must ask again" }),
    sketch_cells: z.int().optional().openapi({ description: "The size of the caller's next sketch" }),
    splits: z.record(z.string(), z.array(arm).readonly()),
    single_active: z
      .array(z.object({ namespace: z.string(), service: z.string() }))
      .optional()
      .openapi({ description: "Only an edge may route to these services, because that needs a lease" }),
    places: z
      .array(
        z.object({
          from: z.string(),
          name: z.string(),
          label: z.string(),
          others: z.array(z.string()).readonly(),
          coordinates: coordinatesSchema,
        }),
      )
      .openapi({ description: "Unknown places are left out" }),
    caller: z.object({
      position: coordinatesSchema.extend({ source: z.enum(POSITION_SOURCES), place: z.string().optional() }),
      address: z.string().nullable().openapi({ description: "Selects the caller's arm of a traffic split" }),
      namespaces: z.array(z.string()).readonly().nullable(),
      default_namespace: z
        .string()
        .optional()
        .openapi({ description: "The namespace of a binding's routes, unless it is `default`" }),
    }),
    proxy: z
      .object({
        timeout_ms: z.number(),
        max_attempts: z.int(),
        hedge_after_ms: z.number().nullable(),
        hedge_after_p95: z.boolean(),
        max_request_bytes: z.int(),
        retry_budget: z.number(),
        private_endpoints: z.boolean().nullable(),
        sandbox_pages: z.boolean(),
        tokens: z.object({ issuer: z.string(), audience: z.string().nullable() }),
        services: z
          .array(
            z.object({
              namespace: z.string(),
              service: z.string(),
              timeout_ms: z.number(),
              max_request_bytes: z.int(),
              retry_with_credentials: z.boolean().optional(),
            }),
          )
          .optional()
          .openapi({ description: "The limits of declared services, which replace the federation's" }),
      })
      .openapi({ description: "The federation's proxy settings, for agents" }),
  })
  .openapi("CatalogSlice");

type Slice = z.output<typeof sliceSchema>;

const postSlice = createRoute({
  operationId: "getCatalogSlice",
  method: "post",
  path: "/api/catalog/slice",
  tags: ["Routing"],
  summary: "Get the part of the catalog that a client or an agent needs for local routing",
  middleware: requires("viewer", "agent"),
  request: { body: body(sliceRequestSchema) },
  responses: { 200: json(sliceSchema, "The slice"), ...problems },
});

/** An incomplete catalog must not replace the complete one that the caller may have. */
const NOT_SYNCED: Problem = {
  status: 503,
  code: "hub_starting",
  detail: "This edge has no complete catalog yet. Retry, or ask the edge of another region.",
};

export const CALLER_TOO_OLD: Problem = { status: 409, code: "client_too_old", detail: `This program ${TOO_OLD}.` };

const sources = new WeakMap<Mirror, SliceSource>();

export function slicesOf(mirror: Mirror): SliceSource {
  const source = sources.get(mirror) ?? new SliceSource(mirror);
  sources.set(mirror, source);
  return source;
}

export const sliceRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(postSlice, async (c) => {
  const { caller, deployment, findPlace, network } = c.env;
  const { services, places, protocol_version, accepts_partial, ...holding } = c.req.valid("json");
  if (protocol_version < OLDEST_VERSION) return sendProblem(c, CALLER_TOO_OLD);
  // Every local router polls, so a call for each would overload the hubs during an update.
  const mirrored = await mirrorUnlessRevoked(c, "accept");
  if (!mirrored.ok) return sendProblem(c, mirrored.problem);
  const held = mirrored.value;
  // The caller's own copy is probably newer than a stored one.
  if (!held?.synced || (c.env.sync.isRestored && holding.digests.length > 0)) return sendProblem(c, NOT_SYNCED);
  const { mirror, heardAt, splits } = held;
  const { missingHubs, mayLackRecords } = c.env.sync.catalog;
  // A caller that ignores `synced` would drop the clusters that it knows.
  if (mayLackRecords && !accepts_partial && services.some((name) => [...mirror.clustersOffering(name)].length === 0))
    return sendProblem(c, refusePartial(missingHubs).problem);
  const namespaces = caller.namespaces ?? null;
  const protocol = Math.min(protocol_version, NEWEST_VERSION);
  const rules = c.env.feature?.rules;
  const singleActive = [...(rules?.singleActive ?? [])]
    .filter(([namespace]) => covers(namespaces, namespace))
    .flatMap(([namespace, names]) =>
      services.filter((name) => names.has(name)).map((service) => ({ namespace, service })),
    );
  const { settings } = deployment.federation;
  const limits = (rules?.namespaces ?? []).flatMap((namespace) =>
    services.flatMap((service) => {
      const own = covers(namespaces, namespace) && rules?.proxySettings(namespace, service, settings.proxy);
      if (!own) return [];
      const asked = own.retriesWithCredentials && { retry_with_credentials: true };
      return { namespace, service, timeout_ms: own.timeoutMs, max_request_bytes: own.maxRequestBytes, ...asked };
    }),
  );
  const now = Date.now();
  const slice: Slice = {
    hub_id: mirror.hubId,
    protocol_version: protocol,
    catalog_version: mirror.version,
    changed_at: new Date(mirror.changedAt).toISOString(),
    answered_at: new Date(now).toISOString(),
    data_age_ms: now - heardAt,
    ...(c.env.catalogFeeds.of(null).cutOffSince !== null && { cut_off: true }),
    ...(mayLackRecords && { synced: false }),
    ...slicesOf(mirror).update(services, namespaces, protocol, holding),
    splits: splitsFor(splits, services, namespaces),
    ...(singleActive.length > 0 && { single_active: singleActive }),
    places: resolve(places, findPlace),
    caller: {
      position: network,
      address: c.env.clientAddress,
      namespaces,
      default_namespace: impliedNamespace(c.env.binding?.namespaces),
    },
    proxy: { ...proxySettings(settings), ...(limits.length > 0 && { services: limits }) },
  };
  return c.json(slice, 200);
});

function resolve(places: readonly string[], findPlace: PlaceFinder): Slice["places"] {
  return places.flatMap((from) => {
    const place = findPlace(from);
    if (!place.ok) return [];
    const { name, label, others, coordinates } = place;
    return { from, name, label, others, coordinates };
  });
}

function proxySettings({ proxy, security }: Pick<Settings, "proxy" | "security">): Slice["proxy"] {
  return {
    timeout_ms: proxy.timeoutMs,
    max_attempts: proxy.maxAttempts,
    hedge_after_ms: proxy.hedgeAfter === "p95" ? null : proxy.hedgeAfter,
    hedge_after_p95: proxy.hedgeAfter === "p95",
    max_request_bytes: proxy.maxRequestBytes,
    retry_budget: proxy.retryPart,
    private_endpoints: proxy.privateEndpoints,
    sandbox_pages: proxy.sandboxPages,
    tokens: { issuer: security.issuer, audience: security.audience },
  };
}

function splitsFor(splits: Splits, services: readonly string[], within: Namespaces): Splits {
  const isAsked = (key: string): boolean => {
    const [namespace = "", service = ""] = key.split("/");
    return services.includes(key) || (services.includes(service) && covers(within, namespace));
  };
  return Object.fromEntries(Object.entries(splits).filter(([key]) => isAsked(key)));
}
