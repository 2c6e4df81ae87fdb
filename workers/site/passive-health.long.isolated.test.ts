import { expect, test, vi } from "vitest";
import type { ServiceRules } from "../../hub-core/services/declaration/declaration.ts";
import { Judge } from "../../hub-core/services/passive-health/judge.test-helper.ts";
import { TrafficOutbox } from "../../hub-core/services/traffic/batches.ts";
import { sumOf } from "../../hub-core/services/traffic/figures.ts";
import { MAX_SAMPLES, type Sample } from "../../hub-core/services/traffic/samples.ts";
import { FAR, hangs, refuses, World } from "./world.test-helper.ts";

const fails = () => new Response("error", { status: 500 });
const slow = () => new Promise<Response>((resolve) => setTimeout(() => resolve(new Response("a")), 10_000));
const stalls = () => new Response(new ReadableStream(), { headers: { "content-length": "8" } });
const trickles = () => {
  const pull = (body: ReadableStreamDefaultController) =>
    new Promise<void>((resolve) => setTimeout(resolve, 900)).then(() => body.enqueue(new Uint8Array(1)));
  return new Response(new ReadableStream({ pull }), { headers: { "content-length": "20" } });
};
const breaks = () => new Response(new ReadableStream({ pull: (body) => body.error(new Error("reset")) }));

type Asked = Partial<Record<"path" | "method" | "agent" | "accept" | "cookie", string>> & {
  isNew?: boolean;
  hasCookie?: boolean;
};

/** The copy `a` is near and holds the sessions. `b` has had no request. */
async function shop(rules: Partial<ServiceRules> = {}, isOnNode = false) {
  const world = new World({ affinity: "cookie", ...rules });
  const judge = new Judge(world.region.catalog);
  judge.rules = rules;
  Object.assign(world.region, {
    judge,
    pace: { wait_ms: 5_000, freshness_ms: null },
    active: { cluster_id: "a", epoch: 1 },
  });
  if (isOnNode) {
    world.region.put("a", "http://a.node.internal:3000", ["web"]);
    Object.assign(world.env, { MPREG_MESH: "{}" });
  }
  world.put("b", { at: FAR });
  const cookie = (await world.visit("/page")).headers.get("set-cookie")?.split(";")[0] ?? "";
  let visitors = 0;
  /** Returns the bodies that have arrived within a second. */
  const browse = async (requests: number, ask = (_: number): Asked => ({}), everyMs = 2_000) => {
    const got: string[] = [];
    for (let n = 0; n < requests; n++) {
      const {
        path = "/page",
        method = "GET",
        isNew,
        accept = "*/*",
        agent = `browser ${visitors++}`,
        ...asked
      } = ask(n);
      let body = "nothing";
      const headers = {
        "user-agent": agent,
        accept,
        ...(asked.hasCookie !== false && { cookie: isNew ? "consent=1" : `${asked.cookie ?? cookie}; session=1` }),
      };
      const answer = world.start(path, headers, { method });
      answer.then(async (response) => (body = await response.text())).catch(() => undefined);
      for (const ms of [0, 1_000]) await world.pass(ms);
      got.push(body);
      await world.pass(everyMs - 1_000);
    }
    return got;
  };
  await browse(2);
  return { world, judge, browse };
}

const mixed = (n: number) => ({ method: n % 2 ? "POST" : "GET", isNew: n % 4 > 1 });
/** Spreads the requests over three routes, because one slow route would be no evidence against a copy. */
const varied = (n: number) => ({ ...mixed(n), path: ["/page", "/cart", "/search"][n % 3] as string });
const harmed = (got: readonly string[]): number => got.filter((body) => body !== "a" && body !== "b").length;

test.each([
  ["answers 500", fails, 10],
  ["answers 503", () => new Response("busy", { status: 503 }), 10],
  ["takes 10 s", slow, 12],
  ["hangs", hangs, 12],
  ["stalls in each body", stalls, 13],
  ["sends each body byte by byte", trickles, 13],
  ["breaks each body off", breaks, 10],
])("PASSIVE-1: all visitors leave a copy that %s, although its check passes", async (_, fault, most) => {
  const { world, judge, browse } = await shop();
  await browse(6, varied);
  world.does.a = fault;
  const got = await browse(24, varied);
  expect(got.slice(-4)).toEqual(["b", "b", "b", "b"]);
  expect(harmed(got)).toBeLessThanOrEqual(most);
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
});

