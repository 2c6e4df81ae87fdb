import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Budget } from "../../hub-core/base/load/budget.ts";
import { Random } from "../../hub-core/base/random.ts";
import { kindOfRequest } from "../../hub-core/services/traffic/kinds.ts";
import { type Target, withSiblings } from "./candidates.ts";
import { firstAnswer } from "./failover.ts";
import { Outliers } from "./outliers.ts";
import { NO_BODY } from "./payload.ts";
import { Unsent } from "./transport.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const LIMITS = { timeoutMs: 30_000, maxRequestBytes: 0, maxAttempts: 3, hedgeAfter: null, retryPart: 1 };
const transport = { send: vi.fn(), discard: vi.fn(), tie: vi.fn() };
type Reply = (target: Target, path: string) => number | "refuses";

/** `near` clusters in one region and one far cluster, behind a router that names three at first, and eight later. */
function world(near: number, reply: Reply, endpoints = 1) {
  const clusterOf = (cluster_id: string, region: string): Target => ({
    cluster_id,
    hub_id: "hub",
    region,
    url: "0",
    score: 1,
  });
  const all = [...Array.from({ length: near }, (_, at) => clusterOf(`near-${at}`, "eu")), clusterOf("far", "us")];
  const urls = Array.from({ length: endpoints }, (_, at) => ({ url: String(at), weight: 1 }));
  const rank = (than: readonly string[], limit: number): Target[] =>
    withSiblings(all.filter(({ cluster_id }) => !than.includes(cluster_id)).slice(0, limit), () => urls);
  const stats = { outliers: new Outliers() };
  const budget = new Budget({ max: 50, perSecond: 1 });
  const seen = { visits: 0, ejections: 0 };
  const visit = async (method = "GET", path = "/") => {
    vi.advanceTimersByTime(1);
    const choice = {
      named: rank([], 3),
      others: async (than: readonly string[]) => rank(than, 8),
      judged: (_: Target, { isEjected }: { isEjected: boolean }) => {
        seen.ejections += Number(isEjected);
      },
      stats,
      kind: kindOfRequest(method, path, ""),
      visitor: `visitor ${seen.visits++}`,
    };
    const send = async (target: Target): Promise<Response> => {
      const status = reply(target, path);
      if (status === "refuses") throw new Unsent();
      return new Response(null, { status });
    };
    const call = { method, isUpgrade: false, gone: null, now: Date.now, limits: LIMITS, transport };
    const { answer, tried } = await firstAnswer(call, NO_BODY, choice, send, budget);
    return { status: answer?.status, tried };
  };
  return { visit, seen };
}

const nearOnes =
  (status: ReturnType<Reply>): Reply =>
  ({ cluster_id }) =>
    cluster_id === "far" ? 200 : status;

test.each([12, 40, 200])(
  "a write gets past %i clusters that refuse connections, and the next skips them",
  async (near) => {
    const { visit } = world(near, nearOnes("refuses"));
    expect((await visit("POST")).status).toBe(200);
    expect(await visit("POST")).toEqual({ status: 200, tried: ["far"] });
  },
);

test.each([
  [12, 1],
  [40, 1],
  [200, 1],
  [2, 32],
])(
  "after 503s of %i clusters with %i endpoints, a read tries another cluster and then another region",
  async (near, endpoints) => {
    const { visit } = world(near, nearOnes(503), endpoints);
    expect(await visit()).toEqual({ status: 200, tried: ["near-0", "near-1", "far"] });
    for (let n = 0; n < 30; n++) expect((await visit()).status).toBe(200);
  },
);

test("a read tries a third cluster of the region if there is no other region", async () => {
  const { visit } = world(12, ({ cluster_id }) =>
    cluster_id === "near-2" ? 200 : cluster_id === "far" ? "refuses" : 503,
  );
  expect((await visit()).status).toBe(200);
});

test.each([12, 40])("visits get past %i clusters that answer 500 once those are ejected", async (near) => {
  const { visit } = world(near, nearOnes(500));
  for (let n = 0; n < 5 * near; n++) await visit("GET", n % 2 ? "/cart" : "/item");
  expect(await visit("POST")).toEqual({ status: 200, tried: ["far"] });
});

test("if all clusters are ejected, the nearest gets the request", async () => {
  const { visit, seen } = world(4, () => 500);
  for (let n = 0; n < 25; n++) await visit("GET", n % 2 ? "/cart" : "/item");
  expect([seen.ejections, await visit()]).toEqual([5, { status: 500, tried: ["near-0"] }]);
});

const ROUTES: [string, string, (n: number) => string][] = [
  ["GET", "/report/{id}", (n) => `/report/${n}`],
  ["GET", "/report/{slug}", (n) => `/report/${"abcdefgh"[n % 8]}`],
  ["GET", "/{tenant}/report", (n) => `/${"abcdefgh"[n % 8]}/report`],
  ["POST", "/report", () => "/report"],
];

test.each(ROUTES)("%s %s ejects nothing if it begins to fail everywhere", async (method, _, pathOf) => {
  for (const status of [500, 502, 503, 504]) {
    let isBroken = false;
    const { visit, seen } = world(2, (_, path) => (isBroken && path.includes("report") ? status : 200));
    const random = new Random(status);
    for (let n = 0; n < 300; n++) {
      isBroken = n > 50;
      if (random.float() < 0.7) await visit(method, pathOf(n));
      else expect((await visit()).tried).toEqual(["near-0"]);
    }
    expect(seen.ejections).toBe(0);
  }
});

test("a route that fails at one cluster and works at another ejects the first", async () => {
  const { visit } = world(1, (target, path) => (path === "/report" ? nearOnes(503)(target, path) : 200));
  await visit();
  for (let n = 0; n < 3; n++) await visit("GET", "/report");
  expect((await visit()).tried).toEqual(["far"]);
});

test.each([
  ["GET", "far"],
  ["POST", "near-0"],
])("if %s requests of a service's only route begin to fail, the next goes to %s", async (method, cluster) => {
  let status = 200;
  const { visit } = world(1, (target, path) => nearOnes(status)(target, path));
  await visit(method);
  status = 500;
  for (let n = 0; n < 5; n++) await visit(method);
  expect((await visit(method)).tried).toEqual([cluster]);
});
