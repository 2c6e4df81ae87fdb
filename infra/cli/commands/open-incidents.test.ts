import { expect, test } from "vitest";
import { testEdge } from "./edge.test-helper.ts";

const edge = testEdge();
const WEB = { namespace: "default", name: "web", state: "up", healthy: 0, affinity: "none", clusters: [] };
const OVERVIEWS: Record<string, unknown> = {
  "/api/canaries": { canaries: [] },
  "/api/clusters": { clusters: [] },
  "/api/status": { shedding: [] },
  "/api/active": { services: [] },
  "/api/sites": { sites: [], services: [WEB] },
  "/api/registry/status": { hubs: [], clusters: { total: 0, healthy: 0, draining: 0 }, services: 0 },
};
const INCIDENT = { id: "71842ff4187a", severity: "critical", summary: "Errors of the service web rose." };

function incidentsAre(status: number, incidents: readonly object[] = []): void {
  edge.says = ({ url }) => {
    const [path = ""] = url.split("?");
    return path === "/api/incidents" ? [status, { incidents, next_cursor: null }] : [200, OVERVIEWS[path] ?? {}];
  };
}

test.each(["sites", "status"])("%s lists an open incident although no cluster fails its check", async (command) => {
  incidentsAre(200, [INCIDENT]);
  expect((await edge.run(command)).out).toMatch(/^open incidents\n71842ff4187a +critical +Errors of the service web/m);
});

test("an edge that refuses to list incidents still gives the overview", async () => {
  incidentsAre(403);
  const { out } = await edge.run("sites");
  expect(out).toMatch(/^web +up/m);
  expect(out).not.toContain("incidents");
});

test("the overview says so if the edge cannot list incidents", async () => {
  incidentsAre(503);
  expect((await edge.run("sites")).out).toMatch(/^web +up[\s\S]*open incidents are unknown/m);
});

test("an empty list of incidents repeats its filters", async () => {
  incidentsAre(200);
  expect((await edge.run("incidents", "--open", "--service", "wbe")).out).toBe(
    "no incident is open for the service wbe\n",
  );
});
