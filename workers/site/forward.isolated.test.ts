import { describe, expect, test, vi } from "vitest";
import { tunnelUrl } from "../../hub-core/base/network/endpoint-address.ts";
import { selected } from "../../hub-core/services/traffic/request-list.ts";
import { plainPage } from "../../lib/visit/pages.ts";
import type { SiteEnv } from "./env.ts";
import { FAR, hangs, refuses, World } from "./world.test-helper.ts";

const CRITICAL = { record: { state: "critical" } } as const;
const POST = { method: "POST", body: "order" };
const status = (code: number) => (): Response => new Response("own page", { status: code });
const breaks = (): Promise<Response> => Promise.reject(new Error("Network connection lost."));
const isProbe = ({ method }: Request): boolean => method === "HEAD";
const clusterCalls = ({ calls }: World): string[] => calls.filter((name) => name.length === 1);

describe("requests", () => {
  test("a visitor can forge neither the forwarded headers nor request_headers, in any spelling", async () => {
    const world = new World({ request_headers: { "x-origin-secret": "s3cret" } });
    const forged = ["x-forwarded-for", "X_Forwarded_Host", "x-forwarded-proto", "x-forwarded-prefix", "forwarded"];
    const more = ["x-real-ip", "x-original-url", "x-origin-secret", "x_origin_secret", "x-mpreg-epoch", "x-hop"];
    const headers = Object.fromEntries([...forged, ...more].map((name) => [name, "forged"]));
    await world.visit("/", { ...headers, connection: "x-hop, x-origin-secret", authorization: "Bearer a.b.c" });
    expect(Object.fromEntries(world.received.request.headers)).toEqual({
      authorization: "Bearer a.b.c",
      "x-forwarded-for": "203.0.113.9",
      "x-real-ip": "203.0.113.9",
      "cf-connecting-ip": "203.0.113.9",
      "x-forwarded-host": "www.shop.example",
      "x-forwarded-proto": "https",
      "x-mpreg-hops": "1",
      "x-request-id": expect.any(String),
      "x-origin-secret": "s3cret",
    });
    expect(world.received.request.redirect).toBe("manual");
  });

  test("with cache: true, Cloudflare's cache is left to the application's headers, including Vary", async () => {
    const world = new World({ cache: true });
    await world.visit("/logo.png");
    expect(world.received.cf).toEqual({ vary: { default: { action: "passthrough" } } });
  });

  test.each([
    ["/api/items?q=1", "https://c.example/items?q=1", "/api"],
    ["/api", "https://c.example/", "/api"],
    ["/api/v1/x", "https://c.example/api/v1/x", null],
    ["/apis", "https://a.example/apis", null],
    ["https://eu.shop.example./health", "https://a.example/health", null],
  ])("%s goes to %s", async (url, sent, prefix) => {
    const world = new World();
    const paths = [
      { prefix: "/api", service: "api", strip: true },
      { prefix: "/api/v1", service: "api", strip: false },
    ];
    world.region.apply([{ hosts: ["*.shop.example"], service: "web", paths }], [{ name: "web" }, { name: "api" }]);
    world.put("b", { at: FAR });
    world.put("c", {}, "api");
    await world.visit(url);
    const { request } = world.received;
    expect([request.url, request.headers.get("x-forwarded-prefix")]).toEqual([sent, prefix]);
  });

  test.each([
    ["https://a.example/login?next=1", "https://www.shop.example/login?next=1"],
    ["http://a.example", "https://www.shop.example/"],
    ["https://a.example.org/", "https://a.example.org/"],
    ["https://a.example:8443/", "https://a.example:8443/"],
    ["/login", "/login"],
  ])("a redirect to %s arrives as %s", async (location, expected) => {
    const world = new World();
    world.put("b", { at: FAR });
    world.does.a = () => new Response(null, { status: 302, headers: { location } });
    expect((await world.visit()).headers.get("location")).toBe(expected);
  });

  test("a site whose cluster is the site itself ends in 508", async () => {
    const world = new World();
    world.does.a = world.does.b = ({ headers }) => world.start("/", Object.fromEntries(headers));
    expect((await world.visit("/", { "x-mpreg-hops": "-100" })).status).toBe(508);
    expect(clusterCalls(world)).toHaveLength(3);
  });

  test("the probe with which mpreg verify recognises a site counts as no error", async () => {
    const world = new World();
    expect((await world.visit("/", { "x-mpreg-hops": "9" })).status).toBe(508);
    await world.visit();
    await world.pass(30_000);
    expect([...world.region.traffic.all()].map(({ statuses }) => statuses[4])).toEqual([0]);
  });
});

