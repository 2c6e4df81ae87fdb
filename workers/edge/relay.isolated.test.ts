/** Sends each call of a peer to the relay and to the edge, and compares all that can be seen from outside. */
import { beforeEach, expect, test, vi } from "vitest";
import type { Env } from "../../durable-objects/deployment/index.ts";
import { PeerTokens } from "../../durable-objects/links/index.ts";
import { takingSyncs } from "../../durable-objects/sync-call.test-helper.ts";
import { answered, type Reply, refused } from "../../hub-core/base/problem.ts";
import type { Question } from "../../hub-core/hub/index.ts";
import { isolateMetrics } from "../base/telemetry/index.ts";
import { handle } from "./app.test-helper.ts";
import { MAX_BODY_BYTES, MAX_KEYS_BODY_BYTES } from "./filters/http/index.ts";
import { relay } from "./relay.ts";
import "./serve.ts";

const PEER_KEY = "the key by which the hubs of this test know each other";
const FEDERATION = `
federation: { name: planet }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 }, url: "https://us.example" }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 }, url: "https://eu.example" }
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: us, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
`;
const SYNC = { counts: { counters: [], histograms: [] }, decisions: [], mirror: {}, flags: [["größe", null]] };
const CATALOG = { synced: true, whole: Uint8Array.of(0, 10, 255), changes: Uint8Array.of(10) };

interface Call {
  readonly path: string;
  readonly method?: string;
  readonly body?: unknown;
  readonly headers?: Record<string, string>;
  /** The hub for which the token is signed, and the key. */
  readonly token?: readonly [string, string] | null;
  readonly says?: Reply | number;
  readonly env?: Partial<Env>;
}

beforeEach(() => {
  // The reports of earlier isolates would take this one's metrics.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  vi.clearAllTimers();
  vi.spyOn(console, "warn").mockReturnValue();
  vi.spyOn(console, "error").mockReturnValue();
});

async function requestOf({ path, method = "POST", body = SYNC, headers, token = ["us", PEER_KEY] }: Call) {
  const signer = { federation: "planet", keys: [token?.[1] ?? ""], self: "eu", region: "eu-west" };
  const issued = token && (await new PeerTokens({ ...signer, tier: "regional" }).issue(token[0], "1", Date.now()));
  return new Request(`https://us.example${path}`, {
    method,
    headers: {
      "content-type": "application/json",
      "x-request-id": "r-1",
      ...(issued && { authorization: `Bearer ${issued.token}` }),
      ...headers,
    },
    body: method === "GET" ? null : typeof body === "string" ? body : JSON.stringify(body),
  });
}

/** Sends the call to a new isolate. */
async function observe(call: Call, isRelayFirst: boolean) {
  const { says = answered({ catalog: CATALOG, revoked: null, wait_ms: 7 }) } = call;
  const received: unknown[] = [];
  const get = (hub: string) =>
    takingSyncs({
      ask: async ({ caller, ...question }: Question) =>
        received.push([hub, question, ...(caller ? [caller.requestId] : [])]) && says,
      gather: async () => void received.push([hub, "probe"]),
      fetch: async (request: Request) => {
        received.push([hub, await request.text()]);
        if (says === 0) throw new Error("the object was reset");
        return new Response("frames", { status: typeof says === "number" ? says : 200 });
      },
    });
  const HUB = { idFromName: String, get } as unknown as Env["HUB"];
  const env = { HUB, MPREG_REGION: "us-east", MPREG_FEDERATION: FEDERATION, MPREG_PEER_KEY: PEER_KEY, ...call.env };
  const ctx = { waitUntil: () => undefined } as unknown as ExecutionContext;
  const request = await requestOf(call);
  isolateMetrics.take();
  const relayed = isRelayFirst ? await relay(request, env, ctx) : request;
  const response = relayed instanceof Request ? await handle(relayed, env, ctx) : relayed;
  const { traceparent, ...headers } = Object.fromEntries(response.headers);
  const body = (await response.text()).replace(/"frees_at":"[^"]+"/, "");
  const { counters, histograms } = isolateMetrics.take();
  const seen = { status: response.status, headers, body, counters, timed: histograms.length, received };
  return { seen: { ...seen, hasTrace: traceparent !== undefined }, isRelayed: relayed instanceof Response };
}

