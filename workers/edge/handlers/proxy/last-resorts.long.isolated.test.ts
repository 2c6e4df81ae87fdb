/** Visits pass through the edge's entry point. A real hub checks the copies, all on virtual time. */
import { expect, test, vi } from "vitest";
import type { Env } from "../../../../durable-objects/deployment/index.ts";
import { edge } from "../../app.ts";
import { ctx, Region, tokenOf, useVirtualTime } from "../../replica/region.test-helper.ts";

useVirtualTime();

type State = "works" | "fails its check" | "refuses";
let services = 0;

async function shop() {
  const region = new Region(2, 1, { proxy: { edge_freshness: 5 } });
  // The proxy's observations belong to the process.
  const service = `web-${services++}`;
  const states = new Map<string, State>();
  const received = [] as string[];
  const calls = [] as string[];
  const idOf = (address: string): string => /(\w+)\.example/.exec(address)?.[1] ?? address;
  const reach = async (address: string): Promise<void> => {
    if (states.get(idOf(address)) === "refuses") throw new Error("connection refused");
  };
  const CLUSTERS = {
    connect: (address: string) => ({ opened: reach(address), closed: Promise.resolve(), close: async () => undefined }),
    async fetch(url: string, { method }: RequestInit) {
      await reach(url);
      received.push(`${method} ${idOf(url)}`);
      return new Response();
    },
  };
  const env = { ...region.env, CLUSTERS } as unknown as Env;
  region.world.answerCheck = (id) =>
    states.get(id) === "refuses"
      ? { kind: "refused" }
      : { kind: "answered", status: states.get(id) === "works" ? 200 : 500, latencyMs: 1 };
  region.intercept = (_, { kind }) => {
    calls.push(kind);
    return null;
  };
  const token = `Bearer ${await tokenOf({ sub: "worker", roles: ["admin"], exp: undefined })}`;

  async function send(path: string, init: RequestInit = {}): Promise<Response> {
    const response = Promise.resolve(edge.handle(new Request(`https://edge.example${path}`, init), env, ctx));
    let isDone = false;
    void response.finally(() => (isDone = true));
    for (;;) {
      // Signatures and imports take real time, which must not count as a wait.
      for (let turn = 0; turn < 50 && !isDone; turn++) await new Promise(setImmediate);
      if (isDone) return response;
      await vi.advanceTimersByTimeAsync(20);
    }
  }
  async function post(path: string, body: object): Promise<void> {
    const headers = { authorization: token, "content-type": "application/json" };
    const response = await send(path, { method: "POST", headers, body: JSON.stringify(body) });
    expect(response.ok, await response.text()).toBe(true);
  }
  /** Lets time pass at the hub too. */
  async function pass(seconds: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(seconds * 1_000);
    await region.ask("hub-1", { kind: "registry-status" });
  }
  return {
    token,
    service,
    states,
    received,
    calls,
    send,
    post,
    pass,
    async add(id: string, state: State, more: object = {}): Promise<void> {
      states.set(id, state);
      const check = { url: `https://${id}.example/health`, interval_ms: 30_000 };
      const cluster = { id, endpoints: [`https://${id}.example`], services: [{ name: service }], health_check: check };
      await post("/api/clusters", { ...cluster, ...more });
      await pass(35);
    },
    visit(method = "GET", more: Record<string, string> = {}): Promise<Response> {
      const headers = { "x-mpreg-authorization": token, "x-mpreg-origin": "https://shop.example", ...more };
      if (method === "GET") return send(`/proxy/${service}/`, { headers });
      return send(`/proxy/${service}/`, { method, body: "{}", headers: { ...headers, "content-length": "2" } });
    },
    stateOf: (id: string) => region.world.hubs.get("hub-1")?.registry.catalog.cluster(id)?.record.state,
  };
}

const codeOf = async (response: Response): Promise<unknown> =>
  response.ok ? response.headers.get("x-mpreg-cluster") : ((await response.json()) as { code: string }).code;
const REFUSED = "no_eligible_cluster";

