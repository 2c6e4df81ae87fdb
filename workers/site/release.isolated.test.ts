import { expect, test } from "vitest";
import type { Arm } from "../../hub-core/base/config/hub-config.ts";
import type { ServiceRules } from "../../hub-core/services/declaration/declaration.ts";
import { FAR, hangs, refuses, World } from "./world.test-helper.ts";

const HTML = { "content-type": "text/html; charset=utf-8" };
const notFound = (): Response => new Response("missing", { status: 404, headers: { "cache-control": "max-age=60" } });
const arm = (version: string, share: number, more: Partial<Arm> = {}): Arm => ({ version, tags: [], share, ...more });

/** Each cluster has its own version, and the files with `-ID.` or `/ID/` in their path. Visitors get the near `a`. */
function release(rules: Partial<ServiceRules> = {}, ids = ["a", "b"], missing = notFound) {
  const world = new World(rules);
  const asked: string[] = [];
  for (const [at, id] of ids.entries()) {
    world.put(id, { service: { version: `${at + 1}.0.0` }, ...(at > 0 && { at: FAR }) });
    world.does[id] = ({ url }) => {
      asked.push(id);
      return new RegExp(`-${id}\\.|/${id}/`).test(new URL(url).pathname) ? new Response(id) : missing();
    };
  }
  /** The body, and the clusters that were asked. */
  const get = async (...request: Parameters<World["read"]>): Promise<string> =>
    `${await world.read(...request)} after ${asked.splice(0).join("")}`;
  return { world, get };
}

test.each([
  "/assets/basket-b.js",
  "/main-b.css?v=1",
  "/fonts/inter-b.woff2",
  "/_app/immutable/nodes/3-b.js",
  "/docs/_next/data/b/basket.json",
  "/assets/prices-b.json",
])("CANARY-12: %s comes from the version that has it, without any configuration", async (path) => {
  expect(await release().get(path)).toBe("b after ab");
});

test.each([
  ["a page", "/b/page", {}, "GET"],
  ["a page with the name of a file", "/b/chart.js", { "sec-fetch-dest": "document" }, "GET"],
  ["a page over plain HTTP", "/b/chart.js", { accept: "text/html,application/xhtml+xml" }, "GET"],
  ["an API call", "/b/orders/7.json", {}, "GET"],
  ["the data of a page", "/b/invite/__data.json", {}, "GET"],
  ["a component of a page", "/b/basket?_rsc=1x2y", { rsc: "1" }, "GET"],
  ["a download", "/b/ticket.pdf", {}, "GET"],
  ["a write", "/b/logo.png", {}, "DELETE"],
])("CANARY-12: the 404 of %s reaches the visitor, and no other version is asked", async (_, path, headers, method) => {
  expect(await release().get(path, headers, { method })).toBe("missing after a");
});

test.each([
  ["index.html", () => new Response("index", { headers: HTML })],
  ["a bucket's 403", () => new Response("index", { status: 403, headers: { "content-type": "application/xml" } })],
])("CANARY-12: %s counts as a missing file, and stays the response if no version has the file", async (_, missing) => {
  const { get } = release({}, ["a", "b"], missing);
  expect([await get("/app-b.js"), await get("/app-c.js")]).toEqual(["b after ab", "index after ab"]);
});

test("CANARY-12: a file of another version sets neither that version's session nor an affinity cookie", async () => {
  const { world } = release({ affinity: "cookie" });
  world.does.b = () => new Response("b", { headers: { "set-cookie": "session=fresh" } });
  const response = await world.visit("/app-b.js", { cookie: "session=anna" });
  expect([await response.text(), response.headers.getSetCookie()]).toEqual(["b", []]);
});

test.each([
  ["different versions", "2.0.0"],
  ["one version", "1.0.0"],
])("CANARY-12: without affinity, each address keeps one of two equal clusters with %s", async (_, version) => {
  const world = new World();
  world.put("a", { service: { version: "1.0.0" } });
  world.put("b", { service: { version } });
  const served = new Set<string>();
  for (let n = 0; n < 36; n++)
    served.add(`${await world.read("/app.js", { "cf-connecting-ip": `203.0.113.${n % 12}` })}${n % 12}`);
  expect([served.size, new Set([...served].map(([copy]) => copy)).size]).toEqual([12, 2]);
});

test.each([
  ["stopped", [arm("2.0.0", 0, { canary: "stopped" })]],
  ["replaced", [arm("1.0.0", 1, { canary: "promoted" }), arm("2.0.0", 0, { canary: "promoted" })]],
])("CANARY-12: a version that is %s still serves its files, and no page", async (_, arms) => {
  const { world, get } = release();
  world.region.splits = { web: arms };
  expect([await get("/app-b.js"), await get("/b/page")]).toEqual(["b after ab", "missing after a"]);
});