describe("choice of a cluster", () => {
  const ofTwenty = async (world: World): Promise<string[]> => {
    const answers = new Set<string>();
    for (let i = 0; i < 20; i++) answers.add(await world.read("/", { "cf-connecting-ip": `203.0.113.${i}` }));
    return [...answers].sort();
  };

  test("equal clusters share the visitors", async () => {
    expect(await ofTwenty(new World())).toEqual(["a", "b"]);
  });

  test.each([
    ["a backup", { record: { metadata: { routing: { priority: 1 } } } }],
    ["in a maintenance window", { record: { maintenance: { startsAt: 0, endsAt: 2 ** 47 } } }],
    ["in another namespace", { record: { namespace: "other" } }],
    ["on the empty side of a split", { service: { version: "2.0.0" } }],
    ["at a bare address on Cloudflare", { record: { endpoints: [{ url: "http://198.51.100.1", weight: 1 }] } }],
    ["critical", CRITICAL],
  ])("a cluster gets no visitors while it is %s", async (_, spec) => {
    const world = new World();
    world.region.splits = { web: [{ version: "1.x", tags: [], share: 1 }] };
    world.put("a", spec);
    world.put("b", { at: FAR });
    expect(await ofTwenty(world)).toEqual(["b"]);
  });

  test("if all checks fail, the clusters are tried anyway, but not one that an operator has closed", async () => {
    const world = new World();
    world.put("a", CRITICAL);
    world.put("b", { ...CRITICAL, at: FAR });
    world.put("c", { record: { state: "draining", stateSince: Date.now() } });
    world.put("d", { record: { namespace: "other" } });
    expect(await world.read()).toBe("a");
    world.does.a = refuses;
    expect(await world.read("/", {}, POST)).toBe("b");
    world.does.b = refuses;
    expect(await world.read()).toBe("<h1>Back soon</h1>");
    world.does.a = undefined;
    expect(await world.read()).toBe("a");
  });

  test.each([
    ["with hubs", undefined],
    ["without hubs", refuses],
  ])("a read with credentials leaves a silent cluster within five seconds %s", async (_, hubs) => {
    const world = new World();
    world.put("b", { at: FAR });
    await world.visit();
    world.does.a = hangs;
    world.hubsDo(hubs);
    const before = Date.now();
    expect(await world.read("/", { cookie: "session=1" })).toBe("b");
    expect(Date.now() - before).toBeLessThan(5_000);
  });
});