test("ROUTE-97: visitors get the pages of a copy whose check fails, while routes and plain /proxy are refused", async () => {
  const { add, visit, send, service, received } = await shop();
  await add("a", "fails its check");
  for (const method of ["GET", "POST"]) {
    const response = await visit(method);
    expect([response.status, response.headers.has("x-mpreg-decision")]).toEqual([200, true]);
  }
  for (const path of [`/proxy/${service}/`, `/api/route?service=${service}`])
    expect(await codeOf(await send(path))).toBe(REFUSED);
  expect(await codeOf(await visit("GET", { "x-mpreg-jurisdiction": "eu" }))).toBe(REFUSED);
  expect(received).toEqual(["GET a", "POST a"]);
});

test("ROUTE-97: a copy whose check fails follows an unreachable one, and that one is not passed over after its return", async () => {
  const { add, visit, states, stateOf, calls } = await shop();
  await add("b", "fails its check");
  await add("a", "works");
  expect(await codeOf(await visit())).toBe("a");
  states.set("a", "refuses");
  expect(await codeOf(await visit("POST"))).toBe("b");
  states.set("a", "works").set("b", "refuses");
  const syncs = calls.filter((kind) => kind === "edge-sync").length;
  expect([await codeOf(await visit("POST")), stateOf("a")]).toEqual(["a", "passing"]);
  expect(calls.filter((kind) => kind === "edge-sync")).toHaveLength(syncs);
});

test.each(["GET", "POST"])("ROUTE-97: the first %s after a restart gets the only copy", async (method) => {
  const { add, visit, states, stateOf, pass, received } = await shop();
  await add("a", "refuses");
  for (let second = 0; second < 20; second++, await pass(1)) expect(await codeOf(await visit(method))).toBe(REFUSED);
  states.set("a", "works");
  expect([stateOf("a"), await codeOf(await visit(method))]).toEqual(["critical", "a"]);
  expect(received).toEqual([`${method} a`]);
});

test("ROUTE-97: an unreachable last resort leaves the error as it is", async () => {
  const { add, visit, states } = await shop();
  await add("a", "refuses");
  const refused = await visit("POST");
  await add("b", "works");
  states.set("b", "refuses");
  expect([refused.status, await codeOf(refused)]).toEqual([503, REFUSED]);
  expect(await codeOf(await visit("POST"))).toBe("cluster_unreachable");
});

test("ROUTE-97: a copy that has just registered is found after the last resorts", async () => {
  const { add, visit, post, service } = await shop();
  await add("a", "refuses");
  await visit();
  await post("/api/clusters", { id: "b", endpoints: ["https://b.example"], services: [{ name: service }] });
  expect(await codeOf(await visit())).toBe("b");
});

test.each([
  ["has opted out", { metadata: { routing: { last_resort: false } } }],
  ["has missed its heartbeats", { ttl: 5 }],
  ["has a private address", { endpoints: ["http://10.0.0.1"] }],
])("ROUTE-97: a copy that %s is no last resort", async (_, more) => {
  const { add, visit, received } = await shop();
  await add("a", "fails its check", more);
  expect([await codeOf(await visit()), received]).toEqual([REFUSED, []]);
});

test("ROUTE-96: a declaration opts out for the registered copies of its service", async () => {
  const { add, visit, post, pass, service } = await shop();
  await add("a", "fails its check");
  await post("/api/sites/apply", { declaration: { sites: [], services: [{ name: service, last_resorts: false }] } });
  await pass(20);
  expect(await codeOf(await visit())).toBe(REFUSED);
});

test("ROUTE-98: a broken health page costs one requested check a minute, and no further sync", async () => {
  const callsWith = async (state: State): Promise<number[]> => {
    const { add, visit, pass, calls } = await shop();
    await add("a", state);
    calls.length = 0;
    for (let i = 0; i < 100; i++, await pass(0.5)) expect((await visit()).status).toBe(200);
    return ["edge-sync", "cluster-check"].map((kind) => calls.filter((each) => each === kind).length);
  };
  const [usual = 0, none] = await callsWith("works");
  const [syncs, checks] = await callsWith("fails its check");
  expect([none, checks]).toEqual([0, 1]);
  expect(syncs).toBeLessThanOrEqual(usual + 1);
});

const NO_RESORT = { metadata: { routing: { last_resort: false } } };

test.each([true, false])("ROUTE-98: a visit brings a restarted copy back, as a last resort: %s", async (isResort) => {
  const { add, visit, states, stateOf, pass } = await shop();
  await add("a", "refuses", {
    health_check: { url: "https://a.example/health", interval_ms: 600_000 },
    ...(!isResort && NO_RESORT),
  });
  await visit();
  await pass(20);
  states.set("a", "works");
  await pass(20);
  expect([stateOf("a"), await codeOf(await visit())]).toEqual(["critical", isResort ? "a" : REFUSED]);
  await pass(0.2);
  await pass(3);
  expect(stateOf("a")).toBe("passing");
});