test.each([
  ["has a share of 0", [arm("2.0.0", 0)]],
  ["a split leaves out", [arm("1.0.0", 1)]],
])("CANARY-12: a version that %s serves only files whose names cannot be guessed, and no page", async (_, arms) => {
  const { world, get } = release();
  world.region.splits = { web: arms };
  const hashed = [
    "/b/app-Bx3k9a-z.js",
    "/b/app-BxQkraQz.js.map",
    "/b/main.3f9c2ab1e07d.css",
    "/b/31d6cfe0d16ae931b73c.png",
    "/_next/data/b/cart.json",
  ];
  for (const path of hashed) expect(await get(path), path).toBe("b after ab");
  const guessable = ["/app-b.js", "/b/new-phone-18.png", "/b/launch-campaign.png", "/page-data/b/page-data.json"];
  for (const path of [...guessable, "/b/invoices/12345678.png", "/b/page"])
    expect(await get(path), path).toBe("missing after a");
});

test("CANARY-12: a stopped version does not serve a file that another version has too", async () => {
  const { world, get } = release({}, ["a", "b", "c"]);
  world.region.splits = { web: [arm("2.0.0", 0, { canary: "stopped" })] };
  expect(await get("/b/vendor-c.js")).toBe("c after ac");
});

test("CANARY-12: the tags of a split tell builds of one version apart", async () => {
  const { world, get } = release();
  world.put("b", { service: { version: "1.0.0", tags: ["green"] }, at: FAR });
  expect(await get("/_app/immutable/app-b.js")).toBe("missing after a");
  world.region.splits = { web: [{ version: null, tags: ["green"], share: 0 }] };
  await world.update();
  await get("/");
  expect(await get("/_app/immutable/app-b.js")).toBe("b after ab");
});

test("CANARY-12: a scanner's request reaches one cluster of at most three other versions", async () => {
  const { world, get } = release({}, [..."abcdefg"]);
  world.put("b2", { service: { version: "2.0.0" }, at: FAR });
  expect(await get("/wp-admin/x.js")).toMatch(/^missing after a[b-g]{3}$/);
  expect(world.calls).not.toContain("b2");
});

test("CANARY-12: a standby of single_active serves no file", async () => {
  const { world, get } = release({ failover: "single_active" });
  world.region.active = { cluster_id: "a", epoch: 1 };
  expect(await get("/app-b.js")).toBe("missing after a");
});

test("CANARY-12: a drained cluster serves its files until drain_time is over", async () => {
  const { world, get } = release();
  const record = { state: "draining", draining: true, stateSince: Date.now() } as const;
  world.put("b", { service: { version: "2.0.0" }, record });
  expect(await get("/app-b.js")).toBe("b after ab");
  await world.pass(600_000);
  expect(await get("/app-b.js")).toBe("missing after a");
});

test("CANARY-12: a second cluster of the version serves the file if the first one is down", async () => {
  const { world } = release();
  world.put("c", { service: { version: "2.0.0" }, at: { latitude: 40, longitude: 170 } });
  world.does.b = refuses;
  expect(await world.read("/app-b.js")).toBe("c");
});

test.each([
  ["has answered", notFound, "max-age=60"],
  ["refuses connections", refuses, "no-store"],
  ["hangs", hangs, "no-store"],
])("CANARY-12: if the other version %s, the 404 of a file keeps or loses its lifetime", async (_, does, expected) => {
  const { world } = release();
  world.does.b = does;
  const { status, headers } = await world.visit("/app-c.js");
  expect([status, headers.get("cache-control")]).toEqual([404, expected]);
});

test("CANARY-12: a file uses the cache only at a version that has delivered it, and a cached 404 does not hide it", async () => {
  const { world } = release({ cache: true });
  const { a } = world.does;
  const cached: boolean[] = [];
  let isPoisoned = false;
  world.does.a = (request) => {
    const usesCache = "vary" in (world.received.cf as object);
    cached.push(usesCache);
    const hit = new Response(null, { status: 404, headers: { "cf-cache-status": "HIT" } });
    return usesCache && isPoisoned ? hit : (a?.(request) as Response);
  };
  for (const path of ["/kept-b.js", "/kept-b.js", "/kept-a.js", "/kept-a.js"]) await world.visit(path);
  expect(cached).toEqual([false, false, false, true]);
  isPoisoned = true;
  expect(await world.read("/kept-a.js")).toBe("a");
});

test("CANARY-12: a file of another version counts as one good request of the visitor's cluster", async () => {
  const { world } = release();
  await world.visit("/app-b.js");
  world.does.a = undefined;
  await world.update();
  const rows = world.region.traffic.take(() => true);
  expect(new Set(rows.map(({ cluster }) => cluster))).toEqual(new Set(["a"]));
  expect(rows.map(({ statuses, failovers }) => [statuses[3], failovers])).toEqual(rows.map(() => [0, 0]));
  expect(world.region.troubled).toEqual([]);
});
