/** The routes under /api/sites, and declarations in backups. */
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import type { Declaration } from "../../hub-core/services/declaration/declaration.ts";
import { TrafficOutbox } from "../../hub-core/services/traffic/batches.ts";
import { type Backup, checksumOf } from "../../workers/edge/handlers/admin/backup/schemas.ts";
import { HeldSites } from "../../workers/edge/services/held-sites.ts";
import { serviceStateOf } from "../../workers/edge/services/state.ts";
import { type Edge, type Role, startEdge } from "./edge-in-process.ts";

const at = (latitude: number, longitude: number) => ({ coordinates: { latitude, longitude } });
const a = cluster("a", "us-east", at(40, -74));
const b = cluster("b", "us-east", at(37, -122));
const shop = (clusters = [a, b]) =>
  declaration([service("web", clusters, { request_headers: { "x-key": "hunter2" } })]);

let edge: Edge;
beforeEach(async () => {
  edge = await startEdge(Date.now());
});

async function send(to: Edge, path: string, body?: unknown, role: Role = "admin"): Promise<Record<string, unknown>> {
  const sent = body === undefined ? {} : { method: "POST", body: JSON.stringify(body) };
  return (await to.send(path, { role, ...sent })).json();
}
const apply = (to: Edge, wanted: Declaration, more = {}) =>
  send(to, "/api/sites/apply", { declaration: wanted, ...more }, "operator");
const backup = async () => (await send(edge, "/admin/backup", { groups: ["global"] })) as Backup;
const declared = ({ hub }: Edge) =>
  hub.features.view.declarations.all().flatMap(({ declaration: one }) => (one.sites.length > 0 ? [one] : []));

test("SITE-6: a dry run shows the clients that would move and stores nothing, and an unsafe apply needs force", async () => {
  expect(await send(edge, "/api/sites/apply", { declaration: shop() }, "viewer")).toMatchObject({ status: 403 });
  expect(await apply(edge, shop())).toMatchObject({ version: 1, changed: true, pending: [] });
  expect(await apply(edge, shop([a]), { dry_run: true })).toMatchObject({
    version: 1,
    changes: [{ action: "remove", kind: "cluster", name: "b" }],
    moves: [{ from: "b", service: "web", before: { b: 1 }, after: { a: 1 } }],
  });
  const preferred = await apply(edge, shop([a, { ...b, priority: 1 }]), { dry_run: true });
  expect(preferred.moves).toMatchObject([{ from: "b", after: { a: 1 } }]);
  const unserved = [{ service: "web", hosts: ["web.default.test"], reasons: ["it has no cluster"] }];
  expect(await apply(edge, shop([]))).toMatchObject({ status: 409, code: "site_unserved", unserved });
  expect(await apply(edge, shop([]), { force: true })).toMatchObject({ version: 2, unserved });
  expect(await send(edge, "/api/sites")).toMatchObject({ sites: [{ state: "down" }] });
  expect(await send(edge, "/api/sites/rollback", {})).toMatchObject({ version: 3 });
  expect(await send(edge, "/api/sites")).toMatchObject({ sites: [{ state: "up" }], services: [{ healthy: 2 }] });
});

test("SITE-17: force does not give a standby requests, allow does, and a rename moves nobody", async () => {
  const named = (name: string, failover: "single_active" | "nearest") => ({
    ...declaration([service(name, [a, b], { failover })]),
    sites: [{ hosts: ["shop.test"], service: name, paths: [] }],
  });
  await apply(edge, named("web", "single_active"));
  expect(await apply(edge, named("shop", "single_active"), { dry_run: true })).toMatchObject({
    moves: [],
    revived: [],
  });
  expect(await apply(edge, named("web", "nearest"), { force: true, allow: ["a"] })).toMatchObject({
    status: 409,
    code: "cluster_withheld",
    detail: expect.stringContaining("--allow b"),
  });
  expect(await apply(edge, named("web", "nearest"), { allow: ["b"] })).toMatchObject({
    version: 2,
    revived: [{ cluster_id: "b", hold: "standby", allowed: true }],
  });
});

