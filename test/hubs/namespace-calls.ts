/** The records of a team, and the requests that concern them. All teams use the same service names. */
import { encode } from "@dnsquery/dns-packet";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { EXAMPLES, type ExampleRequest } from "../../workers/edge/handlers/reference/examples.ts";
import { type ApiOperation, httpRequest, OPERATIONS } from "../docs/api/operations.ts";
import { CALLS as CONSUL_CALLS } from "../released/consul.ts";

/** Each name of a team begins with `name`, except for its services and the ids that hubs have chosen. */
export interface Team {
  readonly name: string;
  /** The server behind its healthy clusters. */
  readonly url: string;
  readonly ids: Record<"lease" | "proposal" | "incident" | "decision" | "refusal" | "session", string>;
}

export interface Call {
  readonly operation: string;
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

export const DUBLIN = { latitude: 53.35, longitude: -6.26 };
/** Only one of the teams offers `rare`. The sites file declares `web` and `db`. */
const SERVICES = ["checkout", "drained", "failed", "refusing", "rare", "web", "db"];

export function call(operation: string, parameters: ExampleRequest["parameters"] = {}, body?: unknown): Call {
  const described = OPERATIONS.find(({ operationId }) => operationId === operation) as ApiOperation;
  const { target: path, headers } = httpRequest(described, { parameters, body });
  return { operation, method: described.method, path, headers, ...bodyOf(body) };
}

export function consulCall(line: string, namespace: string, body?: unknown): Call {
  const [method = "", path = ""] = line.split(" ");
  return { operation: "consul", method, path, headers: { "x-consul-namespace": namespace }, ...bodyOf(body) };
}

const bodyOf = (body: unknown): Pick<Call, "body"> => (body === undefined ? {} : { body: JSON.stringify(body) });

export function registration({ name, url }: Pick<Team, "name" | "url">, service: string): object {
  return {
    cluster_id: `${name}-${service}`,
    namespace: name,
    coordinates: DUBLIN,
    endpoints: [{ url: `${url}/${service}/${name}-path` }],
    services: [{ name: service, version: `1.0.0-${name}-version`, tags: [`${name}-tag`], capacity: 10 }],
    metadata: { owner: `${name}-owner` },
  };
}

export function declaration({ name, url }: Pick<Team, "name" | "url">): object {
  const clusters = (service: string): object[] =>
    [1, 2].map((n) => ({ id: `${name}-${service}-${n}`, endpoints: [{ url }], version: `${n}.0.0` }));
  return {
    namespace: name,
    sites: [{ hosts: [`www.${name}-host.test`], service: "web" }],
    services: [
      { name: "web", clusters: clusters("web") },
      { name: "db", failover: "single_active", promotion: { type: "agent" }, clusters: clusters("db") },
    ],
    notifications: [{ name: `${name}-receiver`, type: "slack", url }],
  };
}

/** The requests that a Worker passes on for its visitors. */
export function visits(namespace: string): Call[] {
  const limits = [{}, { "x-mpreg-version": "9" }, { "x-mpreg-tags": "none" }, { "x-mpreg-max-age-ms": 0 }];
  return SERVICES.flatMap((service) => {
    const visit = { service, path: "basket", "x-mpreg-namespace": namespace, "x-mpreg-origin": "https://shop.test" };
    return [...limits.map((limit) => call("getViaProxy", { ...visit, ...limit })), call("postViaProxy", visit, {})];
  });
}

/** The requests that name something of a team, and leave it as it is. */
export function reads({ name: namespace, ids }: Team): Call[] {
  const cluster = `${namespace}-checkout`;
  const key = `${namespace}/${namespace}-key`;
  const prefix = `${namespace}/`;
  const dns = encode({ questions: [{ name: "checkout.service.mpreg", type: "SRV" }] });
  return [
    ...visits(namespace),
    ...SERVICES.flatMap((service) => [
      call("getRoute", { service, namespace, from: "Dublin", explain: 1 }),
      call("getRoute", { service, namespace, version: "9", max_age_ms: 0 }),
      call("getDnsEndpoints", { name: `${service}.service.${namespace}.ns.mpreg` }),
      consulCall(`GET /v1/health/service/${service}?stale`, namespace),
    ]),
    call("getDnsQuery", { name: "checkout.service.mpreg", type: "TXT", namespace }),
    call("getDnsQuery", { dns: Buffer.from(dns).toString("base64url"), namespace }),
    ...[ids.decision, ids.refusal].flatMap((id) => [call("getDecision", { id }), call("replayDecision", { id })]),
    ...withParameter("namespace", namespace),
    ...withParameter("cluster", cluster),
    ...withParameter("cluster_id", `${namespace}-failed`),
    ...withParameter("site", `www.${namespace}-host.test`),
    ...withParameter("prefix", prefix),
    call("getCluster", { id: cluster }),
    call("getTunnelAccess", { id: cluster, namespace }),
    call("getIncident", { id: ids.incident }),
    call("getLease", { id: ids.lease }),
    call("getProposal", { id: ids.proposal }),
    call("getKey", { key }),
    call("getFlag", { key }),
    call("listKeys", { prefix, consistency: "eventual" }),
    call("simulate", {}, { fail: [cluster], drain: [`${namespace}-db-1`], undrain: [`${namespace}-drained`] }),
    call("simulate", {}, { fail: ["eu"], demand: [{ from: "Lyon", service: "checkout", namespace, rps: 900 }] }),
    call("simulate", {}, { promote: { namespace, service: "db", cluster_id: `${namespace}-db-2` } }),
    ...CONSUL_CALLS.filter(([line]) => line.startsWith("GET")).map(([line]) =>
      consulCall(line.replace("{node}", cluster).replace("{session}", ids.session), namespace),
    ),
  ];
}

/** The requests of the namespace `by` that change something of a team, or take one of its names. */
export function writes(team: Team, by: string): Call[] {
  const { name: namespace, ids, url } = team;
  const id = `${namespace}-checkout`;
  const host = `www.${namespace}-host.test`;
  const inHours = (hours: number): string => new Date(Date.now() + hours * 3_600_000).toISOString();
  const apply = (changed: object): Call =>
    call("applySites", {}, { declaration: { ...declaration({ name: by, url }), ...changed }, dry_run: true });
  return [
    call("registerCluster", {}, { ...registration(team, "checkout"), namespace: by }),
    call("sendHeartbeat", { id }, { load: 0.5 }),
    call("scheduleMaintenance", { id }, { starts_at: inHours(1), ends_at: inHours(2) }),
    ...["endMaintenance", "checkCluster", "drainCluster", "undrainCluster"].map((name) => call(name, { id })),
    call("removeCluster", { id: `${namespace}-web-1` }),
    apply({ sites: [{ hosts: [`*.${namespace}-host.test`], service: "web" }] }),
    apply({ services: [{ name: "web", clusters: [{ id, endpoints: [{ url }] }] }] }),
    call("switchSiteMaintenance", {}, { host, on: false }),
    call("pauseDns", {}, { namespace: by, host }),
    call("promoteCluster", { name: "db" }, { namespace: by, cluster_id: id }),
    call("readmitCluster", { name: "db" }, { namespace: by, cluster_id: id }),
    call("startCanary", { service: "checkout" }, { namespace: by, version: "9.0.0" }),
    call("testNotifications", {}, { namespace }),
    call("endIncident", { id: ids.incident }),
    call("putKey", { key: `${by}/leased`, lease: ids.lease }, 1),
    call("renewLease", { id: ids.lease }),
    call("castVote", { id: ids.proposal }, { vote: "yes" }),
    consulCall(`PUT /v1/session/renew/${ids.session}`, by),
    consulCall(`PUT /v1/kv/lock?acquire=${ids.session}`, by, 1),
    consulCall(`PUT /v1/mpreg/withdraw/${namespace}-web-2`, by),
  ];
}

/** The reference has an example of every operation, so a new operation is searched without a line here. */
export function examples(server: string): Call[] {
  const plain = OPERATIONS.filter(({ operationId }) => !operationId.startsWith("connect"));
  return plain.map(({ operationId }) => {
    // A hub must not contact the address of an example, even if it wrongly accepts the request.
    const local = JSON.stringify(EXAMPLES[operationId]?.request).replace(/\w+:\/\/[\w.:-]+/g, server);
    const { parameters, body } = JSON.parse(local) as ExampleRequest;
    return call(operationId, parameters, body);
  });
}

/** The reads that name no team. */
export function listings(): Call[] {
  const lists = OPERATIONS.filter(
    ({ method, path, operationId }) => method === "GET" && !/\{|^\/admin|^\/peer/.test(path) && operationId !== "watch",
  );
  return [
    ...lists.map(({ operationId }) => ({ ...call(operationId), headers: {} })),
    ...SERVICES.map((name) => call("getService", { name })),
    ...withParameter("service", "checkout"),
    call("getCatalogSlice", {}, { protocol_version: NEWEST_VERSION, services: SERVICES }),
    call("simulate", {}, { fail: ["eu", "us"] }),
    call("watch", { kinds: "hubs,clusters", since: "0" }),
    consulCall("GET /v1/health/state/any", "*"),
  ];
}

/** Adds a parameter to the example of each read that accepts it. */
function withParameter(name: string, value: string): Call[] {
  return OPERATIONS.filter(
    ({ method, parameters }) => method === "GET" && parameters?.some((each) => each.name === name),
  ).map(({ operationId }) => call(operationId, { ...EXAMPLES[operationId]?.request.parameters, [name]: value }));
}