describe("a slow read", () => {
  const answerAfter = (ms: number, answer: Response) =>
    new Promise<Response>((resolve) => setTimeout(() => resolve(answer), ms));

  async function nearAndFar(timeout_ms = 120_000) {
    const world = new World({ timeout_ms });
    world.put("b", { at: FAR });
    await world.visit();
    await world.pass(2_000);
    world.calls.length = 0;
    return world;
  }

  test("it leaves a silent cluster within five seconds, and has it checked only if the silence lasts", async () => {
    const world = await nearAndFar();
    world.does.a = hangs;
    let body: string | undefined;
    void world.start().then(async (answer) => (body = await answer.text()));
    for (let ms = 0; ms < 5_000; ms += 250) await world.pass(250);
    expect([body, world.region.reported]).toEqual(["b", []]);
    for (let ms = 0; ms < 5_000; ms += 500) await world.pass(500);
    expect(world.region.reported).toEqual(["a"]);
  });

  test.each<[string, (probe: Request) => Response | Promise<Response>]>([
    ["answers the probe", status(404)],
    ["closes the probe's connection", breaks],
    ["closes it behind Cloudflare", status(520)],
    ["swallows only our own path", (probe) => (probe.url.includes("/.") ? hangs(probe) : new Response())],
  ])("an export of 100 s runs once at a cluster that %s, and causes no report", async (_, atProbe) => {
    const world = await nearAndFar();
    world.does.a = (request) => (isProbe(request) ? atProbe(request) : answerAfter(100_000, new Response("a")));
    expect(await world.read("/export")).toBe("a");
    expect([world.calls.includes("b"), world.region.reported]).toEqual([false, []]);
  });

  test("it stays at a healthy cluster whose version loses its visitors meanwhile", async () => {
    const world = await nearAndFar();
    world.put("a", { service: { version: "2.0.0" } });
    await world.update();
    world.does.a = (request) => (isProbe(request) ? new Response() : answerAfter(40_000, new Response("a")));
    const read = world.read("/export");
    world.region.splits = {
      web: [
        { version: "1.x", tags: [], share: 1 },
        { version: "2.x", tags: [], share: 0 },
      ],
    };
    expect(await read).toBe("a");
  });

  test.each([
    ["/confirm?token=7", 200],
    ["/callback?state=1&code=7", 200],
    ["/confirm/7", 302],
  ])("the link %s gets the answer of a busy single worker that fails its check, not a %i", async (url, code) => {
    const world = await nearAndFar();
    world.does.a = (request) => (isProbe(request) ? hangs(request) : answerAfter(20_000, new Response("a")));
    world.does.b = () => new Response("already used", { status: code });
    setTimeout(() => world.put("a", CRITICAL), 6_000);
    expect([await world.read(url), world.region.reported]).toEqual(["a", []]);
  });

  test.each([
    [401, "session=1", "a"],
    [302, "session=1", "a"],
    [500, "", "a"],
    [404, "", "a"],
    [302, "", "a"],
    [200, "session=1", "b"],
  ])(
    "if its hedge gets %i with the cookie '%s', the visitor gets the answer of %s",
    async (status, cookie, expected) => {
      const world = await nearAndFar();
      world.does.a = (request) => (isProbe(request) ? hangs(request) : answerAfter(20_000, new Response("a")));
      world.does.b = () => new Response("b", { status });
      expect(await world.read("/", cookie ? { cookie } : {})).toBe(expected);
      expect(world.calls).toContain("b");
    },
  );

  test.each([
    ['sessionid=""; expires=Thu, 01 Jan 1970 00:00:00 GMT', "a"],
    ["seen=1; expires=Thu, 01 Jan 2099 00:00:00 GMT, sessionid=new; Path=/", "a"],
    ["sessionid=1; Max-Age=3600", "b"],
    ["seen=1; Path=/; sessionid=attribute", "b"],
  ])("if its hedge sets the cookie %s, the visitor gets the answer of %s", async (cookie, expected) => {
    const world = await nearAndFar();
    world.does.a = (request) => (isProbe(request) ? hangs(request) : answerAfter(20_000, new Response("a")));
    world.does.b = () => new Response("b", { headers: { "set-cookie": cookie } });
    expect(await world.read("/", { cookie: "theme=dark; sessionid=1" })).toBe(expected);
  });

  test("its probe names the site, and has nothing of the visitor", async () => {
    const world = await nearAndFar();
    world.does.a = (request) => (isProbe(request) ? new Response() : answerAfter(1_500, new Response("a")));
    await world.visit("/", { cookie: "session=1" });
    expect([...world.received.request.headers.keys()]).toEqual(["user-agent", "x-forwarded-host", "x-forwarded-proto"]);
  });

  test("it is hedged when a cluster that answers only probes fails its check", async () => {
    const world = await nearAndFar();
    world.does.a = (request) => (isProbe(request) ? new Response() : hangs(request));
    setTimeout(() => world.put("a", CRITICAL), 6_000);
    expect(await world.read()).toBe("b");
  });

  const breaksLate = () => new Promise<Response>((_, reject) => setTimeout(() => reject(new Error("reset")), 20_000));

  test.each<[string, number, (request: Request) => Response | Promise<Response>]>([
    ["breaks the connection", 401, (request) => (isProbe(request) ? hangs(request) : breaksLate())],
    ["stays silent", 401, hangs],
    ["wakes and times out", 504, (request) => (isProbe(request) ? answerAfter(5_000, new Response()) : hangs(request))],
  ])("if its hedge gets 401 and the first cluster %s, the visitor gets %i", async (_, expected, a) => {
    const world = await nearAndFar();
    Object.assign(world.does, { a, b: status(401) });
    expect((await world.visit("/", { cookie: "session=1" })).status).toBe(expected);
  });
});

