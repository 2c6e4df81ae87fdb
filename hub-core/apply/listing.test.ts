import { expect, test } from "vitest";
import { clusterView, MemoryCatalog } from "../catalog/routing/testing/memory-catalog.ts";
import { listSites } from "./listing.ts";
import { declaration, service } from "./sites.test-helper.ts";

const endpoints = ["x", "y"].map((name) => ({ url: `https://${name}.example`, weight: 1 }));
const SICK = {
  namespace: "default",
  service: "web",
  clusterId: "a",
  url: "https://y.example",
  isEjected: false,
  since: 0,
  hubId: "hub",
  detail: "hangs",
};
const DEAD = { index: 0, reason: "dead", cause: "check", ejected: "" } as const;

test.each([
  ["up", [], [], undefined],
  ["degraded", [DEAD], [], ["dead"]],
  ["degraded", [], [SICK], ["hangs"]],
  ["down", [DEAD], [SICK], ["dead", "hangs"]],
])("a service is %s by the checks and the visitors of each endpoint (%#)", (state, failingEndpoints, sick, reasons) => {
  const catalog = new MemoryCatalog();
  catalog.putCluster(clusterView("a", { service: { name: "web" }, record: { endpoints, failingEndpoints } }));
  const visits = { hasErrors: () => false, isAnswering: () => false };
  const health = {
    catalog,
    splits: {},
    activeOf: () => undefined,
    sick,
    visits,
    filtersOf: () => [],
    allowsLastResorts: () => true,
  };
  const [web] = listSites([declaration([service("web", [])])], health).services;
  expect([web?.state, web?.clusters[0]?.failing_endpoints?.map(({ reason }) => reason)]).toEqual([state, reasons]);
});
