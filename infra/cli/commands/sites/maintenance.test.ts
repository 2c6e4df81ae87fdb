import { expect, test, vi } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

test("maintenance off warns of a service whose clusters are all still drained", async () => {
  const site = { namespace: "default", hosts: ["shop.example"], service: "web", paths: [], maintenance_since: "2026" };
  const web = { namespace: "default", name: "web", state: "down", clusters: [{ cluster_id: "a", state: "draining" }] };
  edge.says = ({ method }) => [200, method === "GET" ? { sites: [site], services: [web] } : { ...site, spread_ms: 0 }];
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  expect((await edge.run("maintenance", "off", "shop.example")).error).toBeNull();
  expect(stderr.mock.calls.join()).toContain("no cluster serves web");
});
