import { build } from "esbuild";
import * as fc from "fast-check";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { tagSchema } from "../../hub-core/base/input/schemas.ts";
import { MAX_SLICE_NAMES } from "../../hub-core/catalog/mirror/index.ts";
import { clusterView } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { REVOKED_SUBJECTS } from "../../hub-core/hub/index.ts";
import * as randomIds from "../../lib/http/random-ids.ts";
import { signed } from "../../test/api/edge-in-process.ts";
import { questionOf, routeQuerySchema } from "../../workers/edge/handlers/routing/route/index.ts";
import { type Client, connect, type LocalRoutingOptions, type RouteQuestion, UnreachableError } from "../index.ts";
import { TestEdge } from "./edge.test-helper.ts";
import { readQuestion } from "./question.ts";
import { LocalRouter } from "./router.ts";
import { UsedNames } from "./used-names.ts";

const API = { service: "api" };
const LOCAL = { decision_id: expect.stringMatching(/^local-/) };
const REMOTE = { decision_id: expect.not.stringMatching(/^local-/) };
/** The tests start each update themselves. */
const MANUAL = { refreshMs: 3_600_000, maxAgeMs: 5_000, onStatus: () => undefined };
let edge: TestEdge;
let now = Date.now();

beforeEach(() => {
  // The edge's rate limiter outlives a test, so time must not go back.
  now += 3_600_000;
  vi.useFakeTimers({ toFake: ["Date", "performance"], now });
  edge = new TestEdge();
  for (let i = 0; i < 24; i++) {
    const service = { name: i % 4 === 3 ? "db" : "api", version: `${1 + (i % 2)}.0.0`, tags: i % 3 ? [] : ["gpu"] };
    const record = { checkRttMs: 120 + 7 * i, namespace: i % 5 === 4 ? "team" : "default" };
    edge.catalog.putCluster(clusterView(`c${i}`, { at: { latitude: 40 + i / 2, longitude: i }, service, record }));
  }
});
afterEach(() => void vi.useRealTimers());

const pass = (ms: number): unknown => vi.advanceTimersByTime(ms);
const tokenWith = (claims = {}): Promise<string> => signed({ sub: "shop", roles: ["viewer"], ...claims });

async function client(options: LocalRoutingOptions = {}): Promise<Client> {
  return connect({ edges: edge.edges, token: await tokenWith(), localRouting: { ...MANUAL, ...options } });
}

async function loadedRouter(claims = {}): Promise<LocalRouter> {
  const router = new LocalRouter({ edges: edge.edges, token: await tokenWith(claims), attempts: 1 }, MANUAL);
  await router.route(API);
  return router;
}

test("a caller may change a local decision without affecting the next", async () => {
  const router = await loadedRouter();
  const question = { ...API, sticky: "ada" };
  const first = await router.route(question);
  const { decision_id: _, ...before } = structuredClone(first);
  for (const target of [first.chosen, ...first.alternatives]) target.url = "changed";
  for (const list of [first.alternatives, first.path, first.selection.equals?.clusters]) list?.pop();
  first.selection.reason = "changed";
  expect(await router.route(question)).toEqual({ ...before, ...LOCAL });
});

test("a local decision equals the edge's in every field", async () => {
  edge.splits = { api: [{ version: "^2", tags: [], share: 0.5 }] };
  const local = await client();
  const remote = connect({ edges: edge.edges });
  const position = fc.constantFrom(
    {},
    { from: "Paris" },
    { from: "Portland" },
    { from: "hub" },
    { from: " Portland, ME" },
    { from: "NBO" },
    { from: "40.712345 N, 74 W" },
    { lat: 48.1, lon: 11 },
  );
  const constraints = fc.record(
    {
      service: fc.constantFrom("api", "db"),
      tags: fc.constant(["gpu"]),
      version: fc.constantFrom("^2", ""),
      exclude: fc.subarray(["c0", "c1", "c2"]),
      sticky: fc.string({ minLength: 1 }),
      strategy: fc.constantFrom("best", "nearest", "least_loaded", "weighted"),
      limit: fc.integer({ min: 1, max: 50 }),
      explain: fc.boolean(),
    },
    { requiredKeys: ["service"] },
  );
  const agrees = async (where: object, what: RouteQuestion): Promise<void> => {
    const own = await local.route({ ...what, ...where });
    expect(own).toMatchObject(LOCAL);
    // The decision's id breaks ties.
    const ids = vi.spyOn(randomIds, "randomUuid").mockReturnValue(own.decision_id);
    const theirs = await remote.route({ ...what, ...where });
    ids.mockRestore();
    expect(own).toEqual(theirs);
  };
  await fc.assert(fc.property(position, constraints, agrees));
});