test.each([
  ["takes 10 s", 110, slow],
  // The isolate moves even signed-in visitors away from a silent copy, so the hubs get its bad requests more slowly.
  ["hangs", 130, hangs],
  ["stalls in each body", 110, stalls],
])(
  "PASSIVE-5: at six requests a minute, a copy that %s is reported within %i s, and then ejected",
  async (_, seconds, fault) => {
    const requests = seconds / 10;
    const { world, judge, browse } = await shop();
    await browse(6, (n) => varied(n + 2), 10_000);
    world.does.a = fault;
    await browse(requests, varied, 10_000);
    expect(judge.health.sick).toMatchObject([{ clusterId: "a" }]);
    await browse(24 - requests, (n) => varied(n + requests), 10_000);
    expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
  },
);

test.each([
  ["all visitors have a session", {}],
  ["all requests are writes", { method: "POST", isNew: true }],
])("PASSIVE-4: a standby without traffic takes over if %s", async (_, request) => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  expect(harmed(await browse(30, () => request))).toBeLessThanOrEqual(12);
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
});

test("PASSIVE-6: a copy that works again gets its new visitors back gradually", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  await browse(18, mixed);
  world.put("a", { record: { failingEndpoints: [{ index: 0, reason: "", cause: "ejection", ejected: "1" }] } });
  world.does.a = undefined;
  for (let n = 0; n < 50 && judge.health.sick.length > 0; n++) await browse(1, () => ({ isNew: true }));
  const got = await browse(35, () => ({ isNew: true }));
  expect(got.slice(0, 6).filter((body) => body === "a").length).toBeLessThan(4);
  expect(got.slice(-4)).toEqual(["a", "a", "a", "a"]);
  expect(judge.published.map(([verdict]) => verdict?.state)).toEqual(["ejected", "returning"]);
});

test("PASSIVE-6: a burst of failures does not keep new visitors from a copy that serves again", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  await Promise.all(Array.from({ length: 12 }, (_, n) => world.visit("/page", { "user-agent": `burst ${n}` })));
  world.does.a = undefined;
  const got = await browse(15, () => ({ isNew: true }));
  expect(got).toContain("b");
  expect(got.slice(-4)).toEqual(["a", "a", "a", "a"]);
  expect(judge.published).toEqual([]);
});

test("PASSIVE-4: only a read that makes a trial is sent twice, before, during or after an ejection", async () => {
  const { world, judge, browse } = await shop();
  const sent: string[] = [];
  let isFailing = true;
  for (const id of ["a", "b"])
    world.does[id] = ({ method }) => {
      sent.push(method);
      return id === "a" && isFailing ? fails() : new Response(id);
    };
  expect(harmed(await browse(60, mixed))).toBeLessThanOrEqual(10);
  isFailing = false;
  await browse(50, mixed);
  expect(judge.published.map(([verdict]) => verdict?.state)).toEqual(["ejected", "returning"]);
  expect(sent.filter((method) => method === "POST")).toHaveLength(55);
  expect(sent.filter((method) => method === "GET").length).toBeLessThanOrEqual(55 + 5);
});

test("PASSIVE-1: a failed trial pins no visitor, and never takes a visitor who has the cookie of a peer", async () => {
  const { world, browse } = await shop();
  world.does.a = fails;
  await browse(18, mixed);
  const cookie = (await world.visit("/page")).headers.get("set-cookie")?.split(";")[0] ?? "";
  const pins = new Set<string | undefined>();
  let trials = 0;
  for (let n = 0; n < 30; n++) {
    await world.pass(5_000);
    world.calls.length = 0;
    expect([await world.read("/page", { cookie }), world.calls.includes("a")]).toEqual(["b", false]);
    pins.add((await world.visit("/page", { cookie: "consent=1" })).headers.get("set-cookie")?.split(";")[0]);
    if (world.calls.includes("a")) trials++;
  }
  expect([...pins]).toEqual([cookie]);
  expect(trials).toBeGreaterThan(0);
});