test("ROUTE-98: refused visits request few checks of a copy that has long been down, and other callers none", async () => {
  const { add, visit, send, service, pass, calls } = await shop();
  await add("a", "refuses", NO_RESORT);
  await pass(200);
  const checks = (): number => calls.filter((kind) => kind === "cluster-check").length;
  await send(`/proxy/${service}/`);
  await pass(1);
  expect(checks()).toBe(0);
  for (let i = 0; i < 10; i++, await pass(1)) await visit();
  expect(checks()).toBe(1);
});

test.each<[string, State | null, Record<string, string>, string, RegExp]>([
  ["no copy can be reached", "refuses", {}, REFUSED, /left out: secret by the rule \w+.*could not connect/],
  ["no copy fits", "works", { "x-mpreg-jurisdiction": "eu" }, REFUSED, /left out: secret by the rule jurisdiction/],
  ["the service is unknown", null, {}, "service_unknown", /service_unknown: no cluster offers web-/],
])("if %s, a visitor's JSON has a code and an id, and the list of requests has the reason", async (...row) => {
  const [, state, headers, code, reason] = row;
  const { add, visit, pass, send, token } = await shop();
  await (state ? add("secret", state) : add("other", "works", { services: [{ name: "other" }] }));
  const response = await visit("GET", headers);
  const { request_id: id, ...problem } = (await response.json()) as Record<string, string>;
  expect(Object.keys(problem).sort()).toEqual(["code", "detail", "status", "title", "type"]);
  expect([problem.code, id]).toEqual([code, response.headers.get("x-request-id")]);
  expect(problem.detail).not.toMatch(/secret|cluster|web-/);
  await pass(30);
  const listed = await send(`/api/requests?id=${id}`, { headers: { authorization: token } });
  expect(await listed.text()).toMatch(reason);
});

test("a visitor's JSON names no copy that was tried, but its header does, and plain /proxy keeps the detail", async () => {
  const { add, visit, send, service, states } = await shop();
  await add("secret", "works");
  states.set("secret", "refuses");
  const response = await visit("POST");
  expect(response.headers.get("x-mpreg-cluster")).toBe("secret");
  expect(await response.text()).not.toContain("secret");
  expect(await (await send(`/proxy/${service}/`)).text()).toContain("secret");
});

test("SERVE-2, SERVE-5: only visitors put a filter in use, and then its last copy serves them in its window", async () => {
  const { add, visit, send, post, pass, states, service, token, stateOf } = await shop();
  const eu = { "x-mpreg-jurisdiction": "eu" };
  const plain = (more: object) => send(`/proxy/${service}/`, { headers: { "x-mpreg-authorization": token, ...more } });
  const filters = async (): Promise<string[]> => {
    await pass(30);
    const page = await send(`/api/clusters?service=${service}&replacing=a`, { headers: { authorization: token } });
    return ((await page.json()) as { replacements: { filter: string }[] }).replacements.map(({ filter }) => filter);
  };
  for (const id of ["a", "b"]) await add(id, "works", { jurisdiction: "eu" });
  await add("c", "works");
  const browsers = ["one", "two", "three"].map((name) => ({ "user-agent": name }));
  for (const browser of browsers) {
    expect((await plain({ ...eu, ...browser })).status).toBe(200);
    await visit("GET", { "x-mpreg-tags": "glod", ...browser });
  }
  expect(await filters()).toEqual([""]);
  for (const browser of browsers) await visit("GET", { ...eu, ...browser });
  expect(await filters()).toEqual(["", "jurisdiction eu"]);

  const [starts_at, ends_at] = [60_000, 3_600_000].map((ms) => new Date(Date.now() + ms).toISOString());
  await post("/api/clusters/a/maintenance", { starts_at, ends_at });
  states.set("b", "refuses");
  for (let step = 0; step < 5; step++) await pass(35);
  expect([stateOf("a"), stateOf("b")]).toEqual(["maintenance", "critical"]);
  const answers = [await visit("POST", eu), await visit(), await plain(eu)];
  expect(await Promise.all(answers.map(codeOf))).toEqual(["a", "c", REFUSED]);
});
