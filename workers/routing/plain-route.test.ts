/** Compares the fast path with the regular route. */
import fc from "fast-check";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Env } from "../../durable-objects/deployment/index.ts";
import { answered } from "../../hub-core/common/problem.ts";
import type { Request as HubRequest } from "../../hub-core/hub/index.ts";
import { MirrorSource } from "../../hub-core/mirror/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../hub-core/routing/testing/memory-catalog.ts";
import { app } from "../app.ts";
import { handle } from "../edge.ts";
import { isolateMetrics } from "../telemetry/index.ts";
import { EdgeRouter } from "./edge-router.ts";

const HOME = { latitude: 39.04, longitude: -77.49 };
const FEDERATION = (open: string) => `
federation: { name: planet }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 }, url: "https://us-east.example" }
hubs:
  - { id: hub, region: us-east, hub_tier: global }
  - { id: regional, region: us-east, hub_tier: regional, parent_hub: hub }
security: { authentication: { method: jwt }, authorization: { open: [${open}] } }
`;

const catalog = new MemoryCatalog().putHub(hubView({ hubId: "hub", at: HOME }));
for (let i = 0; i < 20; i++)
  catalog.putCluster(clusterView(`c${i}`, { owner: "hub", at: { latitude: i, longitude: i } }));

function edge(open = "/api/route"): Env {
  const source = new MirrorSource("hub", catalog);
  const ask = async (question: HubRequest) =>
    question.kind === "edge-sync"
      ? answered({
          catalog: question.mirror && { ...source.since(question.mirror), synced: true },
          revoked: null,
          wait_ms: 0,
        })
      : answered({});
  const hub = {
    ask,
    askAll: (questions: HubRequest[]) => Promise.all(questions.map(ask)),
    gather: async () => undefined,
  };
  return {
    HUB: { idFromName: (name: string) => name, get: () => hub } as unknown as Env["HUB"],
    MPREG_REGION: "us-east",
    MPREG_FEDERATION: FEDERATION(open),
    MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
    JWT_SECRET_KEY: "the key that signs the tokens of this test's users",
  };
}

const ctx = { waitUntil: () => undefined, passThroughOnException: () => undefined } as unknown as ExecutionContext;

async function seen(env: Env, query: string, headers: Record<string, string>) {
  const byRoute = vi.mocked(app.fetch).mock.calls.length;
  isolateMetrics.take();
  const response = await handle(new Request(`https://us-east.example/api/route?${query}`, { headers }), env, ctx);
  const answer = { status: response.status, headers: [...response.headers], body: await response.text() };
  return { answer, counts: isolateMetrics.take(), byRoute: vi.mocked(app.fetch).mock.calls.length > byRoute };
}

/** Percent-encoding forces the same query through the regular route. */
const escaped = (query: string): string => query.replace(/[a-z]/, (letter) => `%${letter.charCodeAt(0).toString(16)}`);

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"], now: Date.UTC(2026, 0, 1) });
  vi.spyOn(crypto, "randomUUID").mockReturnValue("2b1c9c1e-0000-4000-8000-000000000000");
  vi.spyOn(app, "fetch");
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const SENSIBLE: Readonly<Record<string, readonly string[]>> = {
  from: ["London", "SIN", "us-east", "Erewhon"],
  tags: ["gpu", "gpu,arm"],
  version: ["1.2.3", "^1.2"],
  namespace: ["default", "shop"],
  exclude: ["c1", "c1,c2"],
  sticky: ["ada", "b@c.d"],
  limit: ["1", "5", "51"],
  max_age_ms: ["0", "5000"],
  explain: ["0", "1"],
  strategy: ["best", "nearest", "furthest"],
  x: ["1"],
};
const sensible = fc
  .constantFrom(...Object.keys(SENSIBLE))
  .chain((name) => fc.constantFrom(...(SENSIBLE[name] ?? [])).map((value) => [name, value]));
const odd = fc.tuple(
  fc.constantFrom("lat", "lon", "sticky", "service", "limit", "tags", ""),
  fc.oneof(fc.constantFrom("", "90.5", "1e2", "a b", "ü", "c1"), fc.string({ maxLength: 4 })),
);
const parameter = fc.oneof({ weight: 6, arbitrary: sensible }, { weight: 1, arbitrary: odd });
const place = fc
  .tuple(fc.double({ min: -92, max: 92, noNaN: true }), fc.double({ min: -182, max: 182, noNaN: true }))
  .map(
    ([lat, lon]) =>
      [
        ["lat", lat.toFixed(3)],
        ["lon", lon.toFixed(3)],
      ] as [string, string][],
  );
const headers = fc.record(
  {
    "x-request-id": fc.constantFrom("mine", "not sane"),
    traceparent: fc.constantFrom("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-00", "broken"),
    authorization: fc.constant("Bearer none"),
  },
  { requiredKeys: [] },
);
const ofPage = fc.record({ origin: fc.constant("https://app.example") });

test("the fast path gives the same body, headers and metrics as the regular route", async () => {
  const env = edge();
  await seen(env, "service=api", {});
  let short = 0;
  const question = fc.tuple(fc.option(place), fc.array(parameter, { maxLength: 3 }));
  await fc.assert(
    fc.asyncProperty(question, fc.oneof({ weight: 9, arbitrary: headers }, ofPage), async ([at, others], said) => {
      const query = [["service", "api"], ...(at ?? []), ...others].map(
        ([name, text]) => `${name}=${encodeURI(text as string)}`,
      );
      const given = await seen(env, query.join("&"), said);
      const theirs = await seen(env, escaped(query.join("&")), said);
      expect(theirs.byRoute).toBe(true);
      expect({ ...given, byRoute: true }).toEqual(theirs);
      if (!given.byRoute) short += 1;
    }),
    { numRuns: 400 },
  );
  expect(short).toBeGreaterThan(100);
});

test("where the path is closed, the route asks for a token", async () => {
  const env = edge("");
  const { answer, byRoute } = await seen(env, "service=api", {});
  expect([answer.status, byRoute]).toEqual([401, true]);
});

test("an internal error is reported with its request id", async () => {
  vi.spyOn(EdgeRouter.prototype, "decide").mockRejectedValue(new Error("invariant broken"));
  const log = vi.spyOn(console, "error").mockReturnValue();
  const { answer } = await seen(edge(), "service=api", { "x-request-id": "mine" });
  expect([answer.status, JSON.parse(answer.body)]).toMatchObject([500, { code: "internal" }]);
  expect(answer.headers).toContainEqual(["x-request-id", "mine"]);
  expect(log.mock.calls.join()).toContain("invariant broken");
});
