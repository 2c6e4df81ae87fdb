import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

test("topology counts hubs, clusters and links by those names, and its JSON keeps nodes and edges", async () => {
  const at = { region: "eu", state: "alive", coordinates: { latitude: 51.5, longitude: -0.1 } };
  const graph = {
    nodes: ["hub", "hub", "cluster"].map((kind, i) => ({ id: `${kind}-${i}`, kind, ...at })),
    edges: ["hub-1", "cluster-2"].map((to) => ({ from: "hub-0", to, rtt_ms: 1, loss: 0, utilisation: null })),
  };
  edge.says = () => [200, graph];
  const { out } = await edge.run("topology");
  expect(out.match(/^\d.*/gm)).toEqual(["2 hubs", "1 link"]);
  expect(out).not.toMatch(/node|edge/i);
  expect((await edge.run("topology", "--clusters")).out.match(/^\d.*/gm)).toEqual(["2 hubs and 1 cluster", "2 links"]);
  expect(JSON.parse((await edge.run("topology", "--json")).out)).toEqual(graph);
});