test("SITE-17: a backup remembers a standby that the sites file no longer has", async () => {
  await apply(edge, declaration([service("web", [a, b], { failover: "single_active" })]));
  expect(await apply(edge, shop([a]))).toMatchObject({ version: 2 });
  const taken = await backup();
  const fresh = await startEdge(Date.now());
  expect(await send(fresh, "/admin/restore", taken)).toHaveProperty("groups");
  expect(await apply(fresh, shop([a, { ...b, id: "renamed" }]))).toMatchObject({ code: "cluster_withheld" });
});

test("SITE-5: Consul's API shows no declaration, and cannot replace a declared cluster", async () => {
  const body = JSON.stringify({ ID: "web-1", Name: "web", Address: "other.example", Port: 80 });
  const put = async (path: string) =>
    (await edge.send(`/v1/agent/service/${path}`, { method: "PUT", role: "admin", body })).text();
  await put("register");
  const [id = ""] = [...edge.hub.registry.catalog.clusters()].map(({ record }) => record.clusterId);
  await apply(edge, shop([{ ...a, id }]));
  expect((await edge.send("/v1/kv/mpreg?recurse", { role: "admin" })).status).toBe(404);
  for (const path of ["register", "deregister/web-1"]) expect(await put(path)).toContain("mpreg apply");
});

test("SITE-11: a restore brings back declarations with their secrets, and the drains of their clusters", async () => {
  await apply(edge, shop([a]));
  await apply(edge, shop());
  await send(edge, "/api/clusters/b/drain", {});
  const taken = await backup();
  expect(taken.clusters?.entries.map(({ registration }) => registration.cluster_id)).toEqual(["b"]);
  const fresh = await startEdge(Date.now());
  for (const written of [1, 0])
    expect(await send(fresh, "/admin/restore", taken)).toMatchObject({
      groups: [{ declarations: { written } }],
      clusters: { entries: 1 },
    });
  expect(declared(fresh)).toEqual([shop()]);
  expect(await send(fresh, "/api/sites/export")).toMatchObject({ version: 2 });
  expect((await send(fresh, "/api/clusters")).clusters).toMatchObject([
    { cluster_id: "a", declared: true, draining: false },
    { cluster_id: "b", declared: true, draining: true },
  ]);
});

test("SITE-11: a declared cluster is drained from its start, before the clusters of the backup are restored", async () => {
  await apply(edge, shop());
  await send(edge, "/api/clusters/b/drain", {});
  const { clusters, ...sites } = await backup();
  const fresh = await startEdge(Date.now());
  await send(fresh, "/admin/restore", { ...sites, declared_clusters: clusters?.entries });
  expect(await send(fresh, "/api/clusters/b")).toMatchObject({ declared: true, state: "draining" });
});

test("SITE-11: a stopped version stays stopped in a new federation, and an earlier backup does not start it", async () => {
  await apply(
    edge,
    shop([
      { ...a, version: "1.0.0" },
      { ...b, version: "2.0.0" },
    ]),
  );
  await send(edge, "/api/canaries/web/start", { version: "2.0.0" });
  const running = await backup();
  await send(edge, "/api/canaries/web/stop", {});
  const stopped = await backup();
  const fresh = await startEdge(Date.now());
  for (const [taken, state] of [
    [running, "running"],
    [stopped, "stopped"],
    [running, "stopped"],
  ] as const) {
    expect(await send(fresh, "/admin/restore?replace=everything", taken)).toHaveProperty("groups");
    expect(await send(fresh, "/api/canaries")).toMatchObject({ canaries: [{ version: "2.0.0", state }] });
  }
  expect(await send(fresh, "/api/route?service=web&lat=37&lon=-122")).toMatchObject({ chosen: { cluster_id: "a" } });
});

test("SITE-11: other sites are overwritten only on request, and an older backup leaves them alone", async () => {
  const owning = (namespace: string, host: string): Declaration => ({
    ...declaration([service("web", [])], namespace),
    sites: [{ hosts: [host], service: "web", paths: [] }],
  });
  const saved = [owning("one", "1.test"), owning("two", "2.test")];
  for (const each of saved) await apply(edge, each);
  const taken = await backup();
  for (const each of [owning("one", "0.test"), owning("two", "1.test"), owning("one", "2.test"), shop()])
    await apply(edge, each);
  const groups = taken.groups.map(({ declarations: _, ...group }) => group);
  const older = { ...taken, groups, checksum: await checksumOf(groups) };
  expect(await send(edge, "/admin/restore?replace=everything", older)).toMatchObject({ clusters: { deleted: 0 } });
  expect(await send(edge, "/admin/restore", taken)).toMatchObject({ code: "not_empty" });
  expect(declared(edge)).toHaveLength(3);
  await send(edge, "/admin/restore?replace=everything", taken);
  expect(declared(edge)).toEqual(saved);
  expect(edge.hub.registry.clustersOwned).toBe(0);
});