describe("a read that has failed", () => {
  const SESSION = { cookie: "session=1" };

  test.each([
    [502, SESSION, {}, "own page"],
    [503, { authorization: "Bearer a" }, {}, "own page"],
    [504, { "x-api-key": "a" }, {}, "own page"],
    [503, {}, {}, "b"],
    [503, { cookie: "mpreg-0123abcd=a" }, {}, "b"],
    [503, SESSION, { retry_with_credentials: true }, "b"],
    [522, SESSION, {}, "b"],
  ])("with %i, the headers %j and the rules %j gives the visitor %s", async (code, headers, rules, body) => {
    const world = new World(rules);
    world.put("b", { at: FAR });
    world.does.a = status(code);
    expect(await world.read("/", headers)).toBe(body);
    expect(clusterCalls(world)).toEqual(body === "b" ? ["a", "b"] : ["a"]);
  });

  test("with cookies is not the first trial of an ejected cluster, because it could not fail over", async () => {
    const world = new World();
    world.put("b", { at: FAR });
    world.does.a = status(503);
    for (let n = 0; n < 10; n++) await world.read(`/${n}`);
    await world.pass(5_000);
    const asked = (): number => clusterCalls(world).filter((id) => id === "a").length;
    const before = asked();
    expect([await world.read("/", SESSION), asked()]).toEqual(["b", before]);
    expect([await world.read("/"), asked()]).toEqual(["b", before + 1]);
  });

  test("without a response goes to the next cluster with its cookies", async () => {
    const world = new World();
    world.put("b", { at: FAR });
    world.does.a = breaks;
    expect(await world.read("/", SESSION)).toBe("b");
  });
});

describe("pages", () => {
  test.each([
    ["refuses", refuses, {}, 503, "Back soon"],
    ["refuses a write", refuses, POST, 503, "Back soon"],
    ["is unreachable for Cloudflare", status(521), {}, 503, "Back soon"],
    ["breaks during a write", breaks, POST, 502, "may still have processed"],
    ["hangs", hangs, {}, 504, "too long"],
    ["answers 503 itself", status(503), {}, 503, "own page"],
    ["answers 500 itself", status(500), {}, 500, "own page"],
  ])("if every cluster %s, the visitor gets the right page", async (_, behaviour, init, code, text) => {
    const world = new World({ timeout_ms: 5_000 });
    world.does.a = world.does.b = behaviour;
    const answer = await world.visit("/", {}, init);
    expect([answer.status, await answer.text()]).toEqual([code, expect.stringContaining(text)]);
    expect(answer.headers.has("retry-after")).toBe(text === "Back soon");
  });

  test("the application's 503 is not given up for a critical cluster", async () => {
    const world = new World();
    world.put("b", CRITICAL);
    world.does.a = status(503);
    expect(await world.read()).toBe("own page");
  });

  test("a site without clusters and without when_down shows the default page", async () => {
    const world = new World();
    world.region.apply([{ hosts: ["www.shop.example"], service: "new" }], [{ name: "new" }]);
    const answer = await world.visit();
    expect([answer.status, answer.headers.get("content-type")]).toEqual([503, "text/html; charset=utf-8"]);
    expect(await answer.text()).toContain("Temporarily unavailable");
  });
});

