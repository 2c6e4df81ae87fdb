import { expect, test } from "vitest";
import { World } from "./world.test-helper.ts";

const OPTS_OUT = { routing: { last_resort: false } };

test.each([
  ["nobody has", {}, null, 200],
  ["its service has", { last_resorts: false }, null, 503],
  ["each cluster has", {}, OPTS_OUT, 503],
])("ROUTE-96: all clusters of a site are critical, and %s opted out", async (_, rules, metadata, status) => {
  const world = new World(rules);
  for (const id of ["a", "b"]) world.put(id, { record: { state: "critical", metadata } });
  expect((await world.visit()).status).toBe(status);
});