test("ACTIVE-7: a restore into a new federation brings back the active cluster with a later epoch, and only once", async () => {
  await apply(edge, declaration([service("web", [a, b], { failover: "single_active" })]));
  const taken = await backup();
  const fresh = await startEdge(Date.now());
  await send(fresh, "/admin/restore", taken);
  const restored = fresh.hub.features.view.active.of("default", "web");
  expect(restored).toMatchObject({ cluster_id: "a", reason: "a backup was restored", change: null });
  expect(restored?.epoch).toBeGreaterThan(1e9);
  expect(await send(fresh, "/admin/restore", taken)).toMatchObject({ groups: [{ written: 0 }] });
  expect(await send(fresh, "/api/active")).toMatchObject({ services: [restored] });
});

test("ACTIVE-15: a backup carries the former primaries and the readmissions into a new federation", async () => {
  const options = { failover: "single_active", promotion: { type: "agent" } } as const;
  await apply(edge, declaration([service("web", [a, b, cluster("c", "us-east", at(41, -87))], options)]));
  for (const cluster_id of ["b", "c"]) {
    await send(edge, "/api/services/web/promote", { cluster_id, skip_promotion: true }, "operator");
    edge.catalog(15_000);
  }
  const readmitted = await send(edge, "/api/services/web/readmit", { cluster_id: "b" }, "operator");
  const expected = { cluster_id: "c", standby: "b", former_primaries: ["a"] };
  expect(readmitted).toMatchObject(expected);
  const fresh = await startEdge(Date.now());
  await send(fresh, "/admin/restore", await backup());
  expect(await send(fresh, "/api/active")).toMatchObject({ services: [expected] });
});

test("ACTIVE-14: a prediction refuses a former primary, and an explanation names it", async () => {
  const options = { failover: "single_active", promotion: { type: "agent" } } as const;
  await apply(edge, declaration([service("web", [a, b, cluster("c", "us-east", at(41, -87))], options)]));
  const predicted = (cluster_id: string) => send(edge, "/api/simulate", { promote: { service: "web", cluster_id } });
  await send(edge, "/api/services/web/promote", { cluster_id: "b", skip_promotion: true }, "operator");
  // Until the leases have ended, a promotion of the old cluster cancels the change.
  expect(await predicted("a")).not.toHaveProperty("code");
  edge.catalog(15_000);
  expect(await predicted("a")).toMatchObject({ status: 409, code: "former_primary" });
  expect(await predicted("c")).not.toHaveProperty("code");
  const { explain } = await send(edge, "/api/route?service=web&lat=0&lon=0&explain=1");
  const { candidates } = explain as { candidates: { cluster_id: string; filtered_by?: string }[] };
  const rules = Object.fromEntries(candidates.map(({ cluster_id, filtered_by }) => [cluster_id, filtered_by]));
  expect(rules).toEqual({ a: "former_primary", c: "standby" });
  expect(await send(edge, "/api/route?service=web&lat=0&lon=0&explain=1&exclude=b")).toMatchObject({
    code: "no_eligible_cluster",
    explain: {
      candidates: expect.arrayContaining([{ cluster_id: "a", eligible: false, filtered_by: "former_primary" }]),
    },
  });
});

test("SITE-11: a restore that would serve a standby writes nothing, and a new federation remembers removed standbys", async () => {
  await apply(edge, shop());
  const early = await backup();
  for (const clusters of [[a, b], [a]])
    await apply(edge, declaration([service("web", clusters, { failover: "single_active" })]));
  await edge.send("/api/state/later", { method: "PUT", role: "admin", body: "1" });
  expect(await send(edge, "/admin/restore?replace=everything", early)).toMatchObject({ code: "cluster_withheld" });
  expect(await send(edge, "/api/state/later")).toMatchObject({ value: 1 });
  const fresh = await startEdge(Date.now());
  await send(fresh, "/admin/restore", await backup());
  expect(await apply(fresh, shop())).toMatchObject({ code: "cluster_withheld" });
});

