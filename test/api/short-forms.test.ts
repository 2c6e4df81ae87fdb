/** A registration may use the keys of a cluster's file. */
import { beforeEach, expect, test } from "vitest";
import { registrationSchema, writtenRegistrationSchema } from "../../hub-core/catalog/registry/index.ts";
import { readAgentMessage } from "../../hub-core/catalog/registry/requests/agent-messages.ts";
import { readRegistration } from "../../hub-core/services/files/registration-file.ts";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

const URL = "http://127.0.0.1:9";
const BARE = { id: "orders-1", endpoints: [URL], services: [{ name: "orders" }] };
const SHORT = { ...BARE, place: "Nairobi", check: "/health", ttl: "30s" };

let edge: Edge;
beforeEach(async () => {
  edge = await startEdge();
});

const register = (body: unknown, headers: Record<string, string> = {}): Promise<Response> =>
  edge.send("/api/clusters", {
    method: "POST",
    body: JSON.stringify(body),
    headers,
    ...(!headers.authorization && { role: "operator" }),
  });
const read = async (path: string): Promise<unknown> => (await edge.send(path, { role: "viewer" })).json();

function asFileMeans(description: object): unknown {
  const file = readRegistration(JSON.stringify(description), {});
  return file.ok ? JSON.parse(JSON.stringify(file.value)) : file.errors;
}

test.each([
  SHORT,
  { ...BARE, place: "us-east-1", check: `${URL}/up`, ttl: 45, deregister_after: "12h" },
  { ...BARE, endpoints: ["tcp://127.0.0.1:9", { url: `${URL}/app`, weight: 2 }], check: "/up", deregister_after: 0 },
  { ...BARE, place: " portland, ME", check: { path: "/up", status: 204, interval: "2s", timeout: 0.5 } },
])("CONFIG-54: %j means the same in the API, on an agent's socket and in a file", (short) => {
  const long = asFileMeans(short);
  expect(long).toHaveProperty("cluster_id");
  expect(writtenRegistrationSchema.parse(short)).toEqual(long);
  expect(readAgentMessage(JSON.stringify({ type: "register", cluster: short }))).toEqual({
    ok: true,
    message: { type: "register", cluster: long },
  });
});

test("a cluster that was registered with short forms has a position, a check and a TTL", async () => {
  expect(await (await register(SHORT)).json()).toMatchObject({ cluster_id: "orders-1", ttl_ms: 30_000 });
  expect(await read("/api/clusters/orders-1")).toMatchObject({
    coordinates: { latitude: expect.closeTo(-1.3, 1), longitude: expect.closeTo(36.8, 1) },
    health_check: { url: `${URL}/health` },
  });
});

test("the file of mpreg register may mix both forms, as the API may", () => {
  const { id, ...rest } = SHORT;
  expect(asFileMeans({ ...rest, cluster_id: id })).toEqual(asFileMeans(SHORT));
  expect(asFileMeans({ ...SHORT, metadata: { a: 1 } })).toMatchObject({ ttl_ms: 30_000, metadata: { a: 1 } });
  expect(asFileMeans({ ...SHORT, ttl_ms: 5_000 })).toMatchObject([{ line: 1, path: "ttl" }]);
  expect(asFileMeans({ cluster_id: id, check: "/up" })).toEqual({ cluster_id: id, check: "/up" });
});

