import { expect, test } from "vitest";
import { buildHubGraph } from "./hub-graph.ts";
import { overviewOf } from "./overview.ts";
import { largeCatalog } from "./testing/large-catalog.ts";
import { clusterView } from "./testing/memory-catalog.ts";

const catalog = largeCatalog(3_000, 100);
for (const { record, ...view } of [...catalog.clusters()])
  if (record.region === "region-3") catalog.putCluster({ ...view, record: { ...record, state: "critical" } });
catalog.putCluster(clusterView("lone", { record: { state: "critical", namespace: "shop", reason: "HTTP 503" } }));
const graph = buildHubGraph(catalog);

test("the overview of 211 hubs stays below 200 KB, and counts every cluster and affected service", () => {
  const overview = overviewOf(catalog, graph, {}, null);
  const { nodes, omitted } = overview;
  expect(JSON.stringify(overview).length).toBeLessThan(200_000);
  expect(omitted?.clusters.reduce((sum, { count }) => sum + count, nodes.length)).toBe(211 + 3_001);
  expect(nodes.filter(({ state }) => state === "passing")).toHaveLength(9);
  expect(omitted).toMatchObject({
    unserved: { count: 1, names: ["shop/api"] },
    rerouted: { count: 100, regions: ["region-3"] },
  });
});

test("the overview includes the chosen region, cluster and hub", () => {
  const { nodes } = overviewOf(catalog, graph, { region: "region-5", node: "cluster-2999" }, null);
  expect(nodes.filter(({ region }) => region === "region-5").length).toBeGreaterThan(200);
  expect(nodes.map(({ id }) => id)).toContain("cluster-2999");
  const { edges } = overviewOf(catalog, graph, { node: "local-1-1" }, null);
  expect(edges.filter(({ from, to }) => [from, to].includes("local-1-1"))).toHaveLength(20);
});

test("the overview has the namespace and the reason of a cluster only for those who may read it", () => {
  expect(JSON.stringify(overviewOf(catalog, graph, {}, ["shop"]))).toContain("HTTP 503");
  expect(JSON.stringify(overviewOf(catalog, graph, {}, ["blog"]))).not.toMatch(/shop|HTTP 503/);
});
