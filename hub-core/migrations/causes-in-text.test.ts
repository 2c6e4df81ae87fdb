import { expect, test } from "vitest";
import { shownFaults } from "../base/checks/endpoints.ts";
import { CLUSTER_DEFAULTS, type ClusterRecord } from "../base/wire/catalog.ts";
import { storedIn } from "./old-cluster.test-helper.ts";

const offered = { version: null, tags: [], weight: 1, capacity: null, load: 0, healthy: true, demand: 0 };
const BASE: ClusterRecord = {
  ...CLUSTER_DEFAULTS,
  clusterId: "a",
  homeHub: "h",
  region: "r",
  coordinates: { latitude: 0, longitude: 0 },
  endpoints: [{ url: "http://a", weight: 1 }],
  services: [..."abcde"].map((name) => ({ ...offered, name })),
};

function migrated(more: Partial<ClusterRecord>): ClusterRecord {
  return storedIn(13, { ...BASE, ...more });
}

test.each([
  ["passing", "check: passing", null, null],
  ["draining", "drained by its agent", null, null],
  ["warning", "check: slow", "check", null],
  ["warning", "unhealthy: a", "service", null],
  ["critical", "no heartbeat for 10000 ms", "heartbeat", null],
  ["critical", "check: HTTP 502 from http://a", "check", "down"],
  ["critical", "check: HTTP 500 from http://a", "check", "degraded"],
  ["critical", "endpoint: cannot connect to http://a: does anything listen there?", "probe", "down"],
  ["critical", "endpoint: no answer from http://a within 1000 ms", "probe", "degraded"],
] as const)("an older record that is %s with the reason %j has the cause %s", (state, reason, cause, checkFailure) => {
  expect(migrated({ state, reason })).toMatchObject({ state, reason, cause, checkFailure, agent: "none" });
});

test.each([
  ["check: HTTP 500 from http://a", "check", undefined],
  ["its agent reports it as unhealthy", "report", undefined],
  ["fails the requests for b, e", "ejection", ["b", "e"]],
  ["fails the requests for #21", "ejection", ["b", "e"]],
])("an older record's endpoint with the reason %j has the cause %s", (reason, cause, services) => {
  const record = migrated({ failingEndpoints: [{ index: 0, reason, cause: "agent", ejected: "" }] });
  expect(record.failingEndpoints).toMatchObject([{ reason, cause }]);
  expect(shownFaults(record).failing_endpoints?.[0]?.services).toEqual(services);
});
