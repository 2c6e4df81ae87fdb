import { expect, test } from "vitest";
import { fromFlags, lookAt, service, withFlags } from "./catalog/register.ts";
import { query } from "./catalog/route.ts";
import { testEdge } from "./edge.test-helper.ts";
import { whatNext } from "./run/start.ts";
import { named } from "./setup/revocations.ts";
import { duration, lifetime, namespaces, verbs } from "./setup/token.ts";

const edge = testEdge();

test("a service is a name, with a version and a capacity where they are given", () => {
  expect(service("checkout")).toEqual({ name: "checkout" });
  expect(service("checkout@2.4.0")).toEqual({ name: "checkout", version: "2.4.0" });
  expect(service("checkout@2.4.0:200")).toEqual({ name: "checkout", version: "2.4.0", capacity: 200 });
  expect(service("checkout:200")).toEqual({ name: "checkout", capacity: 200 });
  for (const wrong of ["@2.4.0", "checkout:many", "checkout:0"])
    expect(() => service(wrong)).toThrow(`--service ${wrong}`);
});

test("a cluster is registered from what people type: decimal commas, units, and addresses without a scheme", () => {
  const typed = { lat: "52,52", lon: "13.4 E", endpoint: ["127.0.0.1:3000"], healthUrl: "/health", ttl: "30s" };
  const flags = { id: "c", service: ["web, search@1.2"], healthInterval: "2 s", ...typed };
  expect(fromFlags(flags)).toMatchObject({
    coordinates: { latitude: 52.52, longitude: 13.4 },
    services: [{ name: "web" }, { name: "search", version: "1.2" }],
    endpoints: [{ url: "http://127.0.0.1:3000" }],
    health_check: { url: "http://127.0.0.1:3000/health", interval_ms: 2_000 },
    ttl_ms: 30_000,
  });
});

test("--no-last-resort adds to the routing metadata, and its absence adds nothing", () => {
  const flags = { endpoint: [], service: [] };
  expect(withFlags({}, { ...flags, lastResort: true })).toEqual({});
  expect(withFlags({}, { ...flags, lastResort: false, priority: "1" })).toEqual({
    metadata: { routing: { priority: 1, last_resort: false } },
  });
});

test("--priority keeps the rest of a file's metadata", () => {
  const file = { metadata: { team: "a", routing: { cost_ms: 5, priority: 1 } } };
  expect(withFlags(file, { endpoint: [], service: [], priority: "2" })).toEqual({
    metadata: { team: "a", routing: { cost_ms: 5, priority: 2 } },
  });
  expect(() => withFlags(file, { endpoint: [], service: [], priority: "4" })).toThrow("--priority");
});

test("a capacity with separators is refused, because a comma also separates services", () => {
  const flags = { id: "c", endpoint: ["http://c"], healthInterval: "1000ms" };
  expect(() => fromFlags({ ...flags, service: ["web,orders:1,500"] })).toThrow("without separators, as :1500");
});

test("`register --health-interval` alone is sent without a timeout", () => {
  const flags = {
    id: "c",
    endpoint: ["http://c"],
    service: ["web"],
    healthUrl: "http://c/health",
    healthInterval: "1000ms",
  };
  expect(fromFlags(flags).health_check).toEqual({ url: "http://c/health", interval_ms: 1_000 });
});

test("a time is a number and a unit", () => {
  expect(["90s", "30m", "12 hours", "7d"].map(duration)).toEqual([90_000, 1_800_000, 43_200_000, 604_800_000]);
  for (const wrong of ["", "12", "0h", "-1h", "1x"]) expect(() => duration(wrong)).toThrow("--expires");
});

test("a token is issued for no longer than edges accept", () => {
  const hour = { rbacEnabled: true, tokenExpiryMs: 3_600_000, serviceTokenExpiryMs: null };
  const all = { role: "operator", namespaces: [], verbs: [] } as const;
  expect(lifetime(undefined, hour, all)).toBe(3_600_000);
  expect(lifetime(undefined, { ...hour, tokenExpiryMs: 30 * 86_400_000 }, all)).toBe(43_200_000);
  expect(lifetime("30m", hour, all)).toBe(1_800_000);
  expect(() => lifetime("365d", hour, all)).toThrow("at most 3600s");
  for (const role of ["viewer", "operator"] as const)
    expect(() => lifetime("365d", hour, { ...all, role })).toThrow(/token_expiry; .* set service_token_expiry/);
});

test("only limited tokens may be long-lived, and the error explains what is missing", () => {
  const lasting = { rbacEnabled: true, tokenExpiryMs: 3_600_000, serviceTokenExpiryMs: 90 * 86_400_000 };
  const all = { role: "operator", namespaces: [], verbs: [] } as const;
  for (const limit of [{ namespaces: ["payments"] }, { role: "viewer" }, { verbs: ["read"] }] as const)
    expect(lifetime("90d", lasting, { ...all, ...limit })).toBe(90 * 86_400_000);
  for (const limit of [{}, { namespaces: ["*"] }, { role: "admin", namespaces: ["payments"] }] as const)
    expect(() => lifetime("90d", lasting, { ...all, ...limit })).toThrow("limit it with --namespace");
  expect(() => lifetime("91d", lasting, { ...all, role: "viewer" })).toThrow("service_token_expiry");
  const withoutRoles = { ...lasting, rbacEnabled: false };
  expect(() => lifetime("90d", withoutRoles, { ...all, role: "viewer" })).toThrow("every token is an admin's");
});

