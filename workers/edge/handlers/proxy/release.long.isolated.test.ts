/** Visits pass through the edge's entry point during a release. A real hub judges the canary, all on virtual time. */
import { expect, test, vi } from "vitest";
import type { Env } from "../../../../durable-objects/deployment/index.ts";
import { edge } from "../../app.ts";
import { ctx, Region, tokenOf, useVirtualTime } from "../../replica/region.test-helper.ts";

useVirtualTime();

/** Answers as the cluster `build`, or leaves the request to the usual application. */
type Change = (build: string, path: string, headers: Headers) => Response | false;
const PAGE = { accept: "text/html,application/xhtml+xml" };
const status = (status: number): Response => new Response(null, { status });
let services = 0;

/** The clusters `old` and `new` have pages, and the scripts with their name. */
async function shop(change: Change = () => false) {
  const region = new Region(2, 1, { proxy: { edge_freshness: 5 } });
  // The proxy's observations belong to the process.
  const service = `released-${services++}`;
  const received: string[] = [];
  const CLUSTERS = {
    connect: () => ({ opened: Promise.resolve(), closed: Promise.resolve(), close: async () => undefined }),
    async fetch(url: string, { headers }: RequestInit) {
      const { hostname, pathname: path } = new URL(url);
      const build = hostname.replace(".example", "");
      received.push(build);
      const changed = change(build, path, new Headers(headers));
      if (changed) return changed;
      if (path.endsWith(".js")) return status(/-(?!old|new)|^[^-]*$/.test(path) || path.includes(build) ? 200 : 404);
      return new Response(null, { headers: { "content-type": path === "/" ? "text/html" : "application/json" } });
    },
  };
  const env = { ...region.env, CLUSTERS } as unknown as Env;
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
  async function pass(ms: number): Promise<void> {
    await vi.advanceTimersByTimeAsync(ms);
    await region.ask("hub-1", { kind: "registry-status" });
  }
  async function add(id: string, version: string, more: object = {}): Promise<void> {
    await post("/api/clusters", {
      id,
      endpoints: [`https://${id}.example`],
      services: [{ name: service, version }],
      ...more,
    });
    await pass(6_000);
  }
  function visit(visitor: number, path: string, more: Record<string, string> = {}): Promise<Response> {
    const stated = { "x-mpreg-origin": "https://shop.example", "x-mpreg-client-address": `198.51.100.${visitor}` };
    return send(`/proxy/${service}${path}`, { headers: { "x-mpreg-authorization": token, ...stated, ...more } });
  }
  /** Lets 200 visitors act in turn, until a canary of 25 % has ended. Returns its state. */
  async function canary(act: (visitor: number) => Promise<unknown>): Promise<string> {
    await add("old", "1.0.0");
    await post(`/api/canaries/${service}/start`, {
      version: "2.0.0",
      steps: [25, 100],
      every_ms: 60_000,
      min_requests: 20,
    });
    await add("new", "2.0.0");
    for (let turn = 1; ; turn++) {
      await act(turn % 200);
      await pass(400);
      if (turn % 20 > 0) continue;
      const response = await send("/api/canaries", { headers: { authorization: token } });
      const { state } = ((await response.json()) as { canaries: [{ state: string }] }).canaries[0];
      if (state !== "running" || turn >= 300) return state;
    }
  }
  return { service, received, send, add, visit, canary };
}

test("CANARY-12: a visit gets a file from the version that has it, within its filters, and plain /proxy does not", async () => {
  const { add, visit, send, service, received } = await shop();
  await add("old", "1.0.0", { jurisdiction: "eu" });
  await add("new", "2.0.0", { jurisdiction: "us", metadata: { routing: { priority: 1 } } });
  const { status, headers } = await visit(1, "/app-new.js");
  expect([status, headers.get("x-mpreg-cluster"), headers.get("x-mpreg-attempts")]).toEqual([200, "new", "2"]);
  received.length = 0;
  for (const filter of [{ "x-mpreg-jurisdiction": "eu" }, { "x-mpreg-version": "^1" }, { "x-mpreg-exclude": "new" }])
    expect((await visit(1, "/app-new.js", filter)).status).toBe(404);
  expect((await send(`/proxy/${service}/app-new.js`)).status).toBe(404);
  expect(received).toEqual(["old", "old", "old", "old"]);
});

test("CANARY-10: open tabs get their old scripts from a canary, which promotes the version", async () => {
  const { visit, canary } = await shop();
  const statuses = new Set<number>();
  const state = await canary(async (visitor) => {
    // A second tab gets the version of the visitor's side.
    await visit(visitor, "/", PAGE);
    statuses.add((await visit(visitor, "/basket-old.js", { referer: "https://shop.example/basket" })).status);
  });
  expect([state, ...statuses]).toEqual(["promoted", 200]);
});

test.each([401, 404])(
  "CANARY-10: a version that answers %i to the sessions of the old one is promoted",
  async (code) => {
    const { visit, canary } = await shop(
      (build, _, headers) => !["session=", `session=${build}`].includes(headers.get("cookie") ?? "") && status(code),
    );
    const sessions = new Map<number, string>();
    const state = await canary(async (visitor) => {
      const call = (session: string) => visit(visitor, "/api/basket", { cookie: `session=${session}` });
      if ((await call(sessions.get(visitor) ?? "old")).ok) return;
      sessions.set(visitor, (await call("")).headers.get("x-mpreg-cluster") as string);
      await call(sessions.get(visitor) as string);
    });
    expect([state, sessions.size > 20]).toEqual(["promoted", true]);
  },
);

test.each([
  ["a script that no version has", "/app-BUILD.js"],
  ["a script that the old version has", "/vendor.js"],
  ["its pages", "/"],
])("CANARY-10: a version that lacks %s is stopped", async (_, lacked) => {
  const { visit, canary } = await shop(
    (build, path) => build === "new" && path === lacked.replace("BUILD", build) && status(404),
  );
  const state = await canary(async (visitor) => {
    const headers = { cookie: "session=anna", referer: "https://shop.example/" };
    const build = (await visit(visitor, "/", { ...PAGE, ...headers })).headers.get("x-mpreg-cluster");
    for (const path of ["/vendor.js", `/app-${build}.js`]) await visit(visitor, path, headers);
  });
  expect(state).toBe("stopped");
});

test("CANARY-10: a version that refuses the token of every client is stopped", async () => {
  const { visit, canary } = await shop((build) => build === "new" && status(401));
  expect(await canary((visitor) => visit(visitor, "/api/basket", { "x-api-key": "anna" }))).toBe("stopped");
});
