import { expect, test } from "vitest";
import { startEdge } from "./edge-in-process.ts";

test("POST /api/simulate predicts the effect without changing anything", async () => {
  const edge = await startEdge();
  const register = async (cluster_id: string, latitude: number) => {
    const services = [{ name: "checkout", capacity: 10 }];
    const endpoints = [{ url: `https://${cluster_id}.example` }];
    const body = JSON.stringify({ cluster_id, coordinates: { latitude, longitude: -77 }, endpoints, services });
    await edge.send("/api/clusters", { method: "POST", role: "operator", body });
  };
  await register("near", 39);
  await register("far", 10);
  const suppose = (body: object) =>
    edge.send("/api/simulate", { method: "POST", role: "viewer", body: JSON.stringify(body) });
  // The hub publishes its new count of clusters within 5 s, and then its summary.
  const before = edge.catalog(11_000);
  const answer = await suppose({ drain: ["near"], demand: [{ from: "IAD", service: "checkout", rps: 50 }] });
  expect(answer.status).toBe(200);
  expect(await answer.json()).toMatchObject({
    moves: [{ from: "IAD", service: "checkout", in_flight: 5, before: { near: 1 }, after: { far: 1 } }],
    filled: [{ cluster_id: "far", load_after: 0.5 }],
  });
  const another = {
    cluster_id: "new",
    region: "us-east",
    endpoints: [{ url: "https://new.example" }],
    services: [{ name: "checkout", version: "1.0.0", tags: ["gold"], weight: 1, capacity: 10 }],
    health_check: { url: "https://new.example/health" },
    metadata: { routing: { priority: 0 } },
  };
  const added = await suppose({
    fail: ["near"],
    add: [another],
    demand: [{ from: "IAD", service: "checkout", rps: 50 }],
  });
  expect(await added.json()).toMatchObject({ moves: [{ before: { near: 1 }, after: { new: 1 } }] });
  const demand = [10, 30].map((rps) => ({ from: "IAD", service: "checkout", rps }));
  expect(await (await suppose({ drain: ["near"], demand, limit: 1 })).json()).toMatchObject({
    moves: [{ rps: 30 }],
    loads: [{ cluster_id: "far" }],
    totals: { moves: 2, moved_in_flight: 4, loads: 2 },
  });
  expect(await (await suppose({ drain_hubs: ["us-east"], services: [] })).json()).toMatchObject({
    warnings: [{ code: "no_hub_left", message: expect.stringContaining("2 of the clusters") }],
  });
  expect(edge.catalog()).toEqual(before);
  expect(await (await suppose({ fail: ["atlantis"] })).json()).toMatchObject({ status: 422, unknown: ["atlantis"] });
  const lost = await suppose({ demand: [{ from: "Erewhon", service: "checkout", rps: 1 }] });
  expect(await lost.json()).toMatchObject({ status: 400, errors: [{ path: "demand[0].from" }] });
});

test("an edge serves other requests while it runs a simulation", async () => {
  const edge = await startEdge();
  const demand = Array.from({ length: 1_000 }, (_, i) => ({ from: "IAD", service: `service-${i}`, rps: 1 }));
  const body = JSON.stringify({ fail: ["us-east"], demand });
  let isWorkedOut = false;
  const simulate = () => edge.send("/api/simulate", { method: "POST", role: "viewer", body });
  const simulated = Promise.all([simulate(), simulate(), simulate()]).finally(() => {
    isWorkedOut = true;
  });
  let answered = 0;
  while (!isWorkedOut) {
    await new Promise((resolve) => setTimeout(resolve, 0));
    if ((await edge.send("/api/status", { role: "viewer" })).status === 200) answered += 1;
  }
  expect((await simulated).map(({ status }) => status)).toEqual([200, 200, 200]);
  expect(answered).toBeGreaterThan(10);
});
