/** The part of Cloudflare's API that wrangler and MPREG use. Its answers have every field that the API's schema requires. */
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { type Context, Hono } from "hono";
import { factsApi, PlatformFacts } from "./facts.ts";

export const TOKEN = "token-of-the-stand-in";
export const ACCOUNT = { id: "ac".repeat(16), name: "Shop Ltd" };

export interface Binding {
  readonly type: string;
  readonly name: string;
  readonly text?: string;
  readonly class_name?: string;
  readonly namespace_id?: string;
  readonly service?: string;
  readonly entrypoint?: string;
  readonly props?: Record<string, unknown>;
  readonly simple?: { readonly limit: number; readonly period: 10 | 60 };
}

export interface Script {
  readonly version: string;
  readonly modules: readonly { readonly name: string; readonly type: string; readonly text: string }[];
  readonly bindings: readonly Binding[];
  readonly compatibility_date: string;
  readonly compatibility_flags: string[];
  readonly migration_tag: string | undefined;
  readonly limits?: { readonly cpu_ms?: number } | undefined;
  isOnWorkersDev: boolean;
}

interface Metadata extends Pick<Script, "bindings" | "compatibility_date" | "compatibility_flags" | "limits"> {
  readonly main_module: string;
  readonly migrations?: { readonly new_tag?: string };
}

interface DnsRecord {
  readonly id: string;
  readonly name: string;
  readonly type: string;
  readonly content: string;
  readonly ttl?: number;
  readonly proxied?: boolean;
}

interface Call {
  readonly method: string;
  readonly url: string;
  /** The text of a JSON body. */
  readonly body: string | null;
  readonly status: number;
  readonly answer: string;
}

type Permission = "scripts" | "storage" | "routes" | "dns" | "billing" | "bots" | "settings" | "certificates";

/** Only `ACCOUNT` has contents. Tests change the fields directly. */
export class Cloudflare {
  accounts = [ACCOUNT];
  subdomain: string | null = null;
  isSubdomainNew = false;
  plans = ["workers_paid"];
  zones = [{ id: "shop-zone", name: "shop.test", status: "active" }];
  hasBotFightMode = false;
  certificates = [{ id: "free", type: "universal", status: "active", hosts: ["shop.test", "*.shop.test"] }];
  /** When the name servers begin to answer for each new name. */
  readonly publishedAt = new Map<string, number>();
  settings: Record<string, string> = { ssl: "strict", always_use_https: "on" };
  /** Makes the network treat every `resolveOverride` as invalid. */
  ignoresOverrides = false;
  /** Whether a request reaches a machine that does not know its host yet. The network then answers with `unknownPage`. */
  isUnknownAt: (host: string, isFromWorker: boolean) => boolean = () => false;
  unknownPage = { status: 404, text: "<title>Page not found</title>" };
  records: DnsRecord[] = [];
  domains: { id: string; hostname: string; service: string }[] = [];
  routes: { id: string; pattern: string; script: string }[] = [];
  namespaces: { id: string; title: string; jurisdiction?: string }[] = [];
  readonly scripts = new Map<string, Script>();
  /** The scripts to which a Pages project has a service binding. */
  boundByPages: string[] = [];
  /** Permissions that the token lacks, or has only for reading. */
  limited: Partial<Record<Permission, "none" | "read">> = {};
  /** Each fails the next call that matches, as in `PUT /accounts/…`. */
  faults: { readonly call: RegExp; readonly status: 400 | 429 | 500 }[] = [];
  readonly facts = new PlatformFacts();
  readonly unknownCalls: string[] = [];
  readonly calls: Call[] = [];
  onScript: (name: string) => Promise<void> = async () => undefined;
}