const replaceBy = (taken: Backup) => send(edge, "/admin/restore?replace=everything", taken);
const register = (cluster_id: string, version: string, more = {}) =>
  send(edge, "/api/clusters", {
    cluster_id,
    endpoints: [{ url: `https://${cluster_id}.example` }],
    services: [{ name: "web", version }],
    ...more,
  });

test("SITE-11: a later drain stays, and an earlier one does not take the last cluster", async () => {
  await apply(edge, shop());
  await send(edge, "/api/clusters/a/drain", {});
  const taken = await backup();
  for (const path of ["a/undrain", "b/drain"]) await send(edge, `/api/clusters/${path}`, {});
  expect(await replaceBy(taken)).toMatchObject({ clusters: { kept: 1 } });
  expect((await send(edge, "/api/clusters")).clusters).toMatchObject([{ draining: false }, { draining: true }]);
});

test.each<[string, () => Promise<unknown>, object]>([
  ["drain", () => send(edge, "/api/clusters/old/drain", {}), {}],
  ["stop", () => send(edge, "/api/canaries/web/stop", { version: "1.0.0" }), {}],
  [
    "split",
    async () =>
      edge.send("/admin/config", {
        method: "PUT",
        role: "admin",
        body: '{"routing":{"splits":{"web":[{"version":"2","share":1}]}}}',
      }),
    { kept_splits: ["web"] },
  ],
])("SITE-11: a restore finishes, and keeps a later %s with the cluster that serves since", async (_, decide, group) => {
  await register("old", "1.0.0");
  const taken = await backup();
  await register("new", "2.0.0", { metadata: { routing: { priority: 1 } } });
  await decide();
  expect(await replaceBy(taken)).toMatchObject({ groups: [group], clusters: { deleted: 0 } });
  expect(await send(edge, "/api/route?service=web&lat=0&lon=0")).toMatchObject({ chosen: { cluster_id: "new" } });
});

test("SITE-11: a restore whose declared cluster now belongs to an agent is refused before it writes", async () => {
  await apply(edge, shop());
  const taken = await backup();
  await apply(edge, shop([a]));
  await register("b", "1.0.0", { ttl_ms: 600_000 });
  await edge.send("/api/state/later", { method: "PUT", role: "admin", body: "1" });
  expect(await replaceBy(taken)).toMatchObject({ code: "id_taken" });
  expect(await send(edge, "/api/state/later")).toMatchObject({ value: 1 });
});

test("SITE-6: a host may give way to a similar one only until it has had a visitor", async () => {
  // The hub's clock runs ahead, and this edge has no storage for the counts of a minute that has ended.
  vi.setSystemTime(Date.UTC(2026, 0, 1));
  onTestFinished(() => void vi.useRealTimers());
  edge = await startEdge(Date.now());
  const named = (host: string) => ({ ...shop(), sites: [{ hosts: [host], service: "web", paths: [] }] });
  await apply(edge, named("shpo.test"));
  expect(await apply(edge, named("shop.test"))).toMatchObject({ version: 2, unserved: [] });
  const outbox = new TrafficOutbox(() => "edge");
  const served = { namespace: "default", service: "web", site: "shop.test", tried: ["a"], status: 200, tookMs: 1 };
  outbox.count({ ...served, origin: "DE" }, Date.now());
  const counts = { counters: [], histograms: [] };
  edge.ask({ kind: "edge-sync", counts, decisions: [], mirror: null, revokedDigest: null, traffic: outbox.next() });
  expect(await apply(edge, named("shpo.test"))).toMatchObject({
    status: 409,
    code: "site_unserved",
    detail: expect.stringMatching(/^shpo.test may be a typo. It replaces shop.test/),
  });
  expect(await apply(edge, named("shpo.test"), { force: true })).toMatchObject({ version: 3 });
});