test("PASSIVE-11: a peer repeats a read that fails as a trial, and such reads bring the repaired copy back", async () => {
  const { world, judge, browse } = await shop({ affinity: "none" });
  world.does.a = fails;
  await browse(18, mixed);
  const read = async (count: number) => {
    const got: string[] = [];
    for (let n = 0; n < count; n++, await world.pass(1_000))
      got.push(await world.read("/page", { "user-agent": `reader ${n}` }));
    return got;
  };
  world.calls.length = 0;
  expect(new Set(await read(30))).toEqual(new Set(["b"]));
  expect(world.calls.filter((name) => name === "a").length).toBeGreaterThan(1);
  world.does.a = undefined;
  expect((await read(60)).slice(-10)).toEqual(Array(10).fill("a"));
  expect(judge.health.sick).toEqual([]);
});

test.each([
  ["stalls in each body", stalls],
  ["stalls in each body of unknown length", () => new Response(new ReadableStream())],
  ["breaks each body off", breaks],
])("PASSIVE-11: a copy that %s gets few trials, because no peer can repeat them", async (_, fault) => {
  const { world, browse } = await shop({ affinity: "none" });
  await browse(6, varied);
  world.does.a = fault;
  await browse(24, (n) => ({ ...varied(n), ...(n % 4 === 2 && { hasCookie: false }) }));
  world.calls.length = 0;
  for (let n = 0; n < 60; n++, await world.pass(2_000))
    world
      .start("/page", { "user-agent": `reader ${n}` })
      .then((answer) => answer.text())
      .catch(() => undefined);
  expect(world.calls.filter((name) => name === "a").length).toBeLessThanOrEqual(3);
});

test("PASSIVE-11: a trial at a copy that has lost the session signs nobody out", async () => {
  const { world, browse } = await shop({ affinity: "none" });
  world.does.a = fails;
  await browse(18, mixed);
  world.does.a = () => new Response("login", { status: 401 });
  world.calls.length = 0;
  expect(new Set(await browse(15))).toEqual(new Set(["b"]));
  expect(world.calls).toContain("a");
});

test("PASSIVE-6: a first ejection ends when the copy has failed its check and passes it again", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  await browse(18, mixed);
  world.put("a", { record: { state: "critical" } });
  await browse(4, mixed);
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
  world.does.a = undefined;
  world.put("a", { record: { stateSince: Date.now() } });
  expect((await browse(14, () => ({ isNew: true }))).slice(-3)).toEqual(["a", "a", "a"]);
  expect(judge.states).toEqual(["ejected", "well"]);
});

test.each([
  ["at once", 0],
  ["after it has failed again", 100],
])("PASSIVE-6: sessions leave a failing copy for the ejected one, which is repaired %s", async (_, requests) => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  await browse(18, mixed);
  const cookie = (await world.visit("/page")).headers.get("set-cookie")?.split(";")[0] ?? "";
  world.does.b = fails;
  await browse(requests, () => ({ cookie }));
  world.does.a = undefined;
  expect((await browse(70, () => ({ cookie }))).slice(-4)).toEqual(["a", "a", "a", "a"]);
  expect(judge.health.sick).toMatchObject([{ clusterId: "b" }]);
});

/** All copies fail every page for 45 s, after `a` has failed alone for `gapS` seconds. One visitor comes each second. */
async function totalOutage(copies: string, gapS: number, rules: Partial<ServiceRules> = {}) {
  const { world, judge, browse } = await shop(rules);
  for (const id of copies.slice(2)) world.put(id, { at: FAR });
  world.does.a = fails;
  await browse(gapS, undefined, 1_000);
  const cookie = (await world.visit("/page")).headers.get("set-cookie")?.split(";")[0];
  const visit = (seconds: number) => browse(seconds, () => (cookie ? { cookie } : {}), 1_000);
  for (const id of copies) world.does[id] = fails;
  await visit(45);
  return { world, judge, visit };
}

