import { expect, test } from "vitest";
import { httpCheck } from "../../durable-objects/checks/http-check.ts";
import { UNCACHED } from "../../lib/http/uncached.ts";
import { callInZone, DESTINATION_HEADER } from "../../lib/proxy/relays.ts";
import { relayCheck } from "./check-relay.ts";
import { PEER_KEY } from "./region.test-helper.ts";
import { FAR, hangs, World } from "./world.test-helper.ts";

const WWW = "www.shop.example";
const RECORD = "mpreg-b.shop.example";
const status =
  (status: number, headers = {}) =>
  (): Response =>
    new Response(null, { status, headers });

/** Only the far copy `b` has a record. */
function routed(host = "b.example"): World {
  const world = new World({ host_header: "site" });
  world.region.put("b", `https://${host}`, ["web"], { at: FAR });
  const overrides = { zones: { [WWW]: "shop.example" }, records: { "shop.example": { [host]: RECORD } } };
  Object.assign(world.env, { MPREG_OVERRIDES_0: JSON.stringify(overrides) });
  return world;
}

test.each(["b.example", "192.0.2.1", "[2001:db8::1]"])(
  "%s gets the site's URL through its record, and a copy without one gets nothing",
  async (host) => {
    const world = routed(host);
    await world.visit("/cart?a=1", { "content-length": "1" }, { method: "POST", body: "x" });
    expect(world.received).toMatchObject({
      request: { url: `https://${WWW}/cart?a=1` },
      cf: { resolveOverride: RECORD },
    });
    expect(world.received.request.headers.has("x-forwarded-host")).toBe(false);
    expect(world.calls.filter((name) => name !== "near")).toEqual(["www"]);
  },
);

test("a host that deploy has not routed is served under the endpoint's name", async () => {
  expect(await new World({ host_header: "site" }).read()).toMatch(/^[ab]$/);
});

test("cache: false keeps a file out of the cache", async () => {
  const world = new World({ cache: false });
  await world.visit("/bill.pdf");
  expect(world.received.cf).toEqual(UNCACHED);
});

test.each([
  ["an anonymous read", undefined, true, {}, "GET"],
  ["a read with only our own cookie", undefined, true, { cookie: "mpreg-0123abcd=1" }, "GET"],
  ["a read with a cookie", undefined, false, { cookie: "session=anna" }, "GET"],
  ["a read with a key", undefined, false, { "x-api-key": "anna" }, "GET"],
  ["a range", undefined, false, { range: "bytes=5-9" }, "GET"],
  ["a HEAD", undefined, false, {}, "HEAD"],
  ["a read with a cookie", true, true, { cookie: "session=anna" }, "GET"],
  ["a range", true, true, { range: "bytes=5-9" }, "GET"],
  ["a HEAD", true, false, {}, "HEAD"],
])("%s with cache: %s may use the cache: %s", async (_, cache, expected, headers, method) => {
  const world = new World({ cache, affinity: "cookie" });
  world.does.a = world.does.b = status(200, { "cache-control": "max-age=60" });
  await world.visit("/logo.png");
  await world.visit("/logo.png", headers, { method });
  expect(world.received.cf).toEqual(expected ? { vary: expect.anything() } : UNCACHED);
});

let files = 0;

/** Returns a function that visits one new URL, and tells whether the request could use the cache. */
function fileOf(world: World): (headers: Record<string, string>, code?: number) => Promise<boolean> {
  const path = `/invoice-${files++}.pdf`;
  return async (headers, code = 200) => {
    world.does.a = world.does.b = status(code, headers);
    await world.visit(path);
    return "vary" in (world.received.cf as object);
  };
}

test.each<[Record<string, string>, number, boolean]>([
  [{}, 200, false],
  [{ "cache-control": "must-revalidate" }, 200, false],
  [{ "cache-control": "private, max-age=60" }, 200, false],
  [{ "cache-control": "public, s-maxage=0, max-age=60" }, 200, false],
  [{ "cache-control": "max-age=60", "set-cookie": "session=1" }, 200, false],
  [{ "cache-control": "max-age=60", "cdn-cache-control": "no-store" }, 200, false],
  [{ "cache-control": "max-age=60" }, 302, false],
  [{ expires: "0" }, 200, false],
  [{ expires: "Fri, 01 Jan 2100 00:00:00 GMT" }, 200, true],
  [{ "cache-control": "public" }, 200, true],
  [{ "cache-control": "max-age=60" }, 200, true],
])("by default, a file with %j and the status %i may use the cache after its first request: %s", async (...row) => {
  const [headers, code, expected] = row;
  const get = fileOf(new World());
  expect([await get(headers, code), await get(headers, code)]).toEqual([false, expected]);
});

test("a file's permission to be cached ends with its lifetime or its header, and covers no other URL", async () => {
  const world = new World();
  const get = fileOf(world);
  const allows = { "cache-control": "max-age=10" };
  await get(allows);
  expect(await fileOf(world)(allows)).toBe(false);
  await world.pass(6_000);
  expect(await get(allows)).toBe(true);
  await world.pass(6_000);
  expect([await get(allows), await get({}), await get({})]).toEqual([false, true, false]);
});

test("a stripped path is not cached under the URL of another service", async () => {
  const world = routed();
  const paths = [{ prefix: "/blog", service: "web", strip: true }];
  world.region.apply(
    [{ hosts: [WWW], service: "shop", paths }],
    [{ name: "shop" }, { name: "web", host_header: "site", cache: true }],
  );
  await world.visit("/blog/logo.png");
  expect(world.received.cf).toEqual({ ...UNCACHED, resolveOverride: RECORD });
});

