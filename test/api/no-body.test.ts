/** Requests without a body, or with an empty body and a JSON content type. */
import { beforeEach, expect, test } from "vitest";
import { type Edge, startEdge } from "./edge-in-process.ts";

let edge: Edge;
beforeEach(async () => {
  edge = await startEdge();
  const cluster = {
    cluster_id: "paris-1",
    endpoints: [{ url: "https://paris-1.example" }],
    services: [{ name: "checkout" }],
  };
  await edge.send("/api/clusters", { method: "POST", role: "operator", body: JSON.stringify(cluster) });
});

const EMPTY = [{}, { headers: { "content-type": "application/json" } }, { body: "" }];

test.each([
  ["PUT", "/api/clusters/paris-1/heartbeat", 200],
  ["POST", "/api/gossip/test-message", 202],
  // Its region's group has no hub here.
  ["POST", "/admin/backup", 503],
  ["POST", "/admin/shutdown", 202],
] as const)("%s %s needs no body", async (method, path, status) => {
  for (const empty of EMPTY) expect((await edge.send(path, { method, role: "admin", ...empty })).status).toBe(status);
});

test.each(["/api/state/k", "/admin/config"])("PUT %s rejects an empty body", async (path) => {
  const before = edge.catalog();
  for (const empty of EMPTY) {
    const response = await edge.send(path, { method: "PUT", role: "admin", ...empty });
    expect(await response.json()).toMatchObject({ status: 400, errors: [{ path: "body", message: "is missing" }] });
  }
  expect(edge.catalog()).toEqual(before);
});
