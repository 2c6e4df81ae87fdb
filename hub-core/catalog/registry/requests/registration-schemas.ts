/** API schemas for registrations and heartbeats, and their conversion to the registry's types. */

import { z } from "zod";
import { checkOptionsOf } from "../../../base/checks/options.ts";
import { byLabel, CLUSTER_LABELS } from "../../../base/cluster-labels.ts";
import { SHORT_FIELDS, withLongForms, withoutShortForms } from "../../../base/config/keys/short-forms.ts";
import { describedAs } from "../../../base/input/described-as.ts";
import { checkFields } from "../../../base/input/http-schemas.ts";
import {
  coordinatesSchema,
  endpointUrlSchema,
  httpUrlSchema,
  idSchema,
  tagSchema,
  versionSchema,
} from "../../../base/input/schemas.ts";
import { asName } from "../../../base/input/text-fields.ts";
import { anyJson, boundedJson } from "../../../base/json/json-value.ts";
import { isTunnel, tunnelUrl } from "../../../base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE, type Json } from "../../../base/types.ts";
import { MAX_ENDPOINTS, MAX_SERVICES, METADATA_BYTES } from "../../../base/wire/catalog.ts";
import type { HeartbeatReport } from "../health/cluster-load.ts";
import { type ClusterRegistration, DEFAULT_WEIGHT } from "../owned/registration.ts";

const WEIGHT_MAX = 1_000_000;
const CAPACITY_MAX = 1_000_000_000;
const DAY_MS = 86_400_000;
const LEAST_DEREGISTER_MS = 10_000;

const fraction = z.number().min(0).max(1);
const weight = z.int().min(0).max(WEIGHT_MAX).optional();

const registeredUrl = asName(z.string(), "url")
  .check((context) => {
    if (isTunnel(context.value)) return;
    const { data, error } = endpointUrlSchema.safeParse(context.value);
    context.value = data ?? context.value;
    for (const { message } of error?.issues ?? [])
      context.issues.push({ code: "custom", message, input: context.value });
  })
  .meta({ format: "uri", maxLength: 2_048, description: "An address, or tunnel://endpoint-N for a tunnelled cluster" });

const service = z.strictObject({
  name: idSchema.meta({ description: "The name that clients ask for" }),
  version: versionSchema.optional().meta({ description: "A version such as `1.2.3`, or a name such as `blue`" }),
  tags: z.array(tagSchema).max(32).optional().meta({ description: "Labels by which clients can select clusters" }),
  weight: weight.meta({
    description: `Relative share of clients among equally good clusters. Default: ${DEFAULT_WEIGHT}`,
  }),
  capacity: z.int().min(1).max(CAPACITY_MAX).optional().meta({ description: "Maximum number of concurrent requests" }),
  healthy: z.boolean().optional().meta({
    description:
      "False keeps the service out of traffic until a heartbeat reports it healthy, unless it is already in use",
  }),
});

/** A registration without short forms, as backups hold it. */
export const registrationSchema = z.strictObject({
  cluster_id: idSchema,
  region: idSchema.optional().meta({ description: "Default: the region of the nearest hub" }),
  coordinates: coordinatesSchema.optional().meta({ description: "The cluster's position, in degrees" }),
  endpoints: z
    .array(
      z.strictObject({
        url: registeredUrl,
        weight: weight.meta({ description: `Relative share of the cluster's clients. Default: ${DEFAULT_WEIGHT}` }),
      }),
    )
    .min(1)
    .max(MAX_ENDPOINTS)
    .refine(
      (all) => all.every(({ url }, i) => url === tunnelUrl(i)) || !all.some(({ url }) => isTunnel(url)),
      "the endpoints of a tunnel are tunnel://endpoint-1, tunnel://endpoint-2 and so on, and no others",
    ),
  services: z
    .array(service)
    .min(1)
    .max(MAX_SERVICES)
    .refine((offered) => new Set(offered.map(({ name }) => name)).size === offered.length, "a service is named twice")
    .meta({ description: "The services that the cluster offers" }),
  health_check: z
    .strictObject({ url: httpUrlSchema, ...checkFields })
    .refine(({ method, body_contains }) => method !== "HEAD" || body_contains === undefined, {
      path: ["body_contains"],
      message: "cannot be found, because a response to HEAD has no body",
    })
    .refine(({ interval_ms, timeout_ms }) => (timeout_ms ?? 0) <= (interval_ms ?? Number.POSITIVE_INFINITY), {
      path: ["timeout_ms"],
      message: "must be at most interval_ms, so that checks do not overlap",
    })
    .optional()
    .meta({ description: "The hubs request this URL regularly. The fields mean the same as those of `check`" }),
  ttl_ms: z
    .int()
    .min(1_000)
    .max(DAY_MS)
    .optional()
    .meta({ description: "The cluster becomes critical if it sends no heartbeat for this long" }),
  deregister_after_ms: z
    .int()
    .min(0)
    .max(30 * DAY_MS)
    .refine((ms) => ms === 0 || ms >= LEAST_DEREGISTER_MS, `must be 0 for never, or at least ${LEAST_DEREGISTER_MS}`)
    .optional()
    .meta({ description: "The cluster is removed after it has been down for this long. 0 means never" }),
  metadata: boundedJson(z.record(z.string(), anyJson), METADATA_BYTES)
    .optional()
    .meta({ type: "object", description: `At most ${METADATA_BYTES} bytes of JSON` }),
  ...byLabel((name) =>
    idSchema
      .optional()
      .meta({ description: `A label, such as \`${CLUSTER_LABELS[name].example}\`, that a route can require` }),
  ),
  namespace: idSchema
    .optional()
    .meta({ description: `The namespace of the cluster and its services. Default: ${DEFAULT_NAMESPACE}` }),
});