test("a route query contains only the given flags", () => {
  expect(query({ service: "checkout", from: "São Paulo", explain: true })).toEqual({
    service: "checkout",
    from: "São Paulo",
    explain: "1",
  });
  const typed = { lat: "52,52", lon: "13.4° E", tags: "gpu, ssd", maxAge: "5s" };
  expect(query({ service: "checkout", ...typed })).toEqual({
    service: "checkout",
    lat: "52.52",
    lon: "13.4",
    tags: "gpu,ssd",
    max_age_ms: "5000",
  });
  expect(() => query({ service: "checkout", lat: "52.52, 13.4" })).toThrow("give --lat 52.52 --lon 13.4");
});

test("commands to paste name the state directory that they need, quoted for the shell", () => {
  const region = {
    region: "us-east",
    url: "http://127.0.0.1:8081",
    pid: 1,
    backend_pid: 2,
    hubs: [],
    bundle: { file: "", hash: "" },
    peer_key: "",
  };
  const regions = [{ ...region, state: "running" as const }];
  const elsewhere = whatNext({ url: "http://127.0.0.1:8080", regions }, { stateDir: "it's here" });
  const commands = elsewhere.filter((line) => line.includes("npx --no-install mpreg"));
  expect(commands.length).toBeGreaterThan(4);
  for (const line of commands) expect(line).toContain("--state-dir 'it'\\''s here'");
  expect(whatNext({ url: "http://127.0.0.1:8080", regions }, { stateDir: ".mpreg" }).join("\n")).not.toContain(
    "--state",
  );
});

test("the suggested curl command uses a token without printing it", () => {
  expect(lookAt("http://127.0.0.1:8080/api/clusters/a", { stateDir: "/s" })).toBe(
    'curl -H "authorization: Bearer $(npx --no-install mpreg token --role viewer --state-dir /s)" http://127.0.0.1:8080/api/clusters/a',
  );
  expect(lookAt("https://e/api/clusters/a", { url: "https://e", stateDir: ".mpreg" })).toContain("Bearer $MPREG_TOKEN");
});

test("a token's limits are within its role, and names that clusters can have", () => {
  expect(verbs(["read"], "operator")).toEqual(["read"]);
  expect(() => verbs(["write"], "viewer")).toThrow("the role viewer may only read");
  expect(() => verbs(["own"], "admin")).toThrow("one of read, write, admin");
  expect(namespaces(["payments", "web-*", "*"])).toEqual(["payments", "web-*", "*"]);
  for (const wrong of ["", "a b", "a/b", "*a"]) expect(() => namespaces([wrong])).toThrow("--namespace");
});

test("a token is revoked by its id, and nothing else of it is sent", () => {
  const jwt = (claims: object) => `eyJ9.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.c2ln`;
  expect(named(jwt({ jti: "t1", exp: 2_000_000_000 }), undefined)).toEqual({
    token_id: "t1",
    expires_at: "2033-05-18T03:33:20.000Z",
  });
  expect(named(" t1\n", undefined)).toEqual({ token_id: "t1" });
  expect(() => named(`Bearer ${jwt({ jti: "t2" })}`, undefined)).toThrow("write only the token");
  expect(() => named("eyJ.cut-off.c2ln", undefined)).toThrow("copy the whole token");
  expect(named(undefined, "ada")).toEqual({ subject: "ada" });
  expect(() => named(jwt({ sub: "ada" }), undefined)).toThrow("--subject ada");
  for (const [token, subject] of [
    [undefined, undefined],
    ["t1", "ada"],
  ])
    expect(() => named(token, subject)).toThrow();
});

test("flags beside a file replace what the file says, and leave the rest", () => {
  const file = {
    cluster_id: "c",
    region: "eu-west",
    endpoints: [{ url: "http://c", weight: 2 }],
    services: [{ name: "web" }],
    health_check: { url: "http://c/health", interval_ms: 1_000, timeout_ms: 500 },
  };
  const none = { endpoint: [], service: [] };
  expect(withFlags(file, none)).toEqual(file);
  expect(withFlags(file, { ...none, id: "d", lat: "1", lon: "2", ttl: "30s", service: ["orders@2"] })).toEqual({
    ...file,
    cluster_id: "d",
    coordinates: { latitude: 1, longitude: 2 },
    services: [{ name: "orders", version: "2" }],
    ttl_ms: 30_000,
  });
  expect(withFlags(file, { ...none, healthInterval: "2s" })).toMatchObject({
    health_check: { url: "http://c/health", interval_ms: 2_000, timeout_ms: 500 },
  });
  expect(withFlags(file, { ...none, healthUrl: "/live" })).toMatchObject({
    health_check: { url: "http://c/live", interval_ms: 1_000 },
  });
  expect(() => withFlags({ cluster_id: "c" }, { ...none, healthInterval: "2s" })).toThrow("--health-url");
});

test("revoking by id warns that the id cannot be verified", async () => {
  edge.says = () => [200, { clusters: [], token_id: "typo", revoked_at: "", expires_at: "" }];
  expect((await edge.run("token", "revoke", "typo-1")).out).toContain("Issued tokens are not recorded");
  const token = `eyJ9.${Buffer.from(JSON.stringify({ jti: "typo" })).toString("base64url")}.c2ln`;
  expect((await edge.run("token", "revoke", token)).out).not.toContain("not recorded");
});