test.each([
  ["id", { cluster_id: "orders-1" }, "id is the short form of cluster_id: keep one"],
  ["place", { coordinates: { latitude: 1, longitude: 2 } }, "place is the short form of coordinates"],
  ["check", { health_check: { url: URL } }, "check is the short form of health_check"],
  ["ttl", { ttl_ms: 5_000 }, "ttl is the short form of ttl_ms"],
  ["deregister_after", { deregister_after: 0, deregister_after_ms: 0 }, "short form of deregister_after_ms"],
  ["deregister_after", { deregister_after: 5 }, "0 for never, or at least 10 seconds"],
  ["place", { place: "Nairobbi" }, "(did you mean Nairobi?)"],
  ["ttl", { ttl: "soon" }, "such as `30s` or `12h`, from 3 to 86400 seconds"],
  ["ttl", { ttl: 600_000 }, "a number of seconds"],
  ["check", { check: "health" }, "a path such as /health"],
  ["check", { check: { path: "/up", interval_ms: 900 } }, "body_contains, interval, timeout"],
  ["check", { check: { path: "/up", interval: 1, timeout: 2 } }, "a timeout of at most its interval"],
  ["check", { check: "http://user:pw@127.0.0.1:9/" }, "must not contain a user name or password"],
  ["check.url", { check: { url: `${URL}/#x` } }, "a fragment"],
  ["check", { check: "//127.0.0.1:9/health" }, "a path such as /health"],
  ["check", { endpoints: ["tcp://127.0.0.1:9"] }, "no HTTP endpoint"],
  ["check", { endpoints: ["tunnel://endpoint-1"] }, "no HTTP endpoint"],
  ["endpoints[0].url", { endpoints: ["http://user:pw@127.0.0.1:9"] }, "password"],
  ["endpoints[1].url", { endpoints: [URL, "nowhere"] }, "a URL that begins with"],
  ["endpoints", { endpoints: undefined }, "is missing"],
])("the mistake in %s of %j gets 400, and changes nothing", async (path, mistake, message) => {
  expect(await (await register({ ...SHORT, ...mistake })).json()).toMatchObject({
    status: 400,
    errors: [{ path, message: expect.stringContaining(message) }],
  });
  expect(await read("/api/clusters")).toMatchObject({ clusters: [] });
});

test.each([
  null,
  [[]],
  {},
  { cluster_id: "a b", endpoints: [{}, { url: 5 }, { url: "x", port: 1 }, 7], services: [], colour: "red" },
  { cluster_id: "a", endpoints: [{ url: URL }], services: [{ name: "a" }], health_check: {}, ttl_ms: "5s" },
])("%j, which has no short form, gets the errors of the long forms alone", (body) => {
  expect(writtenRegistrationSchema.safeParse(body).error?.issues).toEqual(
    registrationSchema.safeParse(body).error?.issues,
  );
});

test("a retry returns the first result in either form, and another body with the same key is refused", async () => {
  const key = { "idempotency-key": "once" };
  const first = await (await register(SHORT, key)).json();
  expect(await (await register(SHORT, key)).json()).toEqual(first);
  expect(await (await register(asFileMeans(SHORT), key)).json()).toEqual(first);
  expect((await register({ ...SHORT, place: "Lagos" }, key)).status).toBe(422);
});

test("an agent's token allows only its own cluster and service", async () => {
  const token = await signed({ roles: ["agent"], sub: "a", clusters: ["orders-1"], services: ["orders"] });
  const statusOf = async (more: object): Promise<number> =>
    (await register({ ...SHORT, ...more }, { authorization: `Bearer ${token}` })).status;
  expect(await statusOf({ id: "orders-2" })).toBe(403);
  expect(await statusOf({ services: [{ name: "payroll" }] })).toBe(403);
  expect(await statusOf({})).toBe(201);
});

test("a simulation accepts the short forms, and at most 100 clusters", async () => {
  const simulate = async (add: object[]): Promise<unknown> =>
    (await edge.send("/api/simulate", { method: "POST", role: "admin", body: JSON.stringify({ add }) })).json();
  const added = { id: "new", place: "Lagos", services: BARE.services };
  expect(await simulate([added])).toHaveProperty("moves");
  expect(await simulate([{ ...added, place: "Qqq qq" }])).toMatchObject({ errors: [{ path: "add[0].place" }] });
  expect(await simulate(Array(150).fill(added))).toMatchObject({ errors: [{ path: "add" }] });
});

test("/openapi.json describes each short form", async () => {
  const described = { description: expect.stringMatching(/instead of|a URL, or/i) };
  const names = ["id", "place", "check", "ttl", "deregister_after", "endpoints"];
  expect(await read("/openapi.json")).toMatchObject({
    components: {
      schemas: { ClusterRegistration: { properties: Object.fromEntries(names.map((name) => [name, described])) } },
    },
  });
});
