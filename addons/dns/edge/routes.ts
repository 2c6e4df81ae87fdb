/** DNS over HTTPS, and the endpoints from which agents answer DNS. */
import { OpenAPIHono, type z } from "@hono/zod-openapi";
import type { Context } from "hono";
import { decodeBase64Url } from "hono/utils/encode";
import { impliedNamespace } from "../../../hub-core/base/namespaces.ts";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import { clientPosition } from "../../../workers/base/position/index.ts";
import { mirrorUnlessRevoked } from "../../../workers/edge/filters/auth/index.ts";
import type { EdgeEnv } from "../../../workers/edge/filters/edge-env.ts";
import { invalid, refuseInvalid, sendProblem } from "../../../workers/edge/filters/http/index.ts";
import { findDatacenter } from "../../../workers/edge/handlers/integrations/datacenter.ts";
import { outsideNamespaces } from "../../../workers/edge/handlers/routing/route/index.ts";
import { refusePartial } from "../../../workers/edge/hub-client/index.ts";
import {
  type DnsEndpoint,
  failure,
  fixedRecords,
  lacksIpv4,
  MAX_MESSAGE_BYTES,
  parseName,
  type Question,
  RCODE,
  type Resolution,
  readQuery,
  type ServiceName,
  serviceRecords,
  TTL_S,
  writeResponse,
} from "../formats/index.ts";
import { DNS_JSON, DNS_MESSAGE, getDnsQuery, getEndpoints, postDnsQuery } from "./descriptions.ts";
import { questionFor, rankedEndpoints } from "./endpoints.ts";
import { jsonForm, recordType } from "./json-form.ts";

type ClientQuery = Omit<z.output<typeof getEndpoints.request.query>, "name">;

interface Found {
  readonly endpoints: DnsEndpoint[];
  readonly home?: string;
}

export const dnsRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getEndpoints, async (c) => {
    const query = c.req.valid("query");
    const name = parseName(query.name);
    if (name.kind !== "service") return expected(c, "query.name", "a name such as checkout.service.mpreg");
    const reply = await endpointsOf(c, name, query);
    return reply.ok ? c.json(reply.value, 200) : sendProblem(c, reply.problem);
  })
  .openapi(getDnsQuery, async (c) => {
    const { dns, name, type: typed, ...client } = c.req.valid("query");
    if (dns !== undefined) return answerMessage(c, fromBase64Url(dns), "query.dns", client);
    if (name === undefined) return expected(c, "query.name", "a name, or a DNS query in the parameter dns");
    const type = recordType(typed);
    if (type === null) return expected(c, "query.type", "a record type such as A, AAAA, SRV or TXT, or its number");
    const reply = await resolve(c, { name, type }, client);
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.newResponse(JSON.stringify(jsonForm({ name, type }, reply.value)), 200, headersOf(DNS_JSON, reply.value));
  })
  .openapi(postDnsQuery, async (c) => {
    if (c.req.header("content-type")?.split(";")[0]?.trim().toLowerCase() !== DNS_MESSAGE) {
      const detail = `send the query with Content-Type: ${DNS_MESSAGE}`;
      return sendProblem(c, { status: 415, code: "unsupported_media_type", detail });
    }
    return answerMessage(c, new Uint8Array(await c.req.arrayBuffer()), "body", c.req.valid("query"));
  });

async function answerMessage(
  c: Context<EdgeEnv>,
  bytes: Uint8Array | null,
  path: string,
  client: ClientQuery,
): Promise<Response> {
  const query = bytes !== null && bytes.length <= MAX_MESSAGE_BYTES ? readQuery(bytes) : null;
  if (query === null) return expected(c, path, "a DNS query as RFC 8484 describes it");
  const reply = query.error === null ? await resolve(c, query.question, client) : answered(failure(query.error));
  if (!reply.ok) return sendProblem(c, reply.problem);
  const response = new Uint8Array(writeResponse(query, reply.value, MAX_MESSAGE_BYTES));
  return c.newResponse(response, 200, headersOf(DNS_MESSAGE, reply.value));
}