test("a query is read as the edge reads it, or else left to the edge", () => {
  const values = ["", " ", "0", "1", "51", "-90", "90.1", "181", "1e1", "a, b", "^1.2", "ä", "-a", "Least-Loaded"];
  values.push(...[128, 129, 256, 257].map((n) => "a".repeat(n)), ...[32, 33, 100, 101].map((n) => "a,".repeat(n)));
  for (const name of Object.keys(routeQuerySchema.shape))
    for (const value of values) {
      const query = { ...API, lat: "1", lon: "2", [name]: value };
      const own = readQuestion(query);
      const { data } = routeQuerySchema.safeParse(query);
      expect(own !== null, `${name}=${value}`).toBe(data !== undefined);
      if (own?.position && data)
        expect(questionOf(data, own.position, { clientAddress: null })).toMatchObject(own.constraints);
    }
});

test("decisions cost no request, and further callers cost no hub call", async () => {
  const mpreg = await client();
  await Promise.all(Array.from({ length: 50 }, () => mpreg.route(API)));
  expect(edge.paths).toEqual(["/api/catalog/slice"]);
  edge.hubCalls.length = 0;
  for (let i = 0; i < 20; i++) await loadedRouter();
  expect(edge.hubCalls).toEqual([]);
});

test("the copy follows the catalog until its signal aborts", async () => {
  const stop = new AbortController();
  const mpreg = await client({ refreshMs: 10, maxAgeMs: Infinity, signal: stop.signal, services: ["api"] });
  const question = { ...API, sticky: "ada" };
  const { cluster_id } = (await mpreg.route(question)).chosen;
  edge.catalog.removeCluster(cluster_id);
  pass(10_000);
  await expect
    .poll(async () => (await mpreg.route(question)).chosen.cluster_id, { timeout: 20_000 })
    .not.toBe(cluster_id);
  expect(edge.paths).not.toContain("/api/route");
  stop.abort();
  expect(await mpreg.route(API)).toMatchObject(REMOTE);
});

test("the edge decides if the copy is too old, or knows no cluster", async () => {
  const router = await loadedRouter();
  pass(3_000);
  expect(await router.route(API)).toMatchObject({ ...LOCAL, data_age_ms: 3_000 });
  expect(await router.route({ ...API, max_age_ms: "1000" })).toMatchObject(REMOTE);
  edge.catalog.putCluster(clusterView("new", { service: { version: "9.0.0" } }));
  expect(await router.route({ ...API, version: "9" })).toMatchObject({ chosen: { cluster_id: "new" } });
  pass(3_000);
  expect(await router.route(API)).toMatchObject(REMOTE);
  await expect(router.route({ ...API, from: "Erewhon" })).rejects.toMatchObject({ code: "place_unknown" });
  await expect(router.route({ ...API, limit: "0" })).rejects.toMatchObject({ code: "invalid_request" });
});

