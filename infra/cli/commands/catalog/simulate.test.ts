import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

test("simulate prints moved traffic, full clusters and unserved requests", async () => {
  edge.says = () => [
    200,
    {
      loads: [],
      uncounted_regions: [],
      moves: [
        {
          from: "lon-1",
          service: "checkout",
          in_flight: 40,
          before: { "lon-1": 1 },
          after: { "par-1": 0.75, "fra-1": 0.25 },
          by: { before: "score", after: "spread" },
        },
      ],
      filled: [{ cluster_id: "par-1", service: "checkout", load_before: 0.4, load_after: 0.97, overloaded: true }],
      unserved: { before: 0, after: 11.5 },
      latency_ms: { before: { mean: 4, p95: 9 }, after: { mean: 12.4, p95: 21 } },
    },
  ];
  const { out, error } = await edge.run("simulate", "--fail", "eu-west", "--demand", "London:checkout:200");
  expect(error).toBeNull();
  expect(edge.asked.at(-1)?.body).toEqual({
    fail: ["eu-west"],
    drain: [],
    add: [],
    demand: [{ from: "London", service: "checkout", rps: 200 }],
  });
  for (const words of [
    "par-1 75%, fra-1 25%",
    "mean 4 ms → 12 ms",
    "Clusters with nearly the same score share clients by weight and free capacity.",
    "full: par-1 40% → 97%",
    "with no cluster left: 12.",
  ])
    expect(out).toContain(words);
});

test("simulate says which part goes to clusters that are not named", async () => {
  const move = { from: "London", service: "checkout", in_flight: 40, before: { "lon-1": 1 }, after: { "par-1": 0.3 } };
  const latency = { mean: 1, p95: 1 };
  const latency_ms = { before: latency, after: latency };
  edge.says = () => [
    200,
    { loads: [], uncounted_regions: [], moves: [move], filled: [], unserved: { before: 0, after: 0 }, latency_ms },
  ];
  expect((await edge.run("simulate", "--fail", "lon-1")).out).toContain("others 70%, par-1 30%");
});

test("simulate requires a scenario and a valid demand", async () => {
  expect((await edge.run("simulate")).error).toMatchObject({ exitCode: 2, message: expect.stringContaining("--fail") });
  const { error } = await edge.run("simulate", "--demand", "London:200");
  expect(error).toMatchObject({ exitCode: 2, message: expect.stringContaining("London:checkout:200") });
});

test("simulate supposes new clusters, with a capacity or without", async () => {
  edge.says = () => [
    200,
    {
      loads: [],
      uncounted_regions: [],
      moves: [],
      filled: [],
      unserved: { before: 0, after: 0 },
      latency_ms: { before: {}, after: {} },
    },
  ];
  const added = ["new-1:eu-west:checkout:500", "new-2:eu-west:search,new-3:eu-west:orders@2.1.0:500"];
  expect((await edge.run("simulate", "--add", ...added)).error).toBeNull();
  expect(edge.asked.at(-1)?.body).toMatchObject({
    add: [
      { cluster_id: "new-1", region: "eu-west", services: [{ name: "checkout", capacity: 500 }] },
      { cluster_id: "new-2", region: "eu-west", services: [{ name: "search" }] },
      { cluster_id: "new-3", region: "eu-west", services: [{ name: "orders", version: "2.1.0", capacity: 500 }] },
    ],
  });
  for (const wrong of ["new-1:eu-west", "new-1:eu-west:checkout:many", "new-1:eu-west:checkout:0", "a:b:c:1:d"]) {
    const { error } = await edge.run("simulate", "--add", wrong);
    expect(error).toMatchObject({ exitCode: 2, message: expect.stringContaining("new-1:eu-west:checkout:500") });
  }
});

test("simulate finds names in another letter case, and suggests others", async () => {
  const nodes = [
    { id: "hub-1", region: "eu-west" },
    { id: "lon-1", region: "eu-west" },
  ];
  const nothing = {
    loads: [],
    uncounted_regions: [],
    moves: [],
    filled: [],
    unserved: { before: 0, after: 0 },
    latency_ms: { before: {}, after: {} },
  };
  edge.says = ({ url, body }) => {
    if (url === "/api/topology") return [200, { nodes }];
    const { fail } = body as { fail: string[] };
    if (fail.every((name) => ["eu-west", "lon-1"].includes(name))) return [200, nothing];
    return [422, { status: 422, code: "id_unknown", detail: "unknown" }];
  };
  expect((await edge.run("simulate", "--fail", "EU-West, lon-1")).error).toBeNull();
  expect(edge.asked.at(-1)?.body).toMatchObject({ fail: ["eu-west", "lon-1"] });
  const { error } = await edge.run("simulate", "--fail", "eu-wset");
  expect(error).toMatchObject({ exitCode: 2, message: expect.stringContaining("did you mean eu-west?") });
});
