import { describe, expect, test } from "vitest";
import { requestOf } from "../../lib/checks/request.ts";
import { startEdge } from "./edge-in-process.ts";

const CLUSTER = { id: "a", endpoints: ["https://a.example"], services: [{ name: "shop" }], check: "/health" };
const HOUR_MS = 3_600_000;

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

describe("REG-171: the defaults of a registration", () => {
  test.each<[string, object, string | undefined, number | null]>([
    ["a check", {}, "https", 0],
    ["no check", { check: undefined }, "https", null],
    ["heartbeats", { ttl: 30 }, "https", null],
    ["its own deregister_after", { deregister_after: "1h" }, "https", HOUR_MS],
    ["its own header", { check: { path: "/", headers: { "X-Forwarded-Proto": "http" } } }, "http", 0],
    ["Consul's metadata", { metadata: { consul: {} } }, "https", null],
  ])("a registration with %s", async (_, body, proto, deregisterAfterMs) => {
    expect((await registered("{}", body)).found).toEqual([proto, deregisterAfterMs]);
  });

  test("the federation's deregister_after holds, even if it is the usual hour", async () => {
    expect((await registered("{}\nregistry: { deregister_after: 1h }", {})).found).toEqual(["https", null]);
  });

  test("a repeated registration gets the defaults of its own fields, and the API shows them", async () => {
    expect((await registered("{}", {}, { ttl: 30 })).found).toEqual(["https", null]);
    const { edge } = await registered("{}", { deregister_after: "1h" }, {});
    expect(await (await edge.send("/api/clusters/a", { role: "viewer" })).json()).toMatchObject({
      deregister_after_ms: 0,
    });
  });

  test("a copy that has been down for two hours stays in the catalog", async () => {
    const { edge, record } = await registered("{}", {});
    edge.catalog(2 * HOUR_MS);
    expect(record()?.state).toBe("critical");
  });
});
