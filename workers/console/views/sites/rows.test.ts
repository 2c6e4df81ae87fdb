import { expect, test } from "vitest";
import type { ListedService } from "../../../../hub-core/apply/answers.ts";
import { trafficOf } from "../../figures.test-helper.ts";
import { serviceRows } from "./rows.ts";

test("a declared service and its undeclared namesake get their own rows, and the worst row comes first", () => {
  const declared = { namespace: "default", name: "web", state: "up", healthy: 2, clusters: [{}, {}] } as unknown;
  const offered = (name: string, clusters: number, healthy: number) => ({
    name,
    clusters,
    healthy,
    regions: [],
    capacity: null,
    load: 0,
  });
  const rows = serviceRows(
    { sites: [], services: [declared as ListedService] },
    [offered("web", 3, 3), offered("mail", 1, 0)],
    trafficOf({ "default/web": [100, 0], "staging/web": [10, 5] }),
  );
  expect(rows).toMatchObject([
    { name: "mail", state: "down", detail: "0 of 1" },
    { name: "web", namespace: null, state: "failing", detail: "1 of 1" },
    { name: "web", namespace: "default", state: "up", detail: "2 of 2" },
  ]);
});

test("the row of a single_active service names its active cluster and its epoch", () => {
  const declared = { name: "web", healthy: 2, clusters: [{}, {}], active: { cluster_id: "a", epoch: 3 } } as unknown;
  const [row] = serviceRows({ sites: [], services: [declared as ListedService] }, [], null);
  expect(row?.detail).toBe("2 of 2, active: a (epoch 3)");
});

test("a registered service is degraded while one of its endpoints is sick", () => {
  const offered = ["web", "pay"].map((name) => ({
    name,
    clusters: 2,
    healthy: 2,
    regions: [],
    capacity: null,
    load: 0,
  }));
  const endpoint = { service: "pay", url: "", ejected: true, since_at: "", reason: "", seen_by: "" };
  const rows = serviceRows({ sites: [], services: [] }, offered, null, [
    { namespace: "shop", sick_endpoints: [endpoint] },
  ]);
  expect(rows.map(({ name, state }) => `${name} ${state}`)).toEqual(["pay degraded", "web up"]);
});