const LIMITED = {
  env: { CLIENT_RATE: { limit: async () => ({ success: false }) } },
  headers: { "cf-connecting-ip": "203.0.113.9" },
};
const padded = (bytes: number): object => ({ ...SYNC, padding: "x".repeat(bytes) });

test.each<[string, number, "relay" | "edge", Call]>([
  ["a sync", 200, "relay", { path: "/peer/us/sync" }],
  ["a sync without a mirror", 200, "relay", { path: "/peer/us/sync", body: { ...SYNC, mirror: null } }],
  ["a large sync", 200, "relay", { path: "/peer/us/sync", body: padded(MAX_BODY_BYTES) }],
  ["a sync from a busy address", 200, "relay", { path: "/peer/us/sync", ...LIMITED }],
  ["a sync that the hub refuses", 503, "relay", { path: "/peer/us/sync", says: refused(503, "hub_left", "gone") }],
  ["an oversized sync", 413, "relay", { path: "/peer/us/sync", body: padded(MAX_KEYS_BODY_BYTES) }],
  ["a stated excess", 413, "relay", { path: "/peer/us/sync", headers: { "content-length": "9000000" } }],
  ["doubts", 202, "relay", { path: "/peer/us/doubts", body: { clusters: ["a", "b"] } }],
  ["frames", 200, "relay", { path: "/peer/us", body: "abc", headers: { authorization: "Bearer session" } }],
  ["oversized frames", 413, "relay", { path: "/peer/us", body: "x".repeat(MAX_BODY_BYTES + 1) }],
  ["a link without a token", 401, "relay", { path: "/peer/us", token: null }],
  ["a link that the hub refuses", 401, "relay", { path: "/peer/us", says: 401 }],
  ["an ended link", 410, "relay", { path: "/peer/us", says: 410 }],
  ["a link without an upgrade", 426, "relay", { path: "/peer/us", method: "GET", says: 426 }],
  ["a link to a full hub", 503, "relay", { path: "/peer/us", method: "GET", headers: { upgrade: "x" }, says: 503 }],
  ["a link to a failing hub", 500, "relay", { path: "/peer/us", says: 0 }],
  ["a dial from a busy address", 200, "edge", { path: "/peer/us", ...LIMITED }],
  ["a stranger at a busy address", 429, "edge", { path: "/peer/us", token: ["us", "another key"], ...LIMITED }],
  ["a sync without a token", 401, "edge", { path: "/peer/us/sync", token: null }],
  ["a token with another key", 401, "edge", { path: "/peer/us/sync", token: ["us", "another key"] }],
  ["a token for another hub", 401, "edge", { path: "/peer/us/sync", token: ["global-hub", PEER_KEY] }],
  ["doubts without a token", 401, "edge", { path: "/peer/us/doubts", body: { clusters: ["a"] }, token: null }],
  ["a hub of another region", 404, "edge", { path: "/peer/ap/sync", token: ["ap", PEER_KEY] }],
  ["a sync with GET", 405, "edge", { path: "/peer/us/sync", method: "GET" }],
  ["a sync with a query", 200, "edge", { path: "/peer/us/sync?a=1" }],
  ["a sync from a browser", 200, "edge", { path: "/peer/us/sync", headers: { origin: "https://a.example" } }],
  ["a sync with a byte order mark", 200, "relay", { path: "/peer/us/sync", body: `\ufeff${JSON.stringify(SYNC)}` }],
  ["a sync as text", 415, "edge", { path: "/peer/us/sync", headers: { "content-type": "text/plain" } }],
  ["oversized headers", 431, "edge", { path: "/peer/us/sync", headers: { padding: "x".repeat(40_000) } }],
  ["a misconfigured region", 500, "edge", { path: "/peer/us/sync", env: { MPREG_REGION: "moon" } }],
  ["a body that is no JSON", 400, "edge", { path: "/peer/us/sync", body: "{" }],
  ...[
    null,
    [],
    { ...SYNC, counts: [] },
    { ...SYNC, counts: { counters: [] } },
    { ...SYNC, decisions: {} },
    { ...SYNC, mirror: [] },
    { ...SYNC, mirror: undefined },
  ].map((body): [string, number, "edge", Call] => [
    `the sync ${JSON.stringify(body)}`,
    400,
    "edge",
    { path: "/peer/us/sync", body },
  ]),
  ...[[], [""], ["a b"], [1], ["x".repeat(129)], Array(129).fill("a")].map(
    (clusters, at): [string, number, "edge", Call] => [
      `invalid doubts ${at}`,
      400,
      "edge",
      { path: "/peer/us/doubts", body: { clusters } },
    ],
  ),
])("ROUTE-102: %s gets %i from the %s, and the same from the edge alone", async (_, status, by, call) => {
  const relayed = await observe(call, true);
  const alone = await observe(call, false);
  expect({ status: relayed.seen.status, by: relayed.isRelayed ? "relay" : "edge" }).toEqual({ status, by });
  expect(relayed.seen).toEqual(alone.seen);
});

