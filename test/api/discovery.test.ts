import { expect, test } from "vitest";
import { startEdge } from "./edge-in-process.ts";

interface Target {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

const cluster = {
  cluster_id: "paris-1",
  coordinates: { latitude: 48.86, longitude: 2.35 },
  endpoints: [{ url: "https://paris.example.com:8443/shop" }],
  services: [{ name: "checkout" }],
};

test("service discovery lists edges, hubs and clusters with their metrics paths", async () => {
  const edge = await startEdge();
  await edge.send("/api/clusters", { method: "POST", role: "operator", body: JSON.stringify(cluster) });
  const find = async (query: string) => {
    const response = await edge.send(`/sd/prometheus${query}`, { role: "viewer" });
    expect(response.headers.get("content-type")).toContain("application/json");
    return (await response.json()) as Target[];
  };
  const told = { __scheme__: "http", region: "us-east" };
  const anEdge = {
    targets: ["127.0.0.1:8080"],
    labels: { ...told, __metrics_path__: "/metrics", __meta_mpreg_kind: "edge" },
  };
  const aHub = {
    targets: ["127.0.0.1:8080"],
    labels: {
      ...told,
      __metrics_path__: "/hubs/global-hub/metrics",
      __meta_mpreg_kind: "hub",
      hub: "global-hub",
      tier: "global",
    },
  };
  expect(await find("?kind=edge")).toEqual([anEdge]);
  expect(await find("?kind=hub")).toContainEqual(aHub);
  const [found, ...others] = await find("?kind=cluster");
  expect(others).toEqual([]);
  expect(found?.targets).toEqual(["paris.example.com:8443"]);
  expect(found?.labels).toMatchObject({ __scheme__: "https", __metrics_path__: "/shop/metrics", cluster: "paris-1" });
  // Prometheus sends its token to every target.
  expect(await find("")).toEqual([anEdge]);
});

test("an unknown target kind is 400, and discovery requires a token", async () => {
  const edge = await startEdge();
  expect((await edge.send("/sd/prometheus?kind=planet", { role: "viewer" })).status).toBe(400);
  expect((await edge.send("/sd/prometheus")).status).toBe(401);
});