describe("affinity", () => {
  const cookieOf = (answer: Response): string => answer.headers.getSetCookie().at(-1)?.split(";")[0] ?? "";

  /** The visitor is on `a`, although `b` has since become the better cluster. */
  async function signedIn(): Promise<{ world: World; session: { cookie: string } }> {
    const world = new World({ affinity: "cookie" });
    world.put("b", { at: FAR });
    const session = { cookie: cookieOf(await world.visit()) };
    world.put("a", { at: FAR });
    world.put("b");
    await world.update();
    return { world, session };
  }

  test.each([
    ["https", /^__Host-mpreg-\w{8}=[\w-]{48}; Path=\/; HttpOnly; Secure; SameSite=None$/],
    ["http", /^mpreg-\w{8}=[\w-]{48}; Path=\/; HttpOnly; SameSite=Lax$/],
  ])("over %s the cookie is set once, and the application never sees it", async (scheme, form) => {
    const world = new World({ affinity: "cookie" });
    world.does.a = world.does.b = () => new Response("", { headers: { "set-cookie": "own=1" } });
    const url = `${scheme}://www.shop.example/`;
    const first = await world.visit(url);
    expect(first.headers.getSetCookie()).toEqual(["own=1", expect.stringMatching(form)]);
    const second = await world.visit(url, { cookie: `${cookieOf(first)}; own=1; mpreg-fan=2` });
    expect(second.headers.getSetCookie()).toEqual(["own=1"]);
    expect(world.received.request.headers.get("cookie")).toBe("own=1; mpreg-fan=2");
    await world.visit(url, { cookie: cookieOf(first) });
    expect(world.received.request.headers.has("cookie")).toBe(false);
  });

  test("the cookie outweighs scores and survives a restart, but a changed one is ignored", async () => {
    const { world, session } = await signedIn();
    world.restart();
    await world.update();
    expect(await world.read("/", session)).toBe("a");
    for (const value of ["", "a", "A".repeat(32)])
      expect(await world.read("/", { cookie: session.cookie.replace(/=.*/, `=${value}`) })).toBe("b");
  });

  test("an isolate whose catalog is old does not move a visitor off a cluster that is new to it", async () => {
    const world = new World({ affinity: "cookie" });
    for (const id of ["a", "b"]) world.put(id, { at: FAR });
    await world.visit();
    const quiet = world.worker;
    world.put("c");
    world.restart();
    await world.update();
    const cookie = cookieOf(await world.visit());
    world.worker = quiet;
    expect(await world.read("/", { cookie })).toBe("c");
  });

  test.each([
    ["the service is renamed", "a", "shop"],
    ["the cluster is renamed", "c", "web"],
  ])("a visitor keeps the server when %s", async (_, id, name) => {
    const { world, session } = await signedIn();
    world.region.apply([{ hosts: ["www.shop.example"], service: name }], [{ name, affinity: "cookie" }]);
    world.put("a", {}, "other");
    world.put("b", {}, name);
    world.region.put(id, "https://a.example", [name], { at: FAR });
    await world.update();
    const cookie = cookieOf(await world.visit("/", session));
    expect([await world.read("/", session), await world.read("/", { cookie })]).toEqual(["a", "a"]);
  });

  test("a cookie without the third signature stays valid", async () => {
    const { world, session } = await signedIn();
    const response = await world.visit("/", { cookie: session.cookie.slice(0, -16) });
    expect([await response.text(), cookieOf(response)]).toEqual(["a", ""]);
  });

  test("each service has its own cookie", async () => {
    const world = new World();
    const paths = [{ prefix: "/api", service: "api", strip: false }];
    const services = ["web", "api"].map((name) => ({ name, affinity: "cookie" as const }));
    world.region.apply([{ hosts: ["www.shop.example"], service: "web", paths }], services);
    world.put("c", {}, "api");
    const web = cookieOf(await world.visit());
    const api = cookieOf(await world.visit("/api"));
    expect(web.split("=")[0]).not.toBe(api.split("=")[0]);
    expect(cookieOf(await world.visit("/api", { cookie: `${web}; ${api}` }))).toBe("");
    expect(world.received.request.headers.has("cookie")).toBe(false);
  });

  test("CANARY-7: a visitor leaves a version that is stopped, even if the other is down, but not one whose canary runs", async () => {
    const { world, session } = await signedIn();
    const withCanary = async (canary: "running" | "stopped"): Promise<string> => {
      world.region.splits = { "default/web": [{ version: "2", tags: [], share: 0, canary }] };
      await world.update();
      return world.read("/", session);
    };
    world.put("a", { at: FAR, service: { version: "2.0.0" } });
    expect([await withCanary("running"), await withCanary("stopped")]).toEqual(["a", "b"]);
    world.put("b", CRITICAL);
    expect(await withCanary("stopped")).toBe("b");
  });

  test("ROUTE-64: a visitor leaves a version with a share of 0, but not one that the split leaves out", async () => {
    const { world, session } = await signedIn();
    const withArm = async (version: string, share: number): Promise<string> => {
      world.region.splits = { web: [{ version, tags: [], share }] };
      await world.update();
      return world.read("/", session);
    };
    world.put("a", { at: FAR, service: { version: "2.0.0" } });
    world.put("b", { service: { version: "1.0.0" } });
    expect([await withArm("1", 1), await withArm("2", 0)]).toEqual(["a", "b"]);
  });

  test("a browser's first requests get one cluster, and different browsers get different ones", async () => {
    const world = new World({ affinity: "cookie" });
    const clusters = new Set<string>();
    for (let i = 0; i < 8; i++) {
      const headers = { "user-agent": `browser ${i}` };
      const own = new Set<string>();
      for (const path of ["/", "/a.css", "/b.js", "/c.png"]) own.add(await world.read(path, headers));
      expect(own.size).toBe(1);
      clusters.add([...own].join());
    }
    expect(clusters.size).toBe(2);
  });

  test.each([
    ["public, max-age=60", false],
    ["s-maxage=1", false],
    ["public, max-age=0", true],
    ["private, max-age=60", true],
  ])("a response with %s gets the cookie: %s", async (value, isSet) => {
    const world = new World({ affinity: "cookie" });
    world.does.a = world.does.b = () => new Response("", { headers: { "cache-control": value } });
    expect((await world.visit()).headers.has("set-cookie")).toBe(isSet);
  });

  test("a visitor stays on one of a cluster's endpoints, and on the cluster when that endpoint is gone", async () => {
    const { world, session } = await signedIn();
    const endpoints = (...ids: string[]) => ids.map((id) => ({ url: `https://${id}.example`, weight: 1 }));
    for (const ids of ["xa", "x"]) {
      world.put("a", { at: FAR, record: { endpoints: endpoints(...ids) } });
      await world.update();
      expect(await world.read("/", session)).toBe(ids.at(-1));
    }
  });

  test("after a failover the visitor stays on the new cluster", async () => {
    const { world, session } = await signedIn();
    world.does.a = refuses;
    const moved = await world.visit("/", session);
    world.does.a = undefined;
    world.put("a");
    world.put("b", { at: FAR });
    await world.update();
    expect([await moved.text(), await world.read("/", { cookie: cookieOf(moved) })]).toEqual(["b", "b"]);
  });

  test("a draining cluster keeps its visitors for drain_time_ms, and gets no new ones", async () => {
    const { world, session } = await signedIn();
    world.put("a", { record: { state: "draining", draining: true, stateSince: Date.now() } });
    world.put("b", { at: FAR });
    await world.pass(590_000);
    await world.update();
    expect([await world.read("/", session), await world.read()]).toEqual(["a", "b"]);
    await world.pass(10_000);
    expect(await world.read("/", session)).toBe("b");
  });

  test("a draining cluster that fails its check loses its visitors", async () => {
    const { world, session } = await signedIn();
    const failingEndpoints = [{ index: 0, reason: "check: HTTP 502", cause: "check", ejected: "" }] as const;
    world.put("a", { record: { state: "draining", draining: true, stateSince: Date.now(), failingEndpoints } });
    await world.update();
    expect(await world.read("/", session, POST)).toBe("b");
  });

  test("a failing check moves the visitor, unless all checks fail", async () => {
    const { world, session } = await signedIn();
    world.put("a", { ...CRITICAL, at: FAR });
    await world.update();
    expect(await world.read("/", session)).toBe("b");
    world.put("b", CRITICAL);
    await world.update();
    expect(await world.read("/", session)).toBe("a");
  });

  test.each([500, 503])("a page that every cluster answers with %i moves nobody", async (code) => {
    const { world, session } = await signedIn();
    world.does.a = world.does.b = status(code);
    for (let i = 0; i < 10; i++) expect(cookieOf(await world.visit("/", session))).toBe("");
    world.does.a = world.does.b = undefined;
    await world.visit();
    expect(await world.read("/", session)).toBe("a");
  });

  test("a connection that the cluster closes once moves nobody", async () => {
    const { world, session } = await signedIn();
    world.does.a = () => {
      world.does.a = undefined;
      return breaks();
    };
    expect(await world.read("/", session)).toBe("a");
  });

  test("a write waits for the result of the check that a failed read has requested", async () => {
    const { world, session } = await signedIn();
    world.region.pace = { wait_ms: 5_000, freshness_ms: null };
    await world.update();
    world.does.a = () => new Response("bad gateway", { status: 502 });
    await world.visit("/", session);
    await world.pass(3_000);
    world.put("a", CRITICAL);
    await world.pass(7_000);
    expect(await world.read("/", session, { method: "POST" })).toBe("b");
  });

  test.each([
    ["with hubs", undefined, 100_000],
    ["without hubs", refuses, 50_000],
  ])("a long poll goes to no second cluster %s", async (_, hubs, heldMs) => {
    const { world, session } = await signedIn();
    world.hubsDo(hubs);
    world.does.a = (request) =>
      isProbe(request)
        ? new Response()
        : new Promise((resolve) => setTimeout(() => resolve(new Response("event")), heldMs));
    world.calls.length = 0;
    expect(await world.read("/", session)).toBe("event");
    expect(clusterCalls(world)).not.toContain("b");
  });
});

