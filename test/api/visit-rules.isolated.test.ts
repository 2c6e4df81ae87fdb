/** The rows of `lib/visit/rules.ts` that the edge reads itself. `lib/visit/rules.isolated.test.ts` states the others. */
import { expect, test, vi } from "vitest";
import type { FeatureState } from "../../workers/edge/isolate/feature-state.ts";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

const COLUMNS = {
  "mpreg.fetch": {
    "x-mpreg-authorization": `Bearer ${await signed({ roles: ["viewer"], sub: "worker" })}`,
    "x-mpreg-origin": "https://shop.example",
  },
  "plain /proxy": {},
};

/** A self-hosted edge, whose one cluster has just answered. `connect` tests a connection. */
async function edgeWithShop(): Promise<{ edge: Edge; connect: () => unknown }> {
  const edge = await startEdge();
  const body = JSON.stringify({
    cluster_id: "one",
    coordinates: { latitude: 39, longitude: -77 },
    endpoints: [{ url: "https://one.example" }],
    services: [{ name: "shop" }],
  });
  await edge.send("/api/clusters", { method: "POST", role: "operator", body });
  const connect = vi.fn(() => ({ opened: Promise.resolve(), closed: Promise.resolve(), close: async () => undefined }));
  Object.assign(edge.bindings, { clusters: { connect, fetch: async () => new Response() } });
  expect((await edge.send("/proxy/shop/")).status).toBe(200);
  return { edge, connect };
}

test.each([
  ["mpreg.fetch", 1],
  ["plain /proxy", 0],
] as const)("provesEveryWrite: a write through %s tests %i connections first", async (column, tests) => {
  const { edge, connect } = await edgeWithShop();
  const headers = { ...COLUMNS[column], "content-length": "2" };
  expect((await edge.send("/proxy/shop/", { method: "POST", body: "{}", headers })).status).toBe(200);
  expect(connect).toHaveBeenCalledTimes(tests);
});

test.each([
  ["mpreg.fetch", false],
  ["plain /proxy", true],
] as const)("positionSteers: a position stated through %s counts as steering: %s", async (column, isSteered) => {
  const { edge } = await edgeWithShop();
  const proxied = vi.spyOn(edge.bindings.feature as FeatureState, "proxied");
  await edge.send("/proxy/shop/", { headers: { ...COLUMNS[column], "x-mpreg-position": "1,2" } });
  expect(proxied).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ isSteered }));
});
