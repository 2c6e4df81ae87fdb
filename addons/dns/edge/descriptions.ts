import { createRoute, z } from "@hono/zod-openapi";
import { opens } from "../../../workers/edge/filters/auth/index.ts";
import { idSchema, json, problems } from "../../../workers/edge/filters/http/index.ts";
import { refuseContradictions, routeQuerySchema } from "../../../workers/edge/handlers/routing/route/index.ts";
import { isDomainName } from "../formats/index.ts";

export const DNS_MESSAGE = "application/dns-message";
export const DNS_JSON = "application/dns-json";

const { lat, lon, from, namespace } = routeQuerySchema.shape;
const clientSchema = z.object({ lat, lon, from, namespace }).superRefine(refuseContradictions);

const name = z
  .string()
  .refine(isDomainName, "a DNS name of at most 253 ASCII characters, with 1 to 63 in each label")
  .meta({ example: "checkout.service.mpreg" });

const records = z.array(z.object({ name: z.string(), type: z.int(), TTL: z.int(), data: z.string() })).optional();

export const dnsJsonSchema = z
  .object({
    Status: z.int().meta({ description: "The DNS response code: 0 NOERROR, 2 SERVFAIL, 3 NXDOMAIN, 5 REFUSED" }),
    TC: z.boolean(),
    RD: z.boolean(),
    RA: z.boolean(),
    AD: z.boolean(),
    CD: z.boolean(),
    Question: z.array(z.object({ name: z.string(), type: z.int() })),
    Answer: records,
    Authority: records,
    Additional: records,
  })
  .openapi("DnsAnswer");

const endpoint = z.object({
  cluster_id: z.string(),
  region: z.string(),
  version: z.string().nullable(),
  url: z.string(),
  host: z.string(),
  port: z.int(),
  priority: z.int().meta({ description: "1 for the clusters that routing uses now. Higher numbers are fallbacks" }),
  weight: z.int().meta({ description: "Share of the traffic within the priority, out of 10,000" }),
  reserve: z
    .literal(true)
    .optional()
    .meta({ description: "Set for an idle backup or last resort. Only SRV records name it" }),
  epoch: z.int().optional().meta({ description: "Set for the active cluster of a single_active service" }),
});

const message = { [DNS_MESSAGE]: { schema: { type: "string", format: "binary" } } } as const;

/** The DNS routes expose the same data as `/api/route`, so they need a token exactly when it does. */
const routing = { tags: ["Routing"], middleware: opens("/api/route") };

export const getEndpoints = createRoute({
  ...routing,
  method: "get",
  path: "/api/dns",
  operationId: "getDnsEndpoints",
  summary: "The healthy endpoints behind a DNS name, best first",
  request: {
    query: clientSchema.safeExtend({
      name,
      home: idSchema
        .optional()
        .meta({ description: "The client's region, in which a name under .consul stays while it can" }),
      family: z
        .literal("ipv4")
        .optional()
        .meta({ description: "Leaves out IPv6 addresses before clusters are chosen" }),
    }),
  },
  responses: {
    200: json(
      z
        .object({
          endpoints: z.array(endpoint),
          home: z.string().optional().meta({ description: "The client's region, for a name under .consul" }),
        })
        .openapi("DnsEndpoints"),
      "Empty if no healthy cluster matches",
    ),
    ...problems,
  },
});

export const getDnsQuery = createRoute({
  ...routing,
  method: "get",
  path: "/dns-query",
  operationId: "getDnsQuery",
  summary: "DNS over HTTPS: a message in `dns` (RFC 8484), or `name` and `type` for JSON",
  request: {
    query: clientSchema.safeExtend({
      dns: z.string().optional().meta({ description: "A DNS query in base64url" }),
      name: name.optional(),
      type: z.string().max(16).default("A").meta({ example: "SRV" }),
    }),
  },
  responses: {
    200: { description: "The DNS response", content: { ...message, [DNS_JSON]: { schema: dnsJsonSchema } } },
    ...problems,
  },
});

export const postDnsQuery = createRoute({
  ...routing,
  method: "post",
  path: "/dns-query",
  operationId: "postDnsQuery",
  summary: "DNS over HTTPS: a binary message in the body (RFC 8484), which the example shows in hexadecimal",
  request: { query: clientSchema, body: { required: true, content: message } },
  responses: { 200: { description: "The DNS response", content: message }, ...problems },
});