test("a hub's check takes the visitors' way, and fails for a copy without a record", async () => {
  const world = routed();
  world.does["mpreg-checks"] = (request) => relayCheck(request, world.env);
  const visitor = { host: WWW, servername: WWW, site: WWW };
  const check = (url: string) => httpCheck({ url, timeoutMs: 1_000, visitor }, () => expect.unreachable(), world.env);
  expect(await check("https://b.example/up")).toMatchObject({ status: 200 });
  expect(world.received).toMatchObject({ request: { url: `https://${WWW}/up` }, cf: { resolveOverride: RECORD } });
  expect(await check("https://a.example/up")).toEqual({ kind: "refused", fault: "unrecorded" });
});

test("a blocked relay is named, and visitors still reach the copies that fail for it", async () => {
  const world = routed("93.184.215.14");
  world.does["mpreg-checks"] = status(403);
  const check = { url: "https://93.184.215.14", timeoutMs: 30_000, visitor: { host: WWW, servername: WWW, site: WWW } };
  expect(await httpCheck(check, () => expect.unreachable(), world.env)).toEqual({
    kind: "refused",
    fault: "unrelayed",
  });
  const failing = { record: { state: "critical" } } as const;
  world.put("a", failing);
  world.region.put("b", check.url, ["web"], failing);
  expect(await world.read()).toBe("www");
});

test("without a relay, a bare http address of delivery: dns is checked over a socket, with the site's Host", async () => {
  const world = routed();
  world.does["mpreg-checks"] = status(404);
  let sent = "";
  const socket = {
    opened: Promise.resolve(),
    closed: Promise.resolve(),
    close: async () => undefined,
    readable: new Response("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").body,
    writable: new WritableStream({
      write(bytes) {
        sent += new TextDecoder().decode(bytes);
      },
    }),
  };
  const visitor = { host: WWW, servername: WWW, site: WWW, direct: true };
  const check = (url: string) => httpCheck({ url, timeoutMs: 30_000, visitor }, () => socket as never, world.env);
  expect(await check("http://93.184.215.14/up")).toMatchObject({ status: 200 });
  expect(sent.toLowerCase()).toContain(`host: ${WWW}\r\n`);
  expect(await check("https://93.184.215.14/up")).toEqual({ kind: "refused", fault: "unrelayed" });
});

test("only a relay that shares a peer key can read a call and follow it", async () => {
  const world = routed();
  const bodies: string[] = [];
  world.does["mpreg-checks"] = async (request) => {
    bodies.push(await request.clone().text());
    return relayCheck(request, world.env);
  };
  const call = { url: "https://a.example", method: "GET", headers: { "x-key": "our-secret" } };
  const send = (keys: string[]) => callInZone(`mpreg-checks.${WWW}`, call, keys, new AbortController().signal);
  expect(await send(["another"])).toBeNull();
  expect(world.calls).toEqual(["mpreg-checks"]);
  expect((await send(["the next key", PEER_KEY]))?.status).toBe(200);
  expect(world.received.request.headers.get("x-key")).toBe("our-secret");
  expect(bodies.join()).not.toContain("our-secret");
});

test.each([
  ["https://c.example", WWW],
  ["http://c.example", "shop.localhost"],
])("a planet's visitor of shop.localhost reaches %s as %s", async (endpoint, host) => {
  const world = new World();
  world.region.put("c", endpoint, ["shop"], {});
  world.region.apply([{ hosts: [WWW, "shop.localhost"], service: "shop" }], [{ name: "shop", host_header: "site" }]);
  const fetch = async (_: string, { headers }: { headers: Headers }) => new Response(headers.get(DESTINATION_HEADER));
  Object.assign(world.env, { MPREG_SELF_HOSTED: "1", ORIGINS: { fetch } });
  expect(JSON.parse(await world.read("http://shop.localhost/"))).toMatchObject({ host, servername: host });
});

test.each([521, 522, 526])("a streamed upload goes to the next copy after %i", async (code) => {
  const world = new World();
  world.put("b", { at: FAR });
  world.does.a = (request) => request.arrayBuffer().then(status(code));
  world.does.b = async (request) => new Response(String((await request.arrayBuffer()).byteLength));
  expect(await world.read("/", {}, { method: "POST", body: new Uint8Array(300_000) })).toBe("300000");
});

test.each([
  [19_000, 200],
  [90_000, 502],
])("a write that gets 522 after %i ms ends with %i", async (ms, expected) => {
  const world = new World();
  world.put("b", { at: FAR });
  world.does.a = () => new Promise((resolve) => setTimeout(resolve, ms)).then(status(522));
  expect((await world.visit("/", {}, { method: "POST" })).status).toBe(expected);
});

test.each([
  ["/login", "https"],
  ["/", "http"],
])("a redirect from http at %s to the copy's https login leads to %s", async (path, scheme) => {
  const world = new World();
  world.put("b", { at: FAR });
  world.does.a = status(301, { location: "https://a.example/login" });
  expect((await world.visit(`http://${WWW}${path}`)).headers.get("location")).toBe(`${scheme}://${WWW}/login`);
});

test.each([status(404), status(308), status(200, { "content-type": "text/html" }), hangs])(
  "an ACME challenge reaches the copy that has it, also if that fails its check (%#)",
  async (other) => {
    const world = new World();
    world.put("b", { at: FAR, record: { state: "critical" } });
    world.does.a = other;
    expect(await world.read(`/.well-known/acme-challenge/${"t".repeat(43)}`)).toBe("b");
  },
);

test("a site without a KV namespace serves its visitors, and logs no warning", async () => {
  const world = new World();
  const { SITE_COPY: _, ...env } = world.env;
  world.env = env;
  expect((await world.visit()).status).toBe(200);
  await world.update();
  expect(console.warn).not.toHaveBeenCalled();
});
