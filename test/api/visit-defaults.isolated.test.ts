import { describe, expect, test } from "vitest";
import { requestOf } from "../../lib/checks/request.ts";
import { startEdge } from "./edge-in-process.ts";

const KEY = "{ protect_visits: true }";
const CLUSTER = { id: "a", endpoints: ["https://a.example"], services: [{ name: "shop" }], check: "/health" };
const HOUR_MS = 3_600_000;
const FULL = Object.fromEntries(Array.from({ length: 16 }, (_, i) => [`x-${i}`, "1"]));

async function registered(proxy: string, ...bodies: object[]) {
  const edge = await startEdge(Date.now(), undefined, "{}", proxy);
  for (const body of bodies) {
    const init = { method: "POST", role: "operator", body: JSON.stringify({ ...CLUSTER, ...body }) } as const;
    expect((await edge.send("/api/clusters", init)).ok).toBe(true);
  }
  const record = () => edge.hub.registry.catalog.cluster("a")?.record;
  const { headers } = requestOf({ url: "", timeoutMs: 0, options: record()?.checkOptions ?? null }, "test");
  return { edge, record, found: [headers["x-forwarded-proto"], record()?.deregisterAfterMs] };
}

describe("REG-171: the defaults of protect_visits", () => {
  test.each<[string, object, string | undefined, number | null]>([
    ["a check", {}, "https", 0],
    ["no check", { check: undefined }, undefined, null],
    ["heartbeats", { ttl: 30 }, "https", null],
    ["its own deregister_after", { deregister_after: "1h" }, "https", HOUR_MS],
    ["its own header", { check: { path: "/", headers: { "X-Forwarded-Proto": "http" } } }, "http", 0],
    ["no room for a header", { check: { path: "/", headers: FULL } }, undefined, 0],
    ["Consul's metadata", { metadata: { consul: {} } }, undefined, null],
  ])("a registration with %s", async (_, body, proto, deregisterAfterMs) => {
    expect((await registered(KEY, body)).found).toEqual([proto, deregisterAfterMs]);
  });

  test("without the key, a registration stays as it is", async () => {
    expect((await registered("{}", {})).found).toEqual([undefined, null]);
  });

  test("the federation's deregister_after holds, even if it is the usual hour", async () => {
    expect((await registered(`${KEY}\nregistry: { deregister_after: 1h }`, {})).found).toEqual(["https", null]);
  });

  test("a repeated registration gets the defaults of its own fields, and the API shows them", async () => {
    expect((await registered(KEY, {}, { ttl: 30 })).found).toEqual(["https", null]);
    const { edge } = await registered(KEY, { deregister_after: "1h" }, {});
    expect(await (await edge.send("/api/clusters/a", { role: "viewer" })).json()).toMatchObject({
      deregister_after_ms: 0,
      health_check: { header_names: ["x-forwarded-proto"] },
    });
  });

  test.each([
    [KEY, "critical"],
    ["{}", undefined],
  ])("with proxy: %s, a copy that has been down for two hours is %s", async (proxy, state) => {
    const { edge, record } = await registered(proxy, {});
    edge.catalog(2 * HOUR_MS);
    expect(record()?.state).toBe(state);
  });
});
