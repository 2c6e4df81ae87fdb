import { expect, test, vi } from "vitest";
import type { Env } from "../../../../durable-objects/deployment/index.ts";
import type { SessionApi, SessionHost } from "../../../../durable-objects/sessions/index.ts";
import { SharedOutput } from "../../../../durable-objects/sessions/output-window.ts";
import { Session } from "../../../../durable-objects/sessions/session.ts";
import { answered, refused } from "../../../../hub-core/base/problem.ts";
import { Metrics } from "../../../../hub-core/base/telemetry/metrics.ts";
import { noActiveCluster } from "../../../../hub-core/catalog/routing/index.ts";
import { SESSION_ROUTES } from "../../../../lib/session-protocol.ts";
import { signed } from "../../../../test/api/edge-in-process.ts";
import { describedRoutes } from "../../app.test-helper.ts";
import { ServiceState } from "../../services/state.ts";
import { sessionApi } from "./api.ts";
import { SESSION_OPERATIONS } from "./operations.ts";

const env = {
  HUB: { idFromName: (name: string) => name, get: () => ({}) },
  MPREG_REGION: "us",
  MPREG_FEDERATION: `
federation: { name: sessions }
regions: [{ id: us, coordinates: { latitude: 39, longitude: -77 } }]
hubs:
  - { id: top, region: us, hub_tier: global }
  - { id: hub, region: us, hub_tier: regional, parent_hub: top }`,
  MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
  JWT_SECRET_KEY: "the key that signs the tokens of this test's users",
} as unknown as Env;

async function apiOf(ask: SessionHost["ask"]): Promise<ReturnType<SessionApi>> {
  const host = { env, hubId: "hub", metrics: new Metrics(), ask, answerBytes: () => 0 };
  return sessionApi(
    host,
    (...isolate) => new ServiceState(...isolate),
  )({
    origin: "https://edge.example",
    headers: { authorization: `Bearer ${await signed({ roles: ["operator"] })}` },
    network: { latitude: 39, longitude: -77, source: "query" },
    addressed: null,
    address: null,
    openedAt: 0,
  });
}

test("a session has an operation for every HTTP route under its paths", () => {
  const overHttp = describedRoutes.routes.filter(({ path }) => SESSION_ROUTES.test(path));
  const own = SESSION_OPERATIONS.map(({ route }) => `${route.method.toUpperCase()} ${route.getRoutingPath()}`);
  expect(own.sort()).toEqual(overHttp.map(({ method, path }) => `${method} ${path}`).sort());
});

test.each([
  ["version_mismatch", 412, ["hub"]],
  ["hub_left", 201, ["hub", "top"]],
] as const)(
  "a write that the session's hub refuses with %s reaches each hub at most once",
  async (code, status, hubs) => {
    const ask = vi.fn<SessionHost["ask"]>(async (hub) =>
      hub === "hub" ? refused(412, code, "not applied") : answered({ version: 1 }, 201),
    );
    const { serve } = await apiOf(ask);
    const response = await serve({ method: "PUT", path: "/api/state/k", body: "1" }, "once", () => null, {
      since: 0,
      deadline: Infinity,
    });
    expect(response).toMatchObject({ status, headers: { "x-mpreg-hub": hubs.at(-1) } });
    expect(ask.mock.calls).toMatchObject(
      hubs.map((hub) => [hub, { kind: "state-put", idempotencyKey: "once" }, { since: expect.any(Number) }]),
    );
  },
);

test.each(["plain", "with%20space"])("a timed-out write of %s reports the key that the hub received", async (key) => {
  const ask = vi.fn<SessionHost["ask"]>(() => new Promise(() => undefined));
  const send = vi.fn();
  const api = await apiOf(ask);
  const session = new Session({
    ...api,
    send,
    close: vi.fn(),
    capacity: { free: 1 },
    output: new SharedOutput(),
    mayHibernate: true,
  });
  session.received(JSON.stringify({ id: 1, method: "PUT", path: `/api/state/${key}`, body: "1", timeout_ms: 1 }));
  await vi.waitUntil(() => ask.mock.lastCall && send.mock.lastCall, { timeout: 20_000 });
  const problem = JSON.parse(JSON.parse(send.mock.lastCall?.[0])[0].body);
  expect(problem).toMatchObject({ status: 504, idempotency_key: expect.any(String) });
  expect(ask.mock.lastCall?.[1]).toMatchObject({ idempotencyKey: problem.idempotency_key });
});

test("ACTIVE-12: a session passes on no lease, and sends such a route to HTTP", async () => {
  const lease = { namespace: "default", service: "orders", cluster_id: "old", epoch: 1, valid_ms: 30_000 };
  const { serve } = await apiOf(async (_, asked) => {
    if (asked.kind !== "route") return answered({ leases: [lease], renew_ms: 1_000 });
    const { service, active } = asked.question;
    return service === "orders" && !active ? noActiveCluster(service) : answered({ chosen: {}, selection: {} });
  });
  const route = (service: string): Promise<unknown> =>
    serve({ method: "GET", path: `/api/route?service=${service}` }, null, () => null, { since: 0, deadline: Infinity });
  expect(await route("web")).toMatchObject({ status: 200 });
  expect(await route("orders")).toMatchObject({ status: 421 });
});