async function resolve(c: Context<EdgeEnv>, question: Question, client: ClientQuery): Promise<Reply<Resolution>> {
  const name = parseName(question.name);
  if (name.kind !== "service") return answered(fixedRecords(question, name));
  let reply = await endpointsOf(c, name, client);
  if (reply.ok && lacksIpv4(question, reply.value.endpoints)) {
    const narrowed = await endpointsOf(c, name, { ...client, family: "ipv4" });
    if (narrowed.ok && narrowed.value.endpoints.length > 0) reply = narrowed;
  }
  // Report a server error as SERVFAIL in an HTTP 200 response (RFC 8484 §4.2.1).
  if (!reply.ok) return reply.problem.status >= 500 ? answered(failure(RCODE.servFail)) : reply;
  return answered(
    serviceRecords(
      question,
      { zone: name.zone, endpoints: reply.value.endpoints, hosts: null, ttl: TTL_S },
      Math.random,
    ),
  );
}

async function endpointsOf(c: Context<EdgeEnv>, name: ServiceName, query: ClientQuery): Promise<Reply<Found>> {
  const { caller, network, findPlace } = c.env;
  const found = clientPosition(query, () => network, findPlace);
  if (!found.ok) return found;
  const mirrored = await mirrorUnlessRevoked(c, "ask a hub");
  if (!mirrored.ok) return mirrored;
  const routing = mirrored.value;
  if (routing === null) return refused(503, "hub_unreachable", "this edge has not received the catalog from a hub yet");
  const namespace = query.namespace ?? impliedNamespace(c.env.binding?.namespaces) ?? null;
  const client = { position: found.position, address: c.env.clientAddress, namespace, within: caller.namespaces };
  const question = questionFor(name, client, routing.mirror);
  const outside = outsideNamespaces(
    question ?? { namespace: name.namespace ?? client.namespace },
    caller.namespaces ?? null,
  );
  if (outside) return outside;
  if (question && c.env.feature?.rules?.isSingleActive(question.namespace, question.service)) {
    const lease = await c.env.feature.leases(c.env.client).wait(question);
    // Without a lease, the answer is empty. After an error, resolvers would go on serving the cluster that they know.
    if (!lease) return answered({ endpoints: [] });
    const active = rankedEndpoints(name, { ...question, active: lease.cluster_id }, routing, Date.now());
    return answered({ endpoints: active.map((endpoint) => ({ ...endpoint, epoch: lease.epoch })) });
  }
  const isPlaced = query.lat !== undefined || query.from !== undefined;
  const home =
    name.zone === "consul"
      ? (query.home ?? findDatacenter(c, isPlaced ? found.position : null, routing.mirror.hubs()))
      : undefined;
  const needs = { home, needsIpv4: query.family === "ipv4" };
  const endpoints =
    question === null ? [] : rankedEndpoints(name, c.env.paths.informed(question), routing, Date.now(), needs);
  // An empty answer would replace the good one that an agent has cached.
  const { missingHubs } = c.env.sync.catalog;
  if (endpoints.length === 0 && (!routing.synced || missingHubs.length > 0)) return refusePartial(missingHubs);
  return answered({ endpoints, ...(home && { home }) });
}

/** `private`, because the answer depends on the client's position. */
function headersOf(contentType: string, { rcode }: Resolution): Record<string, string> {
  return {
    "content-type": contentType,
    "cache-control": rcode === RCODE.servFail ? "no-store" : `private, max-age=${TTL_S}`,
  };
}

function fromBase64Url(text: string): Uint8Array | null {
  try {
    return decodeBase64Url(text);
  } catch {
    return null;
  }
}

function expected(c: Context<EdgeEnv>, path: string, what: string): ReturnType<typeof sendProblem> {
  return sendProblem(c, invalid([{ path, message: `expected ${what}` }]));
}