describe("TRAFFIC-20: tracing a request", () => {
  async function listed(world: World) {
    await world.pass(2_000);
    return selected(world.region.troubled, { limit: 10 });
  }

  test("the application, the error page and the list have the same id, and the list has nothing personal", async () => {
    const world = new World();
    await world.visit();
    world.does.a = world.does.b = ({ url }) => Promise.reject(new Error(`lost ${url}`));
    const page = await world.visit(
      "/order;jsessionid=private/7?token=private",
      { cookie: "session=private", "x-request-id": "<b>private</b>" },
      { method: "POST" },
    );
    const id = world.received.request.headers.get("x-request-id");
    expect([page.status, page.headers.get("x-request-id")]).toEqual([502, id]);
    expect(await page.text()).toContain(id);
    const attempts = [{ endpoint: new URL(world.received.request.url).origin, result: "the connection broke" }];
    expect(await listed(world)).toMatchObject([{ id, kind: "failed", status: 502, path: "/order/7", attempts }]);
    expect(JSON.stringify(world.region.troubled)).not.toMatch(/private|203\.0/);
  });

  test("a retried request keeps the visitor's id, and lists each attempt", async () => {
    const world = new World();
    world.put("b", { at: FAR });
    world.does.a = () => new Response(null, { status: 521 });
    await world.visit("/", { "x-request-id": "mine-1" });
    const attempts = [
      { cluster_id: "a", status: 521 },
      { cluster_id: "b", status: 200 },
    ];
    expect(await listed(world)).toMatchObject([{ id: "mine-1", kind: "retried", attempts }]);
  });

  test("a request that hangs is listed while it waits, and once after its end", async () => {
    const world = new World({ timeout_ms: 6_000 });
    await world.visit();
    world.does.a = world.does.b = hangs;
    void world.start("/", { "user-agent": "another" }, { method: "POST" });
    await world.pass(2_100);
    expect(await listed(world)).toMatchObject([{ kind: "slow", status: null }]);
    await world.pass(2_100);
    expect(await listed(world)).toMatchObject([{ kind: "failed", status: 504, attempts: [{ took_ms: 6_000 }] }]);
  });

  test("a body that breaks off is a failure despite its status", async () => {
    const world = new World();
    world.does.a = world.does.b = () =>
      new Response(new ReadableStream({ pull: (body) => body.error(new Error("lost")) }));
    await expect(world.read()).rejects.toThrow();
    expect(await listed(world)).toMatchObject([
      { kind: "failed", status: 200, reason: "the body of the response broke off" },
    ]);
  });

  test("a site's own page can show the id", async () => {
    expect(plainPage(503, "a-1", "<p>{{ request_id }}</p>").text).toBe("<p>a-1</p>");
  });
});