test("a sync arrives unchanged, and so do the bytes of its answer", async () => {
  const { seen } = await observe({ path: "/peer/us/sync" }, true);
  expect(seen.received).toEqual([["us", { ...SYNC, kind: "edge-sync" }]]);
  expect(JSON.parse(seen.body).catalog).toEqual({ synced: true, whole: "AAr/", changes: "Cg==" });
});

test.each([
  ["is starting", { ...CATALOG, synced: false }],
  ["has not seen all others", { ...CATALOG, lacks: ["global-hub"] }],
  ["sends no catalog", null],
])("ROUTE-103: the other hubs are woken if the first one %s", async (_, catalog) => {
  const { seen } = await observe({ path: "/peer/us/sync", says: answered({ catalog, wait_ms: 0 }) }, true);
  expect(seen.received.slice(1)).toEqual([["global-hub", "probe"]]);
});

test("ROUTE-103: a link wakes the other hubs", async () => {
  expect((await observe({ path: "/peer/us" }, true)).seen.received).toContainEqual(["global-hub", "probe"]);
});

test.each([
  ["a failed sync", refused(503, "hub_left", "gone"), 1],
  ["an answered sync", answered({ catalog: CATALOG, wait_ms: 0 }), 0],
])("ROUTE-102: the metrics of %s are sent only if they show a failure", async (_, says, reports) => {
  const syncs: Question[] = [];
  const ask = async (question: Question): Promise<Reply> =>
    syncs.push(question) === 1 ? says : answered({ catalog: null, revoked: null, wait_ms: 0 });
  const HUB = { idFromName: String, get: () => takingSyncs({ ask, gather: async () => undefined }) };
  const env = { HUB, MPREG_REGION: "us-east", MPREG_FEDERATION: FEDERATION, MPREG_PEER_KEY: PEER_KEY };
  const kept: Promise<unknown>[] = [];
  const ctx = { waitUntil: (work: Promise<unknown>) => kept.push(work) };
  isolateMetrics.take();
  await relay(await requestOf({ path: "/peer/us/sync" }), env as unknown as Env, ctx as unknown as ExecutionContext);
  await Promise.all(kept);
  await vi.advanceTimersByTimeAsync(5_000);
  const failure = ["edge_requests_total", { route: "/peer/:hub_id/sync", method: "POST", status: "5xx" }, 1];
  expect(syncs.slice(1)).toMatchObject(Array(reports).fill({ counts: { counters: [failure] } }));
});

test("a path of a site on users' own machines is left to the edge", async () => {
  const request = await requestOf({ path: "/peer/us" });
  expect(await relay(request, { SITES: {} } as Env, {} as ExecutionContext)).toBe(request);
});
