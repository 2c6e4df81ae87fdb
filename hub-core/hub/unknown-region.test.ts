import { expect, test } from "vitest";
import { PATIENCE_MS } from "../base/time/patience.ts";
import { Servers, THREE_SERVERS } from "./servers.test-helper.ts";

/** All calls for a region are retries of one request. */
function register({ api }: Servers, hub: string, region: string): string {
  const cluster = { clusterId: `web-${region}`, region, endpoints: [], services: [] };
  const reply = api.ask(hub, { kind: "cluster-register", cluster, assigned: true, idempotencyKey: region });
  return reply.ok ? "registered" : reply.problem.code;
}

test("REG-71: a node refuses a region for good only when it knows the regions of all hubs", () => {
  const servers = new Servers([...THREE_SERVERS, { id: "d", region: "west", tier: "local", parent: "b" }]);
  servers.start("a", "b", "c", "d").stop("a", "b", "c", "d").boot("d");
  expect(register(servers, "d", "south")).toBe("hub_starting");
  servers.meet(PATIENCE_MS);
  expect(register(servers, "d", "mars")).toBe("records_missing");
  servers.start("a", "b", "c");
  expect(register(servers, "d", "south")).toBe("registered");
  expect(register(servers, "d", "mars")).toBe("region_unknown");
});