test("REG-150: an endpoint that fails its check gets no request, and loses its sessions", async () => {
  const world = new World({ affinity: "cookie" });
  const endpoints = ["x", "y"].map((name) => ({ url: `https://${name}.example`, weight: 1 }));
  const fail = (index: number): void =>
    world.put("a", { record: { endpoints, failingEndpoints: [{ index, reason: "", cause: "check", ejected: "" }] } });
  world.put("b", { at: FAR });
  fail(0);
  const cookie = (await world.visit()).headers.get("set-cookie") ?? "";
  for (let i = 0; i < 8; i++) expect(await world.read("/", { "user-agent": String(i) })).toBe("y");
  fail(1);
  await world.update();
  const moved = await world.visit("/", { cookie });
  expect([await moved.text(), moved.headers.has("set-cookie")]).toEqual(["x", true]);
});

test("a sampled upload goes whole to the next cluster if the tunnel of the first is closed", async () => {
  const world = new World();
  world.region.put("a", tunnelUrl(0), ["web"]);
  world.put("b", { at: FAR });
  world.does.b = async (request) => new Response(`${(await request.arrayBuffer()).byteLength} bytes`);
  const body = new Uint8Array(100_000);
  const gateway = { fetch: vi.fn(() => Promise.reject(new Error("closed"))) };
  world.env = { ...world.env, TUNNELS: gateway } as unknown as SiteEnv;
  const read = await world.read("/", { "content-length": `${body.length}` }, { method: "POST", body });
  expect([read, gateway.fetch.mock.calls.length > 0]).toEqual(["100000 bytes", true]);
});
