import { expect, test } from "vitest";
import type { RegistryConfig } from "../../../base/config/hub-config.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import { storedIn } from "../../../migrations/old-cluster.test-helper.ts";
import { decisionsOf } from "../conversion/records.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { recordOf } from "./registration.ts";

test.each([3, NEWEST_VERSION])("a registration keeps a drain that was stored in version %i", (version) => {
  const drained = clusterRecord({ state: "draining", draining: true });
  const former = storedIn(version, drained);
  const decided = { registration: 5, decisions: decisionsOf(former) };
  const context = { ...former, ...decided, self: "h", known: undefined, former, config: {} as RegistryConfig, now: 0 };
  expect(recordOf({ clusterId: former.clusterId, endpoints: [], services: [] }, context).draining).toBe(true);
});

test.each([
  [{ state: "critical" }, { stateSince: 100, rampUntil: 130 }],
  [
    { state: "critical", stateSince: 95, rampUntil: 92 },
    { stateSince: 100, rampUntil: 108 },
  ],
  [
    { state: "critical", stateSince: 95, rampUntil: 99 },
    { stateSince: 100, rampUntil: 130 },
  ],
  [
    { stateSince: 90, rampUntil: 120 },
    { stateSince: 90, rampUntil: 120 },
  ],
  [
    { stateSince: 50, rampUntil: 80 },
    { stateSince: 100, rampUntil: null },
  ],
] as const)("ROUTE-32: a cluster with %j that registers at another hub keeps its demand, and gets %j", (was, is) => {
  const services = clusterRecord().services.map((service) => ({ ...service, demand: 0.7 }));
  const former = clusterRecord({ ...was, services });
  const decided = { registration: 5, decisions: decisionsOf(former) };
  const config = { rampUpMs: 30 } as RegistryConfig;
  const context = { ...former, ...decided, self: "h", known: undefined, former, config, now: 100 };
  const cluster = { clusterId: former.clusterId, endpoints: [], services: services.map(({ name }) => ({ name })) };
  expect(recordOf(cluster, context)).toMatchObject({ ...is, state: "passing", services: [{ demand: 0.7 }] });
});
