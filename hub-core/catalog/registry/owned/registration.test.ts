import { expect, test } from "vitest";
import type { RegistryConfig } from "../../../base/config/hub-config.ts";
import { type ClusterRecord, recordBody } from "../../../base/wire/catalog.ts";
import { decode, encode } from "../../../base/wire/codec.ts";
import { NEWEST_VERSION, OLDEST_VERSION } from "../../../base/wire/versions.ts";
import { decisionsOf } from "../conversion/records.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { recordOf } from "./registration.ts";

test.each([OLDEST_VERSION, NEWEST_VERSION])("a registration keeps a drain that arrived in protocol %i", (version) => {
  const drained = clusterRecord({ state: "draining", draining: true });
  const former = decode(recordBody, encode(recordBody, drained, version), version) as ClusterRecord;
  const decided = { registration: 5, decisions: decisionsOf(former) };
  const context = { ...former, ...decided, self: "h", known: undefined, former, config: {} as RegistryConfig, now: 0 };
  expect(recordOf({ clusterId: former.clusterId, endpoints: [], services: [] }, context).draining).toBe(true);
});