const writtenEndpoints = z
  .array(z.union([registeredUrl, registrationSchema.shape.endpoints.element]))
  .min(1)
  .max(MAX_ENDPOINTS)
  .describe("Where clients reach the cluster. An entry is a URL, or an object with `url`");

/** The fields that callers may write in place of those of `registrationSchema`, or in addition. */
export const WRITTEN_FIELDS = {
  cluster_id: idSchema.optional().describe("The cluster's unique name. Either this field or `id` is required"),
  endpoints: writtenEndpoints,
  ...SHORT_FIELDS,
};

/**
 * Translates the short forms before `long` validates the result. A suggestion for an unknown place takes milliseconds,
 * so a list of registrations does without.
 */
export function afterShortForms<Long extends z.ZodType>(
  long: Long,
  { suggests }: { readonly suggests: boolean },
): z.ZodType<z.output<Long>> {
  return z.preprocess((body, context) => {
    const expanded = withLongForms(body);
    if (expanded.ok) return expanded.body;
    for (const { path, message, nearest } of expanded.faults) {
      const meant = suggests ? nearest?.() : undefined;
      context.addIssue({
        code: "custom",
        path: [...path],
        message: meant ? `${message} (did you mean ${meant}?)` : message,
      });
    }
    // The caller learns of all mistakes at once.
    const written = body as Readonly<Record<string, unknown>>;
    for (const { path, message } of long.safeParse(withoutShortForms(written)).error?.issues ?? [])
      if (path[0] !== "cluster_id" || written.id === undefined) context.addIssue({ code: "custom", path, message });
    return z.NEVER;
  }, long);
}

/** A registration as callers write it. Hubs see only the long forms, so every rule applies to both. */
export const writtenRegistrationSchema = describedAs(
  // The documentation lists the fields in this order, and most callers want the short forms.
  z.strictObject({ ...SHORT_FIELDS, ...registrationSchema.shape, ...WRITTEN_FIELDS }),
  afterShortForms(registrationSchema, { suggests: true }),
).meta({ id: "ClusterRegistration" });

export const heartbeatSchema = z
  .strictObject({
    load: fraction.optional(),
    in_flight: z.int().min(0).max(CAPACITY_MAX).optional(),
    services: z
      .record(idSchema, z.strictObject({ load: fraction.optional(), healthy: z.boolean().optional() }))
      .refine((services) => Object.keys(services).length <= MAX_SERVICES, `at most ${MAX_SERVICES} services`)
      .optional(),
    failing_endpoints: z
      .array(registeredUrl)
      .max(MAX_ENDPOINTS)
      .optional()
      .meta({ description: "The endpoints that should get no clients until the next heartbeat" }),
    is_leaving: z.boolean().optional().meta({ description: "With If-Match, asks a standby to take over" }),
  })
  .meta({ id: "Heartbeat" });

export function registrationOf(body: z.output<typeof registrationSchema>): ClusterRegistration {
  const { health_check } = body;
  return {
    clusterId: body.cluster_id,
    region: body.region,
    coordinates: body.coordinates,
    endpoints: body.endpoints,
    services: body.services,
    healthCheck: health_check && {
      url: health_check.url,
      intervalMs: health_check.interval_ms,
      timeoutMs: health_check.timeout_ms,
    },
    checkOptions: checkOptionsOf(health_check ?? {}) ?? undefined,
    ttlMs: body.ttl_ms,
    deregisterAfterMs: body.deregister_after_ms,
    metadata: body.metadata as Json | undefined,
    ...byLabel((name) => body[name]),
    namespace: body.namespace,
  };
}

export function reportOf({
  load,
  in_flight,
  services,
  failing_endpoints,
}: z.output<typeof heartbeatSchema>): HeartbeatReport {
  return { load, inFlight: in_flight, services, failingEndpoints: failing_endpoints };
}