test("the proxy counts a request that fails for lack of the active cluster, although a standby is healthy", async () => {
  const standby = { ...b, endpoints: [{ url: "http://127.0.0.1:9" }] };
  const keys = { failover: "single_active", automatic_failover: false } as const;
  await apply(edge, declaration([service("web", [a, standby], keys)]));
  expect(await apply(edge, declaration([service("web", [standby], keys)]), { force: true })).toMatchObject({
    version: 2,
  });
  const state = serviceStateOf(edge.bindings);
  state.rules = new HeldSites(edge.hub.features.view.declarations.rules);
  const served = vi.spyOn(state, "proxied");
  expect((await edge.send("/proxy/web/")).status).toBe(503);
  expect(served.mock.calls).toMatchObject([[{ service: "web", status: 503, tried: [] }]]);
});

test.each([
  ["", [403, 403]],
  ["require_agent_tokens: true", [403, 403]],
  ["require_agent_tokens: false", [201, 501]],
])("SITE-20: with authorization { %s }, an operator's cluster and tunnel get %j", async (keys, statuses) => {
  edge = await startEdge(Date.now(), `{ authorization: { ${keys} } }`);
  const join = async (role: Role, cluster_id: string, namespace = "default") => {
    const body = JSON.stringify({ cluster_id, namespace, endpoints: a.endpoints, services: [{ name: "web" }] });
    const registered = await edge.send("/api/clusters", { role, method: "POST", body });
    return [registered.status, (await edge.send(`/api/tunnels/${cluster_id}?namespace=${namespace}`, { role })).status];
  };
  await apply(edge, shop([]));
  expect(await join("operator", "x")).toEqual(statuses);
  // This edge has no gateway, which it admits only to a caller who may open the tunnel.
  expect(await join("admin", "y")).toEqual([201, 501]);
  expect(await join("operator", "z", "other")).toEqual([201, 501]);
});

test("SITE-32: maintenance outlasts an apply, a rollback and a new host, and viewers cannot read its link", async () => {
  const turn = (on: boolean, host = "web.default.test", role: Role = "operator") =>
    send(edge, "/api/sites/maintenance", { host, on }, role);
  await apply(edge, shop());
  expect(await turn(true, undefined, "viewer")).toMatchObject({ status: 403 });
  expect(await turn(true, "other.test")).toMatchObject({ code: "site_unknown" });
  const pass = String((await turn(true)).link).split("=")[1] as string;
  const passInForce = () => edge.hub.features.view.declarations.rules.rules[0]?.sites[0]?.pass;
  expect(await apply(edge, shop([a]))).toMatchObject({ version: 2 });
  expect(await send(edge, "/api/sites/rollback", {})).toMatchObject({ version: 3 });
  await apply(edge, { ...shop(), sites: [{ hosts: ["new.test"], service: "web", paths: [] }] });
  expect(passInForce()).toBe(pass);
  expect((await turn(true, "new.test")).link).toBe(`https://new.test/?mpreg-pass=${pass}`);
  for (const path of ["sites", "sites/export", "sites/versions", "state"])
    expect(JSON.stringify(await send(edge, `/api/${path}`, undefined, "viewer"))).not.toContain(pass);
  expect(await turn(false, "new.test")).toMatchObject({ link: null });
  expect(passInForce()).toBeUndefined();
  expect((await turn(true, "new.test")).link).not.toContain(pass);
});

test("a site that only redirects is applied and listed, and a wrong redirect or cookie is named", async () => {
  const withSite = (more: object) =>
    apply(edge, { ...shop(), sites: [{ hosts: ["web.default.test"], paths: [], ...more }] });
  const withCookie = (affinity: "none" | "cookie", domain: string) =>
    apply(edge, declaration([service("web", [a], { affinity, affinity_cookie: { domain } })]));
  expect(await withCookie("cookie", ".Default.test")).toMatchObject({ version: 1 });
  for (const [answer, cause] of [
    [await withSite({}), "a service, or redirect_to"],
    [await withSite({ redirect_to: "https://WEB.default.test" }), "use https_only"],
    [await withSite({ redirect_to: "https://b.test", service: "web" }), "no service"],
    [await withSite({ redirect_to: "https://b.test/?a" }), "without ? and #"],
    [await withCookie("none", "default.test"), "affinity: cookie"],
    [await withCookie("cookie", "other.test"), "contains a host"],
  ] as const)
    expect(JSON.stringify(answer)).toContain(cause);
  expect(await withSite({ redirect_to: "https://b.test" })).toMatchObject({ version: 2, dropped_hosts: [] });
  expect(await send(edge, "/api/sites")).toMatchObject({ sites: [{ state: "up", redirect_to: "https://b.test" }] });
});