test.each<[string, number, string, Partial<ServiceRules>]>([
  ["ab", 0, "b", {}],
  ["ab", 0, "b", { affinity: "none" }],
  ["ab", 30, "a", {}],
  ["ab", 30, "a", { affinity: "none" }],
  ["abcde", 0, "e", {}],
])(
  "PASSIVE-10: the copies %s fail %i s apart, all stay sick, and visitors find the repaired %s (%j)",
  async (copies, gapS, repaired, rules) => {
    const { world, judge, visit } = await totalOutage(copies, gapS, rules);
    await visit(15 * (copies.length - 2));
    for (let n = 0; n < 18; n++) {
      expect(judge.health.sick.map(({ clusterId }) => clusterId)).toEqual([...copies]);
      await visit(5);
    }
    world.does[repaired] = undefined;
    await visit(10 * copies.length);
    expect(await visit(10)).toEqual(Array(10).fill(repaired));
  },
);

test("PASSIVE-10: visitors keep their sessions when all copies recover together", async () => {
  const { world, judge, visit } = await totalOutage("ab", 0);
  Object.assign(world.does, { a: undefined, b: undefined });
  expect((await visit(90)).slice(5)).toEqual(Array(85).fill("a"));
  expect(judge.states).not.toContain("ejected");
  expect(judge.health.sick).toEqual([]);
});

test("PASSIVE-6: a copy stays ejected while its peer fails only writes", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  await browse(18, mixed);
  const cookie = (await world.visit("/page")).headers.get("set-cookie")?.split(";")[0] ?? "";
  await browse(20, (n) => ({ cookie, method: mixed(n).method }));
  world.does.b = ({ method }) => (method === "POST" ? fails() : new Response("b"));
  await browse(80, (n) => ({ cookie, method: mixed(n).method }));
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }, { clusterId: "b" }]);
});

test("PASSIVE-4: a peer that only redirects to its login does not count as better", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  world.does.b = () => new Response("login", { status: 302, headers: { location: "/login" } });
  expect(await browse(30)).toContain("login");
  expect(judge.published.flat().map(({ state }) => state)).not.toContain("ejected");
});

test("PASSIVE-7: another hub takes a verdict over, and drops it when the key is turned off", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = fails;
  await browse(18, mixed);
  const other = new Judge(world.region.catalog, "other");
  other.health.changed("hub", judge.published[0] ?? []);
  other.report([], Date.now());
  expect(other.health.sick).toMatchObject([{ clusterId: "a", hubId: "hub" }]);
  judge.rules = { passive_health: false };
  judge.report([], Date.now() + 1_000);
  other.health.changed("hub", judge.published.at(-1) ?? []);
  other.report([], Date.now());
  expect([judge.health.sick, other.health.sick]).toEqual([[], []]);
});

test.each([
  ["one page that crashes", () => Promise.reject(new Error("reset")), () => ({ path: "/export" })],
  ["one visitor", stalls, (n: number) => ({ path: `/page/${n}`, agent: "the same" })],
])("PASSIVE-3: %s moves nobody", async (_, fault, ask) => {
  const { world, judge, browse } = await shop();
  world.does.a = fault;
  await browse(15, ask);
  world.does.a = undefined;
  expect(await browse(2, (n) => ({ isNew: n === 0 }))).toEqual(["a", "a"]);
  expect(judge.published).toEqual([]);
});

test("PASSIVE-2: files that are still served do not hide pages that hang", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = (request) => (request.url.endsWith(".css") ? new Response("a") : hangs(request));
  await browse(30, (n) =>
    n % 2 ? { path: "/style.css" } : { path: `/page/${n}`, accept: "text/html,application/xhtml+xml" },
  );
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
});

test("PASSIVE-2: pages that have always been slow raise no alert", async () => {
  const { world, judge, browse } = await shop({ failover: "single_active" });
  world.does.a = slow;
  await browse(24, (n) => ({ path: `/${"abcde"[n % 5]}` }));
  expect(judge.published).toEqual([]);
});

test("PASSIVE-5: a last copy that serves each page after 3 s is not failing", async () => {
  const { world, judge, browse } = await shop();
  world.put("b", { record: { state: "critical" } });
  world.does.a = () => new Promise<Response>((resolve) => setTimeout(() => resolve(new Response("a")), 3_000));
  await browse(24);
  expect(judge.published).toEqual([]);
});

