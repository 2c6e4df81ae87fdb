/** Routes that show the public DNS records that the hubs keep, and pause their changes. */
import { createRoute, z } from "@hono/zod-openapi";
import { RECORD_TYPES } from "../../../durable-objects/sites/dns/index.ts";
import { PROVIDER_NAMES } from "../../../hub-core/services/declaration/dns-providers.ts";
import { ADDRESS_STATES, DNS_STATES, type DnsList } from "../../../hub-core/sites/dns/answers.ts";
import { body, idempotencyHeader, jsonOf, problems } from "../filters/http/index.ts";
import { ask } from "../hub-client/index.ts";
import {
  inOwnNamespace,
  namespaceQuerySchema,
  newRoutes,
  reading,
  sendReply,
  sitesQuerySchema,
  writing,
} from "../services/route-parts.ts";

export const dnsRecordSchema = z.looseObject({ type: z.enum(RECORD_TYPES), value: z.string() });

const records = z.array(dnsRecordSchema);
const address = dnsRecordSchema.extend({
  cluster_id: z.string().nullable(),
  hub_id: z.string().nullable(),
  state: z.enum(ADDRESS_STATES),
  reason: z.string(),
  clear_in_ms: z
    .number()
    .nullable()
    .openapi({ description: "Null while a record names it, and then the rest of the TTL" }),
  stays: z.string().nullable().openapi({ description: "The reason why waiting will not remove its record" }),
});
const host = z.looseObject({
  namespace: z.string(),
  host: z.string(),
  delivery: z.enum(["proxy", "dns"]),
  provider: z.enum(PROVIDER_NAMES),
  ttl_ms: z.number(),
  state: z.enum(DNS_STATES),
  detail: z
    .string()
    .openapi({ description: "The provider's error, or why the wanted records are not the healthy ones" }),
  wanted: records,
  published: records,
  addresses: z.array(address),
  changes: z
    .array(z.looseObject({ at: z.iso.datetime(), hub_id: z.string(), records, reason: z.string() }))
    .openapi({ description: "The newest comes first" }),
});
const listSchema = z.looseObject({ hosts: z.array(host) }).openapi("DnsRecords");
const hostsSchema = z
  .strictObject({
    ...namespaceQuerySchema.shape,
    host: z.string().min(1).max(255).optional().openapi({ description: "Default: all hosts of the namespace" }),
  })
  .openapi("DnsHosts");

const responses = { 200: jsonOf<DnsList>()(listSchema, "The hosts and their records"), ...problems };
const pausing = { ...writing, request: { headers: idempotencyHeader, body: body(hostsSchema) }, responses };

const getRecords = createRoute({
  ...reading,
  operationId: "listDnsRecords",
  path: "/api/dns-records",
  summary: "List the wanted and the published DNS records of sites, with the reason for each change",
  request: { query: sitesQuerySchema },
  responses,
});

const postPause = createRoute({
  ...pausing,
  operationId: "pauseDns",
  path: "/api/dns-records/pause",
  summary: "Stop changing DNS records, so that a person can edit them",
});

const postResume = createRoute({
  ...pausing,
  operationId: "resumeDns",
  path: "/api/dns-records/resume",
  summary: "Let the hubs change DNS records again",
});

export const dnsRecordRoutes = newRoutes()
  .openapi(getRecords, (c) => sendReply(c, ask(c, { kind: "dns-list", ...c.req.valid("query") })))
  .openapi(postPause, (c) =>
    sendReply(c, ask(c, { kind: "dns-pause", ...inOwnNamespace(c, c.req.valid("json")), paused: true })),
  )
  .openapi(postResume, (c) =>
    sendReply(c, ask(c, { kind: "dns-pause", ...inOwnNamespace(c, c.req.valid("json")), paused: false })),
  );
