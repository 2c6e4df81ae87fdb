import { expect, onTestFinished, test, vi } from "vitest";
import { type DeclaredError, ERROR_CODES } from "../hub-core/base/error-codes.ts";
import { connect } from "./connect.ts";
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
  ["hub_unreachable", {}, "outcome_unknown"],
  ["hub_starting", {}, "cluster_unknown"],
  ["hub_unreachable", { "if-match": '"1"' }, "cluster_unknown"],
])("REG-173: a removal that gets %s and then 404, with the headers %j, ends as %s", async (first, headers, code) => {
  onTestFinished(() => void vi.unstubAllGlobals());
  vi.stubGlobal("fetch", async (url: string) => {
    const problem = url.startsWith("http://a")
      ? { status: 503, code: first }
      : { status: 404, code: "cluster_unknown" };
    return Response.json({ ...problem, detail: "" }, { status: problem.status });
  });
  const edges = new Edges({ edges: ["http://a", "http://b"], attempts: 2 });
  expect(await (await edges.send("/api/clusters/web", { method: "DELETE", headers })).json()).toMatchObject({ code });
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

/** Returns the edges that got an increment which the first edge has refused. */
async function edgesAsked(status: number, problem: object): Promise<string> {
  let asked = "";
  const fetch = async (url: string): Promise<Response> => {
    asked += new URL(url).host;
    return asked.length > 1 ? Response.json({}) : Response.json({ detail: "", ...problem }, { status });
  };
  const { state } = connect({ edges: ["http://a", "http://b"], fetch });
  await state.apply("k", { type: "counter", op: "increment" }).catch(String);
  return asked;
}

test("an eventual write goes to the next edge after a 503 only if that proves that nothing was applied", async () => {
  // These concern reads or the whole federation, so no edge would do better.
  const settled = ["no_eligible_cluster", "records_missing", "stale"];
  for (const [code, { status, retry }] of Object.entries<DeclaredError>(ERROR_CODES))
    if (status.includes(503) && !settled.includes(code))
      expect(await edgesAsked(503, { code }), code).toBe(retry === "unsafe" ? "a" : "ab");
  expect(await edgesAsked(503, { code: "region_unreachable", reached: false })).toBe("ab");
  expect(await edgesAsked(503, { code: "of_a_later_version" })).toBe("a");
  expect(await edgesAsked(503, {})).toBe("a");
  expect(await edgesAsked(504, { code: "outcome_unknown" })).toBe("a");
});

test("an eventual write that was limited is repeated at the same edge", async () => {
  expect(await edgesAsked(429, { code: "too_many_writes" })).toBe("aa");
  expect(await edgesAsked(429, {})).toBe("a");
});