test("decisions continue while the edge is unreachable, and do not wait for it once that is known", async () => {
  const router = await loadedRouter();
  edge.isDown = true;
  pass(60_000);
  expect(await router.route(API)).toMatchObject({ ...LOCAL, data_age_ms: 60_000 });
  await router.update();
  edge.paths.length = 0;
  expect(await router.route({ ...API, tags: "gpu" })).toMatchObject(LOCAL);
  await expect(router.route({ ...API, max_age_ms: "1000" })).rejects.toMatchObject({ code: "stale" });
  await expect(router.route({ ...API, version: "9" })).rejects.toMatchObject({ code: "no_eligible_cluster" });
  expect(edge.paths).toEqual([]);
  await expect(router.route({ service: "db" })).rejects.toThrow(UnreachableError);
  edge.isDown = false;
  await router.update();
  expect(await router.route({ service: "db" })).toMatchObject({ ...LOCAL, data_age_ms: 0 });
});

test("in a known outage, coordinates and respelled places work, and a new place gets one attempt", async () => {
  const router = new LocalRouter({ edges: edge.edges, token: await tokenWith() }, MANUAL);
  await router.route({ ...API, from: "Paris" });
  edge.isDown = true;
  await router.update();
  edge.paths.length = 0;
  for (const from of ["paris", " PARIS ", "10,10"]) expect(await router.route({ ...API, from })).toMatchObject(LOCAL);
  await expect(router.route({ ...API, from: "Rome" })).rejects.toThrow(/no answer.*local copy.*"api" from "Rome"/);
  expect(edge.paths).toEqual(["/api/route"]);
});

test("the incomplete catalog of a restarted hub does not replace the copy", async () => {
  const router = await loadedRouter();
  edge.isSynced = false;
  pass(10_000);
  await router.update();
  expect(await router.route(API)).toMatchObject({ ...LOCAL, data_age_ms: 10_000 });
});

test("an edge that refuses slices decides everything, and the caller is notified once", async () => {
  edge.sliceStatus = 404;
  const onStatus = vi.fn();
  const mpreg = await client({ onStatus });
  for (let i = 0; i < 2; i++) expect(await mpreg.route(API)).toMatchObject(REMOTE);
  expect(onStatus.mock.calls).toMatchObject([[{ status: 404 }]]);
});

test("a restricted token copies only its namespaces, and a revoked one loses the copy", async () => {
  const router = await loadedRouter({ namespaces: ["team"] });
  const query = { ...API, namespace: "team", explain: "1" };
  expect((await router.route(query)).explain?.candidates.map(({ cluster_id }) => cluster_id)).toEqual([
    "c14",
    "c4",
    "c9",
  ]);
  expect(await router.route(API)).toMatchObject(REMOTE);
  edge.revoked.push(`${REVOKED_SUBJECTS}shop`);
  pass(10_000);
  await router.update();
  expect(router.failure).toMatchObject({ code: "token_revoked" });
  expect(router.routeFromCopy(query)).toBeNull();
});

test("beyond the limit, a name replaces only one that is idle and not permanent", () => {
  const names = new UsedNames(["kept"]);
  for (let i = 1; i < MAX_SLICE_NAMES; i++) names.use(`s${i}`, 0);
  expect([names.use("late", 1_000), names.use("late", 61_000)]).toEqual([false, true]);
  expect(names.all.slice(0, 2)).toEqual(["kept", "s2"]);
});

test("invalid options are refused by name", async () => {
  expect(() => connect({ edges: edge.edges, transport: "HTTP" as never })).toThrow('transport is "HTTP"');
  for (const name of ["services", "refreshMs", "maxAgeMs", "onStatus", "signal"])
    await expect(client({ [name]: "100" })).rejects.toThrow(`localRouting.${name} must be`);
  await expect(client({ refreshMs: 0 })).rejects.toThrow("localRouting.refreshMs is 0");
  await expect((await client({ services: ["a b"] })).route(API)).rejects.toThrow('"a b" is not a service name');
});

