import { expect, test } from "vitest";
import type { ListedService } from "../../../../hub-core/apply/answers.ts";
import type { IncidentAnswer } from "../../../../hub-core/services/incidents/index.ts";
import { trafficOf } from "../../figures.test-helper.ts";
import { type ServiceFilter, type ServiceSources, serviceRows } from "./rows.ts";

function rowsOf(sources: Partial<ServiceSources>, filter: Partial<ServiceFilter> = {}): string[] {
  return serviceRows(
    { offered: [], declared: [], incidents: [], sick: [], recent: null, ...sources },
    { search: "", service: null, namespace: null, ...filter },
  ).map(({ namespace, name, state, detail }) => `${namespace}/${name} ${state}: ${detail}`);
}

function offer(path: string, clusters: number, healthy: number): ServiceSources["offered"][number] {
  const [namespace = "", name = ""] = path.split("/");
  return { namespace, name, clusters, healthy };
}

const declaring = (service: object): ListedService[] => [{ namespace: "default", ...service } as ListedService];

test("a declared service and its namesake in another namespace get their own rows, and the worst row comes first", () => {
  const rows = rowsOf({
    declared: declaring({ name: "web", state: "up", clusters: [{}, {}] }),
    offered: [offer("default/web", 2, 2), offer("staging/web", 1, 1), offer("default/mail", 1, 0)],
    recent: trafficOf({ "default/web": [100, 0], "staging/web": [10, 5] }),
  });
  expect(rows).toEqual(["default/mail down: 0 of 1", "staging/web failing: 1 of 1", "default/web up: 2 of 2"]);
});

test("the row of a single_active service names its active cluster and its epoch, and is down without it", () => {
  const declared = declaring({ name: "web", state: "down", clusters: [{}, {}], active: { cluster_id: "a", epoch: 3 } });
  expect(rowsOf({ declared, offered: [offer("default/web", 2, 1)] })).toEqual([
    "default/web down: 1 of 2, active: a (epoch 3)",
  ]);
});

test("a registered service is degraded while one of its endpoints is sick", () => {
  const endpoint = { service: "pay", url: "", ejected: true, since_at: "", reason: "", seen_by: "" };
  const rows = rowsOf({
    offered: [offer("default/pay", 2, 2), offer("shop/pay", 2, 2)],
    sick: [{ namespace: "shop", sick_endpoints: [endpoint] }],
  });
  expect(rows).toEqual(["shop/pay degraded: 2 of 2", "default/pay up: 2 of 2"]);
});

test("services without clusters come first, can be searched, and give way to a new cluster", () => {
  const faults = [
    { namespace: "shop", name: "Pay", has_vanished: true, ended_at: null },
    { namespace: "shop", name: "back", has_vanished: true, ended_at: "2030-01-01T00:00:00Z" },
    { namespace: "shop", name: "unhealthy", ended_at: null },
  ];
  const sources = {
    incidents: [{ faults } as unknown as IncidentAnswer],
    declared: declaring({ name: "web", clusters: [], cluster_count: 0 }),
  };
  const pay = "shop/Pay vanished: none left";
  const web = "default/web down: none";
  expect(rowsOf(sources)).toEqual([pay, web]);
  expect(["pAY", "vanish", "down default", "healthy"].map((search) => rowsOf(sources, { search }))).toEqual([
    [pay],
    [pay],
    [web],
    [],
  ]);
  expect(rowsOf(sources, { service: "web" })).toEqual([web]);
  expect(rowsOf({ ...sources, offered: [offer("shop/Pay", 1, 1)] })).toEqual([web, "shop/Pay up: 1 of 1"]);
});