const PERMISSIONS: readonly (readonly [RegExp, Permission])[] = [
  [/\/workers\/routes/, "routes"],
  [/\/workers\//, "scripts"],
  [/\/storage\/kv\//, "storage"],
  [/\/dns_records/, "dns"],
  [/\/subscriptions/, "billing"],
  [/\/bot_management/, "bots"],
  [/\/settings\//, "settings"],
  [/\/ssl\//, "certificates"],
];
/** Far below the real size, so that a client which ignores pages fails. */
const PAGE_SIZE = 2;
const PUBLISHED_AFTER_MS = 2_000;
const CREATED = { created_on: "2026-01-01T00:00:00Z" };
const DATES = { ...CREATED, modified_on: CREATED.created_on };
const ZONE = {
  ...DATES,
  account: ACCOUNT,
  activated_on: CREATED.created_on,
  development_mode: 0,
  meta: {},
  name_servers: [],
  original_dnshost: null,
  original_name_servers: null,
  original_registrar: null,
  owner: {},
  plan: {},
};

const newId = (): string => randomBytes(16).toHex();
const ok = (result: unknown, more: object = {}): Response =>
  Response.json({ success: true, errors: [], messages: [], result, ...more });
const refused = (status: number, code: number, message: string): Response =>
  Response.json(
    { success: false, errors: [{ code, message }], messages: [], result: null },
    { status, headers: status === 429 ? { "retry-after": "1" } : {} },
  );

/** The schema requires no totals, so some lists are given without them. */
function paged({ req }: Context, all: readonly unknown[], hasTotals = true): Response {
  const page = Number(req.query("page") ?? 1);
  const result = all.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE);
  const totals = { total_count: all.length, total_pages: Math.ceil(all.length / PAGE_SIZE) };
  return ok(result, { result_info: { page, per_page: PAGE_SIZE, count: result.length, ...(hasTotals && totals) } });
}

export function apiOf(state: Cloudflare): Hono {
  const api = new Hono().basePath("/client/v4");
  api.use(async ({ req }, next) => {
    const { method, path } = req;
    // Files are uploaded with the token of their session.
    if (req.header("authorization") !== `Bearer ${TOKEN}` && !path.endsWith("/assets/upload"))
      return refused(403, 9109, "Invalid access token");
    const fault = state.faults.find(({ call }) => call.test(`${method} ${path.replace("/client/v4", "")}`));
    state.faults = state.faults.filter((each) => each !== fault);
    if (fault) return refused(fault.status, fault.status === 429 ? 971 : 10013, "The stand-in fails on purpose");
    const [, permission] = PERMISSIONS.find(([paths]) => paths.test(path)) ?? [];
    const limit = permission && state.limited[permission];
    const isForeign = path.includes("/accounts/") && !path.includes(ACCOUNT.id);
    if (isForeign || limit === "none" || (limit === "read" && method !== "GET"))
      return refused(403, 10000, "Authentication error");
    return next();
  });
  api.notFound(({ req }) => {
    state.unknownCalls.push(`${req.method} ${req.path}`);
    return refused(404, 7003, "No route for that URI");
  });
  api.get("/accounts", (c) =>
    paged(
      c,
      state.accounts.map((account) => ({ ...account, type: "standard" })),
    ),
  );
  api.get("/accounts/:account", () => ok({ ...ACCOUNT, type: "standard" }));
  api.get("/memberships", (c) =>
    paged(
      c,
      state.accounts.map((account) => ({ id: account.id, account })),
    ),
  );
  api.get("/zones", (c) => {
    const { name, "account.id": account = ACCOUNT.id } = c.req.query();
    const zones = account === ACCOUNT.id ? state.zones.filter((zone) => zone.name === name) : [];
    return paged(
      c,
      zones.map((zone) => ({ ...ZONE, ...zone })),
    );
  });
  api.route("/", factsApi(state));
  api.route("/zones/:zone", zoneApi(state));
  api.route("/accounts/:account", accountApi(state));
  api.route("/accounts/:account/workers", scriptApi(state));
  return api;
}

function zoneApi(state: Cloudflare): Hono {
  const api = new Hono();
  const listed = (record: DnsRecord): object => ({
    ...DATES,
    tags: [],
    settings: {},
    meta: {},
    proxiable: isAddress(record),
    proxied: false,
    ttl: 1,
    ...record,
  });
  api.get("/bot_management", () => ok({ fight_mode: state.hasBotFightMode }));
  api.get("/ssl/certificate_packs", (c) => paged(c, state.certificates));
  api.get("/dns_records", (c) => {
    const wanted = c.req.query("name.exact");
    return paged(c, state.records.filter(({ name }) => wanted === undefined || name === wanted).map(listed), false);
  });
  api.get("/settings/:id", ({ req }) => ok({ id: req.param("id"), value: state.settings[req.param("id")] }));
  api.patch("/dns_records/:id", async ({ req }) => {
    const record = state.records.find(({ id }) => id === req.param("id"));
    return record ? ok(listed(Object.assign(record, await req.json()))) : refused(404, 81044, "Record does not exist.");
  });
  api.delete("/dns_records/:id", ({ req }) => {
    const id = req.param("id");
    if (!state.records.some((record) => record.id === id)) return refused(404, 81044, "Record does not exist.");
    state.records = state.records.filter((record) => record.id !== id);
    // This answer has no envelope.
    return Response.json({ result: { id } });
  });
  api.post("/dns_records", async ({ req }) => {
    const record = { ...(await req.json<DnsRecord>()), id: newId() };
    if (!record.name) return refused(400, 9000, "DNS name is invalid.");
    if (state.domains.some(({ hostname }) => hostname === record.name))
      return refused(400, 81062, "A DNS record managed by Workers already exists on that host.");
    state.records.push(record);
    return ok(listed(record));
  });
  api.post("/dns_records/batch", async ({ req }) => {
    const { deletes = [], patches = [], posts = [] } = await req.json<Record<string, DnsRecord[] | undefined>>();
    const among = (list: DnsRecord[], { id }: DnsRecord): DnsRecord | undefined => list.find((each) => each.id === id);
    const changed = [...deletes, ...patches].map((each) => among(state.records, each));
    if (changed.includes(undefined)) return refused(404, 81044, "Record does not exist.");
    if (state.domains.some(({ hostname }) => [...changed, ...posts].some((each) => each?.name === hostname)))
      return refused(400, 81062, "A DNS record managed by Workers already exists on that host.");
    const added = posts.map((each) => ({ ...each, id: newId() }));
    const kept = state.records.filter((each) => !among(deletes, each));
    const all = [...kept.map((each) => ({ ...each, ...among(patches, each) })), ...added];
    if (new Set(all.map(({ name, type, content }) => `${name} ${type} ${content}`)).size < all.length)
      return refused(400, 81058, "An identical record already exists.");
    state.records = all;
    return ok({ patches: patches.map(listed), posts: added.map(listed) });
  });
  api.get("/workers/routes", () => ok(state.routes));
  api.post("/workers/routes", async ({ req }) => {
    const route = { ...(await req.json<{ pattern: string; script: string }>()), id: newId() };
    if (!route.pattern) return refused(400, 10026, "Could not parse request body");
    if (state.routes.some(({ pattern }) => pattern === route.pattern))
      return refused(409, 10020, "A route with the same pattern already exists");
    state.routes.push(route);
    return ok(route);
  });
  api.delete("/workers/routes/:id", ({ req }) => {
    state.routes = state.routes.filter(({ id }) => id !== req.param("id"));
    return ok({ id: req.param("id") });
  });
  return api;
}

function accountApi(state: Cloudflare): Hono {
  const api = new Hono();
  api.get("/subscriptions", () => ok(state.plans.map((id) => ({ rate_plan: { id } }))));
  api.get("/storage/kv/namespaces", (c) => paged(c, state.namespaces));
  api.post("/storage/kv/namespaces", async ({ req }) => {
    const { title, jurisdiction } = await req.json<{ title: string; jurisdiction?: string }>();
    const namespace = { title, id: newId(), ...(jurisdiction && { jurisdiction }) };
    if (!title) return refused(400, 10019, "The title is missing");
    if (![undefined, "eu", "fedramp", "us"].includes(jurisdiction)) return refused(400, 10012, "Unknown jurisdiction");
    if (state.namespaces.some(({ title }) => title === namespace.title))
      return refused(400, 10014, "A namespace with this account ID and title already exists");
    state.namespaces.push(namespace);
    return ok(namespace);
  });
  api.delete("/storage/kv/namespaces/:id", ({ req }) => {
    state.namespaces = state.namespaces.filter(({ id }) => id !== req.param("id"));
    return ok(null);
  });
  api.get("/workers/subdomain", () =>
    state.subdomain ? ok({ subdomain: state.subdomain }) : refused(404, 10007, "This account has no subdomain"),
  );
  api.put("/workers/subdomain", async ({ req }) => {
    if (state.subdomain) return refused(409, 10036, "The account already has a subdomain");
    state.subdomain = (await req.json<{ subdomain: string }>()).subdomain;
    state.isSubdomainNew = true;
    return ok({ subdomain: state.subdomain });
  });
  const { id: zone_id = "", name: zone_name = "" } = state.zones[0] ?? {};
  const listed = (domain: object): object => ({
    ...domain,
    cert_id: newId(),
    environment: "production",
    zone_id,
    zone_name,
  });
  api.get("/workers/domains", () => ok(state.domains.map(listed)));
  api.put("/workers/domains", async ({ req }) => {
    const { hostname, service } = await req.json<{ hostname: string; service: string }>();
    if (!state.scripts.has(service)) return refused(404, 10007, "This Worker does not exist on your account.");
    return attach(state, [hostname], service, false) ?? ok(listed(state.domains.at(-1) ?? {}));
  });
  api.delete("/workers/domains/:id", ({ req }) => {
    const { hostname } = state.domains.find(({ id }) => id === req.param("id")) ?? {};
    state.domains = state.domains.filter((domain) => domain.hostname !== hostname);
    state.records = state.records.filter((record) => record.name !== hostname || !isAddress(record));
    return Response.json({ success: true, errors: [], messages: [] });
  });
  return api;
}

const isAddress = ({ type }: { readonly type: string }): boolean => ["A", "AAAA", "CNAME"].includes(type);

/** Returns the refusal, if any. The override covers the record of another Worker's domain, but never one of the user's. */
function attach(state: Cloudflare, hosts: readonly string[], service: string, overrides: boolean): Response | null {
  const isReplaced = (record: DnsRecord): boolean => hosts.includes(record.name) && isAddress(record);
  const mayReplace = ({ name }: DnsRecord): boolean =>
    state.domains.some((domain) => domain.hostname === name && (overrides || domain.service === service));
  const obstacle = state.records.find((record) => isReplaced(record) && !mayReplace(record));
  if (obstacle) return refused(409, 100117, `Hostname '${obstacle.name}' already has externally managed DNS records`);
  for (const host of hosts.filter((each) => !state.records.some(({ name }) => name === each)))
    state.publishedAt.set(host, Date.now() + PUBLISHED_AFTER_MS);
  const managed = hosts.map((name) => ({ id: newId(), name, type: "AAAA", content: "100::", proxied: true }));
  state.records = [...state.records.filter((record) => !isReplaced(record)), ...managed];
  state.domains = [
    ...state.domains.filter(({ hostname }) => !hosts.includes(hostname)),
    ...hosts.map((hostname) => ({ id: newId(), hostname, service })),
  ];
  return null;
}

function scriptApi(state: Cloudflare): Hono {
  const api = new Hono();
  const on = (method: string, path: string, answer: (script: Script, c: Context, name: string) => unknown): void =>
    void api.on(method, path, async (c) => {
      const name = c.req.param("name") ?? "";
      const script = state.scripts.get(name);
      if (!script) return refused(404, 10007, "This Worker does not exist on your account.");
      const result = await answer(script, c, name);
      return result instanceof Response ? result : ok(result ?? null);
    });
  const listed = ([id, { migration_tag }]: [string, Script]): object => ({
    id,
    tag: id,
    migration_tag,
    last_deployed_from: "wrangler",
  });
  const visible = ({ bindings }: Script): object[] =>
    bindings.map((binding) => (binding.type === "secret_text" ? { ...binding, text: undefined } : binding));
  /** The uploaded versions of all scripts, by id. */
  const versions = new Map<string, Script>();
  /** The versions that each script ran before its current one, newest first. */
  const earlier = new Map<string, Script[]>();
  const release = async (name: string, script: Script): Promise<void> => {
    const before = state.scripts.get(name);
    earlier.set(name, before ? [before, ...(earlier.get(name) ?? [])] : []);
    versions.set(script.version, script);
    // The address is a setting of the script, and not of a version.
    state.scripts.set(name, { ...script, isOnWorkersDev: before?.isOnWorkersDev ?? false });
    await state.onScript(name);
  };
  const refusalOf = ({ bindings, limits }: Script): Response | null => {
    const missing = bindings.find(({ service }) => service && !state.scripts.has(service));
    if (missing) return refused(400, 10143, `Could not resolve the service binding ${missing.name}`);
    const isGone = ({ type, namespace_id }: Binding): boolean =>
      type === "kv_namespace" && !state.namespaces.some(({ id }) => id === namespace_id);
    if (bindings.some(isGone)) return refused(400, 10041, "A bound KV namespace does not exist");
    const isFree = state.plans.length === 0;
    return isFree && limits?.cpu_ms !== undefined ? refused(400, 100328, "The Free plan has no CPU limits") : null;
  };
  const deployment = ({ version }: Script): object => ({
    ...CREATED,
    id: version,
    source: "wrangler",
    strategy: "percentage",
    versions: [{ version_id: version, percentage: 100 }],
  });

  api.get("/scripts", () =>
    ok(
      [...state.scripts].map((each) => ({
        ...listed(each),
        routes: state.routes.filter(({ script }) => script === each[0]),
      })),
    ),
  );
  api.post("/scripts/:name/assets-upload-session", async ({ req }) =>
    (await req.json<{ manifest?: object }>()).manifest
      ? ok({ jwt: "e30.e30.e30", buckets: [] })
      : refused(400, 10304, "Invalid manifest"),
  );
  api.put("/scripts/:name", async ({ req }) => {
    if (state.subdomain === null) return refused(400, 10063, "You need a workers.dev subdomain in order to proceed.");
    const name = req.param("name");
    const script = await uploaded(await req.formData(), state.scripts.get(name));
    const refusal = refusalOf(script);
    if (refusal) return refusal;
    await release(name, script);
    return ok({ ...listed([name, script]), etag: script.version, deployment_id: script.version, startup_time_ms: 1 });
  });
  // wrangler updates a script without a migration in two steps.
  on("POST", "/scripts/:name/versions", async (before, { req }) => {
    const script = await uploaded(await req.formData(), before);
    const refusal = refusalOf(script);
    if (refusal) return refusal;
    versions.set(script.version, script);
    return { id: script.version, resources: { script: { etag: script.version } }, startup_time_ms: 1 };
  });
  on("POST", "/scripts/:name/deployments", async (live, { req }, name) => {
    const script = versions.get((await req.json<{ versions: [{ version_id: string }] }>()).versions[0].version_id);
    if (!script) return refused(404, 10209, "The version does not exist");
    const isRollback = earlier.get(name)?.some(({ version }) => version === script.version);
    const changed = isRollback && req.query("force") !== "true" ? changedSecrets(live, script) : [];
    if (changed.length > 0) return refused(400, 10220, `The following secrets have changed: ${changed.join(", ")}`);
    await release(name, script);
    return deployment(script);
  });
  for (const path of ["/scripts/:name", "/services/:name", "/workers/:name"])
    on("DELETE", path, async (_script, _c, name) => {
      state.scripts.delete(name);
      await state.onScript(name);
    });
  on("GET", "/scripts/:name/references", (_script, _c, target) => {
    const incoming = [...state.scripts].flatMap(([service, { bindings }]) =>
      bindings
        .filter((binding) => binding.type === "service" && binding.service === target)
        .map(({ name }) => ({ name, service, environment: "production" })),
    );
    return { services: { incoming, pages_function: state.boundByPages.includes(target) } };
  });
  on("GET", "/tails/by-consumer/:name", () => []);
  on("GET", "/services/:name", (script, _c, name) => ({
    default_environment: { environment: "production", script: listed([name, script]) },
  }));
  on("GET", "/workers/:name", ({ isOnWorkersDev }, _c, name) => ({
    ...CREATED,
    updated_on: CREATED.created_on,
    id: name,
    name,
    logpush: false,
    observability: {},
    references: { dispatch_namespace_outbounds: [], domains: [], durable_objects: [], queues: [], workers: [] },
    subdomain: { enabled: isOnWorkersDev },
    tags: [],
    tail_consumers: [],
  }));
  on("GET", "/scripts/:name/settings", (script) => ({ bindings: visible(script) }));
  on("PATCH", "/scripts/:name/script-settings", (_script, { req }) => req.json());
  on("GET", "/scripts/:name/secrets", ({ bindings }) =>
    bindings.filter(({ type }) => type === "secret_text").map(({ name, type }) => ({ name, type })),
  );
  on("GET", "/scripts/:name/deployments", (script, _c, name) => ({
    deployments: [script, ...(earlier.get(name) ?? [])].map(deployment),
  }));
  on("GET", "/scripts/:name/versions/:id", (live, { req }) => {
    const script = req.param("id") === live.version ? live : versions.get(req.param("id") ?? "");
    if (!script) return refused(404, 10209, "The version does not exist");
    return { id: script.version, metadata: { ...DATES, source: "wrangler" }, resources: { bindings: visible(script) } };
  });
  on("POST", "/scripts/:name/subdomain", async (script, { req }, name) => {
    if (state.isSubdomainNew)
      state.publishedAt.set(`${name}.${state.subdomain}.workers.dev`, Date.now() + PUBLISHED_AFTER_MS);
    state.isSubdomainNew = false;
    script.isOnWorkersDev = (await req.json<{ enabled: boolean }>()).enabled;
    return { enabled: script.isOnWorkersDev, previews_enabled: false };
  });
  on("PUT", "/scripts/:name/schedules", async (_script, { req }) => ({ schedules: await req.json() }));
  on("PUT", "/scripts/:name/routes", async (_script, { req }, script) => {
    const wanted = (await req.json<{ pattern: string }[]>()).map(({ pattern }) => ({ id: newId(), pattern, script }));
    state.routes = [...state.routes.filter((route) => route.script !== script), ...wanted];
    return wanted;
  });
  on("POST", "/scripts/:name/domains/changeset", () => ({ added: [], removed: [], updated: [], conflicting: [] }));
  on("PUT", "/scripts/:name/domains/records", async (_script, { req }, service) => {
    const body = await req.json<{ origins: { hostname: string }[]; override_existing_dns_record: boolean }>();
    const hosts = body.origins.map(({ hostname }) => hostname);
    const refusal = attach(state, hosts, service, body.override_existing_dns_record);
    if (!refusal)
      state.domains = state.domains.filter((each) => each.service !== service || hosts.includes(each.hostname));
    return refusal;
  });
  return api;
}

function changedSecrets(live: Script, other: Script): string[] {
  const differs = ({ type, name, text }: Binding): boolean =>
    type === "secret_text" && other.bindings.find((each) => each.name === name)?.text !== text;
  return live.bindings.filter(differs).map(({ name }) => name);
}

async function uploaded(form: FormData, before: Script | undefined): Promise<Script> {
  const metadata = JSON.parse(await new Response(form.get("metadata")).text()) as Metadata;
  const files = [...form].filter(([name]) => name !== "metadata") as unknown as [string, Blob][];
  const modules = await Promise.all(
    files.map(async ([name, file]) => ({ name, type: file.type, text: await file.text() })),
  );
  const earlier = before?.bindings ?? [];
  const given = metadata.bindings.flatMap((binding) =>
    binding.type === "inherit" ? earlier.filter(({ name }) => name === binding.name) : [binding],
  );
  // An upload never removes a secret.
  const kept = earlier.filter(({ type, name }) => type === "secret_text" && !given.some((each) => each.name === name));
  return {
    version: randomUUID(),
    modules: modules.toSorted(
      (a, b) => Number(b.name === metadata.main_module) - Number(a.name === metadata.main_module),
    ),
    bindings: [...given, ...kept],
    compatibility_date: metadata.compatibility_date,
    compatibility_flags: metadata.compatibility_flags,
    limits: metadata.limits,
    migration_tag: metadata.migrations?.new_tag ?? before?.migration_tag,
    isOnWorkersDev: before?.isOnWorkersDev ?? false,
  };
}

export interface RunningApi {
  /** The variables that point wrangler and `mpreg` to it. */
  readonly env: Readonly<Record<string, string>>;
  close(): void;
}

export async function serveApi(state: Cloudflare): Promise<RunningApi> {
  const api = apiOf(state);
  const server = createServer(async (request, response) => {
    const { method = "GET", url = "", headers } = request;
    const body = method === "GET" ? null : await buffer(request);
    const answer = await api.request(url, { method, headers: headers as Record<string, string>, body });
    const { status } = answer;
    const text = await answer.text();
    const sent = body?.length && !headers["content-type"]?.startsWith("multipart/") ? String(body) : null;
    state.calls.push({ method, url, body: sent, status, answer: text });
    response.writeHead(status, Object.fromEntries(answer.headers)).end(text);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/client/v4`;
  return { env: { CLOUDFLARE_API_BASE_URL: base, CLOUDFLARE_API_TOKEN: TOKEN }, close: () => void server.close() };
}