test("the client loads the router only on demand", async () => {
  const entry = "client/index.ts";
  const { metafile } = await build({
    entryPoints: [entry],
    bundle: true,
    format: "esm",
    packages: "external",
    write: false,
    metafile: true,
  });
  const loaded = new Set([entry]);
  for (const file of loaded)
    for (const { path, kind } of metafile.inputs[file]?.imports ?? []) if (kind !== "dynamic-import") loaded.add(path);
  expect(loaded).toContain("client/local-routing.ts");
  expect([...loaded].filter((path) => /^(client\/local|hub-core\/catalog)\//.test(path))).toEqual([]);
});

test("ROUTE-6: the edge and a local router find every tag that a registration accepts", async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a,\\ %2C+&="`'), minLength: 1, maxLength: 6 });
  const tags = fc.uniqueArray(
    text.filter((tag) => tagSchema.safeParse(tag).success),
    { minLength: 1, maxLength: 3 },
  );
  const samples = [["zones=a,b"], ["a\\", "b"], ["a\\,b"], ...(await fc.sample(tags, { numRuns: 30 }))];
  for (const [i, all] of samples.entries())
    edge.catalog.putCluster(clusterView(`t${i}`, { service: { name: "tagged", tags: [...all, `n${i}`] } }));
  const remote = connect({ edges: edge.edges, transport: "http" });
  const local = await client();
  for (const [i, all] of samples.entries()) {
    const question = { service: "tagged", tags: [...all, `n${i}`] };
    const literal = new URLSearchParams([["service", "tagged"], ...question.tags.map((tag) => ["tag", tag])]);
    const answers = [await remote.route(question), await (await fetch(`${edge.edges[0]}/api/route?${literal}`)).json()];
    expect(answers).toMatchObject([{ chosen: { cluster_id: `t${i}` } }, { chosen: { cluster_id: `t${i}` } }]);
    expect(await local.route(question)).toMatchObject({ ...LOCAL, chosen: { cluster_id: `t${i}` } });
  }
  expect((await fetch(`${edge.edges[0]}/api/route?service=tagged&tag=n0,zones=a,b`)).status).toBe(503);
});

test("ROUTE-39: the edge and a local router name the parameters that they do not know", async () => {
  const unknown = { ...API, ts: "2", session: "a" };
  const named = { ignored_parameters: ["ts", "session"] };
  for (const mpreg of [connect({ edges: edge.edges, transport: "http" }), await client()]) {
    expect(await mpreg.route(API)).not.toHaveProperty("ignored_parameters");
    expect(await mpreg.route(unknown)).toMatchObject(named);
    await expect(mpreg.route({ ...unknown, version: "9" })).rejects.toMatchObject({ problem: named });
  }
});

test.each([
  ["jurisdicton", "jurisdiction"],
  ["verison", "version"],
  ["Tags", "tags"],
  ["maxAgeMs", "max_age_ms"],
])("ROUTE-39: the edge and a local router refuse the misspelt filter %s", async (typed, meant) => {
  const problem = { status: 400, detail: `query.${typed}: is unknown. Did you mean ${meant}?` };
  for (const mpreg of [connect({ edges: edge.edges, transport: "http" }), await client()])
    await expect(mpreg.route({ ...API, [typed]: "2" })).rejects.toMatchObject({ problem });
});

test("CONFIG-18: a local router tells an airport code from a name, as the edge does", async () => {
  const mpreg = await client();
  expect(await mpreg.route({ ...API, from: "GOA" })).toMatchObject({ ...LOCAL, position: { place: "Genoa, IT" } });
  expect((await mpreg.route({ ...API, from: "Goa" })).position.place).toMatch(/, GA, IN$/);
});

test("ROUTE-95: a local router keeps a service that a partial catalog lacks, and follows the other services", async () => {
  const router = await loadedRouter();
  await router.route({ service: "db" });
  const update = async (): Promise<void> => {
    pass(20_000);
    await router.update();
  };
  edge.missingHubs = ["away"];
  for (let i = 1; i < 24; i++) edge.catalog.removeCluster(`c${i}`);
  await update();
  await update();
  expect(await router.route({ service: "db" })).toMatchObject({ ...LOCAL, synced: false });
  expect(await router.route(API)).toMatchObject({ ...LOCAL, chosen: { cluster_id: "c0" }, alternatives: [] });
  edge.missingHubs = [];
  await update();
  expect(router.routeFromCopy({ service: "db" })).toBeNull();
});
