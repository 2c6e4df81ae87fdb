/**
 * Consul's API has no OpenAPI document, so its surface is observed: a client calls every route of an edge, and the fields of each
 * successful answer become lines. A route that fails adds no line.
 */
import { signed, startEdge } from "../api/edge-in-process.ts";

export type Send = (method: string, path: string, body: string | undefined) => Promise<Response>;

const SERVICE = {
  ID: "web-1",
  Name: "web",
  Address: "192.0.2.1",
  Port: 80,
  Tags: ["blue"],
  Meta: { version: "1.0.0" },
  Check: { CheckID: "alive", TTL: "60s", Status: "passing" },
};

/** The registration that an agent sends for each of its services. Agents are updated separately from edges. */
const PUBLICATION = {
  registration: { cluster_id: "db-1", endpoints: [{ url: "tcp://192.0.2.2:5432" }], services: [{ name: "db" }] },
  heartbeat: { services: { db: { healthy: true } } },
};

/** The calls with their bodies. Each finds what the earlier ones have created. */
export const CALLS: readonly (readonly [string, unknown?])[] = [
  ["GET /v1/agent/self"],
  ["GET /v1/agent/members"],
  ["GET /v1/status/leader"],
  ["GET /v1/status/peers"],
  ["GET /v1/catalog/datacenters"],

  ["PUT /v1/agent/service/register", SERVICE],
  ["GET /v1/agent/services"],
  ["GET /v1/agent/service/web-1"],
  ["GET /v1/agent/checks"],
  ["GET /v1/catalog/services"],
  ["GET /v1/catalog/service/web"],
  ["GET /v1/catalog/nodes"],
  ["GET /v1/catalog/node/{node}"],
  ["GET /v1/catalog/node-services/{node}"],
  ["GET /v1/agent/health/service/name/web"],
  ["GET /v1/agent/health/service/id/web-1"],
  ["PUT /v1/agent/maintenance?enable=false"],
  ["GET /v1/health/service/web"],
  ["GET /v1/health/service/web?passing&tag=blue"],
  ["GET /v1/health/checks/web"],
  ["GET /v1/health/node/{node}"],
  ["GET /v1/health/state/any"],
  ["PUT /v1/agent/check/pass/alive"],
  ["PUT /v1/agent/check/warn/alive"],
  ["PUT /v1/agent/check/fail/alive"],
  ["PUT /v1/agent/check/update/alive", { Status: "passing" }],
  ["PUT /v1/agent/check/deregister/alive"],
  ["PUT /v1/agent/check/register", { ID: "ready", Name: "ready", ServiceID: "web-1", TTL: "60s" }],
  ["PUT /v1/agent/service/maintenance/web-1?enable=true"],
  ["PUT /v1/agent/service/deregister/web-1"],
  ["PUT /v1/mpreg/publish", PUBLICATION],
  ["GET /v1/mpreg/holds/web"],
  ["PUT /v1/mpreg/withdraw/db-1"],

  ["PUT /v1/session/create", { Name: "leader", TTL: "60s" }],
  ["PUT /v1/session/renew/{session}"],
  ["GET /v1/session/info/{session}"],
  ["GET /v1/session/list"],
  ["GET /v1/session/node/{node}"],
  ["PUT /v1/kv/app/colour?cas=0&flags=7", "blue"],
  ["PUT /v1/kv/app/colour?acquire={session}", "green"],
  ["GET /v1/kv/app/colour"],
  ["GET /v1/kv/app/colour?raw"],
  ["GET /v1/kv/app?recurse"],
  ["GET /v1/kv/app?keys"],
  ["PUT /v1/kv/app/colour?release={session}", "green"],
  ["PUT /v1/txn", [{ KV: { Verb: "get", Key: "app/colour" } }]],
  ["DELETE /v1/kv/app/colour"],
  ["DELETE /v1/kv/app?recurse"],
  ["PUT /v1/session/destroy/{session}"],
];

export async function edgeInProcess(): Promise<Send> {
  const edge = await startEdge();
  const headers = { "x-consul-token": await signed({ sub: "team", roles: ["operator"] }) };
  return (method, path, body) => edge.send(path, { method, headers, ...(body !== undefined && { body }) });
}

export async function consulSurface(send: Send): Promise<string[]> {
  const lines: string[] = [];
  let node = "";
  let session = "";
  for (const [call, body] of CALLS) {
    const [method = "", path = ""] = call.replace("{node}", node).replace("{session}", session).split(" ");
    const response = await send(method, path, JSON.stringify(body));
    if (response.status !== 200) continue;
    lines.push(call);
    for (const [name] of response.headers) if (name.startsWith("x-consul-")) lines.push(`${call} header ${name}`);
    const text = await response.text();
    if (text === "" || !response.headers.get("content-type")?.includes("json")) continue;
    const answer = JSON.parse(text);
    lines.push(...fields(`${call} answers`, answer));
    if (path === "/v1/agent/self") node = answer.Config.NodeName;
    if (path === "/v1/session/create") session = answer.ID;
  }
  return lines;
}

function fields(at: string, value: unknown): string[] {
  if (value === null) return [at];
  if (Array.isArray(value)) return [`${at}: array`, ...value.flatMap((item) => fields(`${at} []`, item))];
  if (typeof value !== "object") return [`${at}: ${typeof value}`];
  return [`${at}: object`, ...Object.entries(value).flatMap(([key, field]) => fields(`${at} .${key}`, field))];
}