const closedAt = ({ hub }: Edge) =>
  hub.features.view.declarations.rules.rules.flatMap(({ sites }) =>
    sites.flatMap(({ hosts, pass }) => (pass ? hosts : [])),
  );

test.each([false, true])(
  "SITE-32: a restore brings maintenance back until it is ended (file applied: %s)",
  async (isApplied) => {
    const host = "web.default.test";
    await apply(edge, shop());
    await send(edge, "/api/sites/maintenance", { host, on: true });
    const taken = await backup();
    const fresh = await startEdge(Date.now() + 60_000);
    if (isApplied) await apply(fresh, shop());
    await send(fresh, "/admin/restore", taken);
    expect(closedAt(fresh)).toEqual([host]);
    await send(fresh, "/api/sites/maintenance", { host, on: false });
    await apply(fresh, shop([a]));
    expect(await send(fresh, "/admin/restore?replace=everything", taken)).toHaveProperty("groups");
    expect(closedAt(fresh)).toEqual([]);
  },
);

test("SITE-32: maintenance follows the closed application's visitors, and returns when a removal is rolled back", async () => {
  const site = (name: string, ...hosts: string[]) => ({ hosts, service: name, paths: [] });
  const closedAfter = async (...sites: Declaration["sites"]) => {
    const wanted = { ...declaration([service("web", [a]), service("blog", [b])]), sites };
    expect(await apply(edge, wanted)).toMatchObject({ changed: true });
    return closedAt(edge);
  };
  await closedAfter(site("web", "*.shop.test", "alias.test"), site("blog", "blog.test"));
  await send(edge, "/api/sites/maintenance", { host: "alias.test", on: true });
  const web = site("web", "*.shop.test");
  const blog = site("blog", "blog.test", "alias.test");
  expect(await closedAfter(web, blog)).toEqual(["*.shop.test"]);
  const both = ["*.shop.test", "eu.shop.test"];
  expect(await closedAfter(web, site("web", "eu.shop.test"), site("blog", "news.shop.test"))).toEqual(both);
  expect(await closedAfter(blog)).toEqual([]);
  await send(edge, "/api/sites/rollback", {});
  expect(closedAt(edge).sort()).toEqual(both);
  await closedAfter(blog);
  expect(await closedAfter(web, blog)).toEqual([]);
});

test("SITE-11: a backup has a namespace that only redirects", async () => {
  const wanted = { ...declaration([]), sites: [{ hosts: ["old.test"], paths: [], redirect_to: "https://new.test" }] };
  await apply(edge, wanted);
  expect((await backup()).groups[0]?.declarations).toMatchObject([{ declaration: wanted }]);
});

test("SITE-13: an apply or a rollback gives a new secret header only to the registered clusters that it allows", async () => {
  const offer = { endpoints: [{ url: "https://early.example" }], services: [{ name: "web" }] };
  await send(edge, "/api/clusters", { cluster_id: "early", ...offer }, "operator");
  const recipients = [{ cluster_id: "early", services: ["web"], endpoints: ["https://early.example"] }];
  const refusal = {
    status: 409,
    code: "cluster_withheld",
    recipients,
    detail: expect.stringContaining("--allow early"),
  };
  expect(await apply(edge, shop(), { dry_run: true })).toMatchObject({ recipients });
  expect(await send(edge, "/api/sites/apply", { declaration: shop(), force: true })).toMatchObject(refusal);
  expect(await apply(edge, shop(), { allow: ["early"] })).toMatchObject({ version: 1 });
  const keyed = (request_headers: Record<string, string>) => declaration([service("web", [a, b], { request_headers })]);
  expect(await apply(edge, keyed({ "x-key": "rotated" }))).toMatchObject({ version: 2 });
  expect(await apply(edge, keyed({}))).toMatchObject({ version: 3 });
  expect(await send(edge, "/api/sites/rollback", {})).toMatchObject(refusal);
});
