import { expect, test, vi } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();

test("maintenance off warns of a service whose clusters are all still drained", async () => {
  const site = { namespace: "default", hosts: ["shop.example"], service: "web", paths: [], maintenance_since: "2026" };
  const web = { namespace: "default", name: "web", state: "down", clusters: [{ cluster_id: "a", state: "draining" }] };
  edge.says = ({ method }) => [200, method === "GET" ? { sites: [site], services: [web] } : { ...site, spread_ms: 0 }];
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  expect((await edge.run("maintenance", "off", "shop.example")).error).toBeNull();
  expect(stderr.mock.calls.join()).toContain("no cluster serves web");
});

test.each([
  [["www.shop.example", "api.shop.example"], undefined, false],
  [["www.shop.example", "api.shop.example"], "2026", true],
  [["www.shop.example", "shop.example"], undefined, true],
])("maintenance on is guarded if it closes other hosts: %j, since %s", async (hosts, maintenance_since, goesOn) => {
  const site = { namespace: "default", hosts, service: "web", paths: [], maintenance_since };
  edge.says = () => [200, { sites: [site], services: [], hosts, spread_ms: 0 }];
  const { hasWritten, messages } = await runGuarded(edge, "maintenance", "on", "www.shop.example");
  expect([hasWritten, messages.includes("api.shop.example would get 503 too")]).toEqual([goesOn, !goesOn]);
});

test.each([
  ["returns when the open requests have ended", "1m", "maintenance is on for shop.example"],
  ["fails if one outlasts the timeout", "0", "under way at a. Maintenance is on"],
])("SITE-32: maintenance on %s", async (_, timeout, message) => {
  const site = { namespace: "default", hosts: ["shop.example"], service: "web", paths: [] };
  const web = { namespace: "default", name: "web", clusters: [{ cluster_id: "a" }] };
  const link = "https://shop.example/?mpreg-pass=team";
  const idleMs = [0, 0, 5];
  edge.says = ({ url }) =>
    url.startsWith("/api/traffic/use")
      ? [200, { views: [{ idle_ms: idleMs.shift() }], silent: [], report_ms: 1 }]
      : [200, { sites: [site], services: [web], hosts: site.hosts, link, spread_ms: 0 }];
  const { out, messages } = await runGuarded(edge, "maintenance", "on", "shop.example", "--timeout", timeout);
  expect(out + messages).toContain(message);
  expect(out + messages).toContain(link);
  expect(idleMs.length === 0).toBe(timeout !== "0");
});
