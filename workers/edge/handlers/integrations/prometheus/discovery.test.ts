import { expect, test } from "vitest";
import { edgeWorld } from "../../../dispatch/edge-world.test-helper.ts";

const world = edgeWorld();

test("while no hub responds, discovery lists the configured hubs and fails for clusters", async () => {
  world.hubsAway = true;
  const response = await world.send("/sd/prometheus?kind=hub");
  expect(response.status).toBe(200);
  const told = (await response.json()) as { labels: Record<string, string> }[];
  expect(told.map(({ labels }) => labels.hub)).toContain("regional-eu");
  expect((await world.send("/sd/prometheus?kind=cluster")).status).toBe(503);
});