test("PASSIVE-2: long polls raise no suspicion", async () => {
  const { world, judge, browse } = await shop();
  world.does.a = (request) => (request.url.includes("poll") ? slow() : new Response("a"));
  await browse(24, (n) => ({ path: n % 8 === 7 ? "/page" : "/poll" }));
  expect(world.calls).not.toContain("b");
  expect(judge.published).toEqual([]);
});

test.each<[string, Partial<ServiceRules>, (world: World) => void]>([
  ["a fault of all copies", {}, (world) => Object.assign(world.does, { b: stalls })],
  ["the last copy", {}, (world) => world.put("b", { record: { state: "critical" } })],
  ["single_active", { failover: "single_active" }, () => undefined],
])("PASSIVE-5: %s gives an alert, and no ejection", async (_, rules, prepare) => {
  const { world, judge, browse } = await shop(rules);
  world.does.a = stalls;
  prepare(world);
  expect(await browse(22)).not.toContain("b");
  expect(judge.health.sick[0]).toMatchObject({ clusterId: "a", isEjected: false });
  expect(judge.published.flat().map(({ state }) => state)).not.toContain("ejected");
});

test("with passive_health: false, only checks decide", async () => {
  const { world, browse } = await shop({ passive_health: false });
  world.does.a = fails;
  expect(harmed(await browse(16, mixed))).toBe(16);
});

test("answers from Cloudflare's cache do not hide a dead copy", async () => {
  const { world } = await shop();
  const cached = { headers: { "cf-cache-status": "HIT" } };
  world.does.a = ({ method }) => new Response("a", method === "GET" ? cached : { status: 502 });
  for (let n = 0; n < 6; n++) await world.read(n < 3 ? "/cart" : "/order", {}, { method: n % 2 ? "POST" : "GET" });
  expect(await world.read("/", {}, { method: "POST" })).toBe("b");
});

test("a cluster serves from its last endpoint that works", async () => {
  const { world, browse } = await shop();
  world.put("a", { record: { endpoints: ["a", "c", "d"].map((id) => ({ url: `https://${id}.example`, weight: 1 })) } });
  await browse(10);
  Object.assign(world.does, { a: refuses, c: refuses });
  expect(new Set(await browse(8, mixed))).toEqual(new Set(["d"]));
});

test("PASSIVE-5: a last copy at which half of the pages hang has one verdict, until it recovers", async () => {
  const { world, judge, browse } = await shop({ timeout_ms: 12_000 });
  world.put("b", { record: { state: "critical" } });
  world.does.b = refuses;
  const pattern = "x...x..x.xx.x.xx.xx.xx.x.xx.......xx.x";
  world.does.a = (request) =>
    pattern[Number(request.url.split("/").at(-1))] === "x" ? hangs(request) : new Response("a");
  await browse(pattern.length, (n) => ({ path: `/page/${n}` }));
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: false }]);
  await browse(36);
  expect(judge.states).toEqual(["failing", "well"]);
});

test.each([
  ["only writes with a cookie", () => ({ method: "POST" })],
  ["reads and writes", mixed],
])("PASSIVE-4, PASSIVE-6: with %s, a copy that fails writes is ejected, and returns", async (_, ask) => {
  const { world, judge, browse } = await shop();
  await browse(2, ask);
  world.does.a = ({ method }) => (method === "POST" ? fails() : new Response("a"));
  await browse(32, ask);
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
  world.does.a = undefined;
  await browse(49, ask);
  expect(judge.health.sick).toEqual([]);
});

const rarelyWrites = (n: number) => ({
  ...(n % 8 === 0 && { method: "POST", path: n % 16 === 0 ? "/order" : "/review" }),
  isNew: n % 3 === 0,
  accept: "text/html,application/xhtml+xml",
});

test("PASSIVE-8: a copy that fails its few writes is ejected, and only writes bring it back", async () => {
  const { world, judge, browse } = await shop();
  await browse(9, rarelyWrites);
  world.does.a = ({ method }) => (method === "POST" ? fails() : new Response("a"));
  await browse(200, rarelyWrites);
  expect(judge.health.sick).toMatchObject([{ clusterId: "a", isEjected: true }]);
  expect(judge.states.join()).toMatch(/^(failing,)?ejected$/);
  world.does.a = undefined;
  for (let n = 0; n < 12 && judge.health.sick.length > 0; n++) await browse(24, rarelyWrites);
  expect(judge.health.sick).toEqual([]);
});

