import { expect, onTestFinished, test, vi } from "vitest";
import { Edges } from "./edges.ts";

test("after a 503 that is not retried, the next request goes to another edge", async () => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("fetch", async (url: string) =>
    url.startsWith("http://a") ? Response.json({ code: "no_quorum" }, { status: 503 }) : Response.json(true),
  );
  const edges = new Edges({ edges: ["http://a", "http://b"], attempts: 1 });
  const write = async () => (await edges.send("/v1/kv/k", { method: "PUT" })).status;
  expect([await write(), await write()]).toEqual([503, 200]);
});

test("the preferred edge is probed after 30 s, even if the clock was set back", async () => {
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
  vi.useFakeTimers();
  vi.stubGlobal("fetch", async (url: string) => Response.json(url, { status: url.includes("down") ? 503 : 200 }));
  const edges = new Edges({ edges: ["http://a", "http://b"], attempts: 1 });
  await edges.send("/down");
  vi.setSystemTime(Date.now() - 86_400_000);
  expect(await (await edges.send("/")).json()).toBe("http://b/");
  vi.advanceTimersByTime(31_000);
  expect(await (await edges.send("/")).json()).toBe("http://b/");
  await vi.advanceTimersByTimeAsync(1);
  expect(await (await edges.send("/")).json()).toBe("http://a/");
});

test("a request with its own token does not need the configured one", async () => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("fetch", async () => Response.json(true));
  const edges = new Edges({ edges: ["http://a"], token: () => Promise.reject(new Error("no token file")) });
  expect((await edges.send("/", { headers: { authorization: "Bearer own" } })).ok).toBe(true);
});

test.each([
  ["DELETE", "/api/clusters/web", "outcome_unknown"],
  ["PUT", "/api/clusters/web/heartbeat", "overloaded"],
  ["GET", "/api/clusters/web", "overloaded"],
])("LOAD-3: %s %s that got no answer and is then refused ends as %s", async (method, path, code) => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("fetch", async (url: string) => {
    if (url.startsWith("http://a")) throw new Error("the connection was reset");
    return Response.json({ status: 503, code: "overloaded", detail: "Nothing was applied." }, { status: 503 });
  });
  const edges = new Edges({ edges: ["http://a", "http://b"], attempts: 2 });
  expect(await (await edges.send(path, { method })).json()).toMatchObject({ code });
});

test.each([
  ["/api/route", 500, 200],
  ["/api/route", 521, 200],
  ["/api/state/k", 530, 200],
  ["/v1/kv/k", 522, 200],
  ["/v1/kv/k", 500, 500],
])("a request for %s that gets an error page with the status %i ends with %i", async (path, status, expected) => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("fetch", async (url: string) =>
    url.startsWith("http://a") ? new Response("error", { status }) : Response.json(true),
  );
  expect((await new Edges({ edges: ["http://a", "http://b"] }).send(path)).status).toBe(expected);
});

test.each([
  [521, "no_quorum"],
  [524, "outcome_unknown"],
])("a write that gets Cloudflare's %i and is then refused ends with %s", async (status, code) => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("fetch", async (url: string) =>
    url.startsWith("http://a")
      ? new Response("error", { status })
      : Response.json({ code: "no_quorum", detail: "" }, { status: 503 }),
  );
  const edges = new Edges({ edges: ["http://a", "http://b"], attempts: 2 });
  expect(await (await edges.send("/api/state/k", { method: "PUT" })).json()).toMatchObject({ code });
});

/** Sends 300 requests at once to edges of which `a` is overloaded. Returns how many each edge got. */
async function flood(path: string, urls: readonly string[]) {
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
  vi.useFakeTimers();
  const got: Record<string, number> = {};
  vi.stubGlobal("fetch", async (url: string) => {
    const { host } = new URL(url);
    got[host] = (got[host] ?? 0) + 1;
    return host === "a"
      ? Response.json({ status: 503, code: "overloaded", detail: "" }, { status: 503 })
      : Response.json(true);
  });
  const edges = new Edges({ edges: urls, attempts: 2 });
  let isDone = false;
  const all = Promise.all(Array.from({ length: 300 }, () => edges.send(path, { method: "PUT" }))).then(
    () => (isDone = true),
  );
  while (!isDone) await vi.advanceTimersToNextTimerAsync();
  await all;
  return got;
}

test("LOAD-6: only a share of the requests that an overloaded edge refuses go on to the next one", async () => {
  expect(await flood("/api/state/k?consistency=eventual", ["http://a", "http://b"])).toEqual({ a: 300, b: 100 });
});

test("LOAD-7: the renewal of a lease is retried whatever the budget", async () => {
  expect(await flood("/api/leases/l", ["http://a", "http://b"])).toEqual({ a: 300, b: 300 });
});

test.each([
  ["/api/leases/short", 300],
  ["/api/leases/global%3Along?scope=global", 3_000],
  ["/api/clusters/web/heartbeat", 1_500],
  ["/api/leases/unknown", 1_000],
])("CLIENT-1: %s waits %d ms for a silent edge, whatever the TTLs of other leases are", async (path, patienceMs) => {
  onTestFinished(() => void vi.useRealTimers().unstubAllGlobals());
  vi.useFakeTimers();
  vi.stubGlobal("fetch", (url: string, { body }: RequestInit) =>
    body || url.startsWith("http://b") ? Promise.resolve(new Response(body)) : new Promise(() => undefined),
  );
  const edges = new Edges({ edges: ["http://a", "http://b"] });
  const grant = (to: string, answer: object) => edges.send(to, { method: "POST", body: JSON.stringify(answer) });
  await grant("/api/leases", { lease_id: "global:long", ttl_ms: 60_000 });
  await grant("/api/leases", { lease_id: "short", ttl_ms: 3_000 });
  await grant("/api/clusters", { cluster_id: "web", ttl_ms: 15_000 });
  const start = Date.now();
  const renewedAt = edges.send(path, { method: "PUT" }).then(() => Date.now());
  await vi.advanceTimersByTimeAsync(patienceMs);
  expect((await renewedAt) - start).toBe(patienceMs);
});