test.each([
  ["used to work are reported", 9, ["failing"]],
  ["have never worked are ignored", 0, []],
])("PASSIVE-8: if all copies fail them, writes that %s", async (_, served, states) => {
  const { world, judge, browse } = await shop();
  await browse(served, rarelyWrites);
  for (const id of ["a", "b"]) world.does[id] = ({ method }) => (method === "POST" ? fails() : new Response(id));
  await browse(100, rarelyWrites);
  expect(judge.states).toEqual(states);
});

test.each([
  [["a"], true],
  [["a", "b"], false],
])("PASSIVE-4: if %j fail for 10 s in every 20 s, an ejection is %s", async (copies, isEjected) => {
  const { world, judge, browse } = await shop();
  const start = Date.now();
  for (const id of copies) world.does[id] = () => ((Date.now() - start) % 20_000 < 10_000 ? fails() : new Response(id));
  await browse(60, mixed);
  expect(judge.health.sick.some((each) => each.isEjected)).toBe(isEjected);
});

test("a busy service leaves room for the samples of a quiet one", () => {
  const outbox = new TrafficOutbox(() => "sender");
  for (let id = 0; id < 2 * MAX_SAMPLES; id++)
    outbox.sample({ id, namespace: "default", service: id < 3 ? "quiet" : "busy" } as Sample, false);
  expect(["quiet", "busy"].map((name) => outbox.hasRoomForSample("default", name))).toEqual([true, false]);
  const samples = outbox.next()?.samples ?? [];
  expect([samples.length, samples.filter(({ service }) => service === "quiet").length]).toEqual([MAX_SAMPLES, 3]);
});

test("each of 1,000 busy services is sampled only once for a batch, and a failure stays in it", () => {
  const outbox = new TrafficOutbox(() => "sender");
  let taken = 0;
  for (let id = 0; id < 5_000; id++) {
    const service = `shop-${id % 1_000}`;
    if (!outbox.hasRoomForSample("default", service)) continue;
    outbox.sample({ id, namespace: "default", service, result: id === 0 ? "failed" : "served" } as Sample, false);
    taken += 1;
  }
  expect([taken, outbox.next()?.samples?.length]).toEqual([1_000, MAX_SAMPLES]);
  expect(outbox.next()?.samples?.[0]).toMatchObject({ service: "shop-0", result: "failed" });
});

test("a service whose good sample found no room rests for three batches, or until a request fails", () => {
  const outbox = new TrafficOutbox(() => "sender");
  const services = Array.from({ length: 1_000 }, (_, id) => `shop-${id}`);
  const batch = () => {
    const taken = services.filter((service) => outbox.hasRoomForSample("default", service));
    for (const service of taken) outbox.sample({ namespace: "default", service, result: "served" } as Sample, false);
    outbox.acknowledge(outbox.next());
    return taken;
  };
  expect(Array.from({ length: 5 }, () => batch().length)).toEqual([1_000, 128, 128, 128, 1_000]);
  expect(batch()).not.toContain("shop-0");
  const series = { namespace: "default", service: "shop-0", site: "shop.example" };
  outbox.count({ ...series, tried: ["a"], status: 500, tookMs: 1, origin: "" }, 0);
  expect(batch()).toContain("shop-0");
});

test("the traffic figures count each body that breaks off", async () => {
  const { world, browse } = await shop();
  world.does.a = breaks;
  await browse(2);
  await world.pass(30_000);
  expect(sumOf(world.region.traffic.all())).toMatchObject({ statuses: [0, 5, 0, 0, 0], broken: 2 });
});

test("PASSIVE-1: a failed connection through the mesh does not count against the copy", async () => {
  const { world, judge, browse } = await shop({}, true);
  const sampled = vi.spyOn(judge.health, "sampled");
  world.does.a = () => new Response(null, { status: 521 });
  expect(harmed(await browse(10, mixed))).toBe(0);
  const samples = sampled.mock.calls.flatMap(([all]) => all).filter(({ result }) => result !== "served");
  expect(new Set(samples.map(({ result, ms }) => `${result} ${ms}`))).toEqual(new Set(["waiting 0"]));
});
