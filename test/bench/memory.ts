/**
 * Measures a hub's memory overhead per cluster, on which the estimate in `/api/status` is based.
 *   npm run bench -- memory [--quick] [--json]
 */

import { randomBytes } from "node:crypto";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { recordKeys } from "../../hub-core/base/wire/catalog.ts";
import { clusterRecord } from "../../hub-core/catalog/registry/records/records.test-helper.ts";
import { FEATURES } from "../../hub-core/features.ts";
import { Hub } from "../../hub-core/hub/hub.ts";
import { federation } from "../simulation/topology.ts";
import { EPOCH } from "../simulation/world.ts";
import { printReport, thisMachine } from "./table.ts";

const ORIGINS = 20;
const EACH = process.argv.includes("--quick") ? 250 : 1_000;
const STORED = { identity: null, records: new Map(), peers: [], outcomes: new Map(), logs: new Map() };

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function heap(): number {
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

/** A hub that was collected during the next measurement would make that one too small. */
const kept: Hub[] = [];

/** Fills a hub with clusters of so much metadata. */
function fill(textBytes: number): (string | number)[] {
  const [config] = federation(1 + ORIGINS, "economy").hubs;
  if (!config) throw new Error("a federation has hubs");
  const hub = new Hub(
    { features: FEATURES, relays: [], config, stored: STORED, seed: 1, softwareVersion: "bench" },
    EPOCH,
  );
  kept.push(hub);
  hub.step({ kind: "start" }, EPOCH);
  const store = hub.registry.storeFor(null);
  const before = heap();
  for (let i = 0; i < ORIGINS * EACH; i++) {
    const clusterId = `cluster-${i}`;
    const body = clusterRecord({ clusterId, metadata: { text: randomBytes(textBytes / 2).toString("hex") } });
    const rumor = {
      origin: `hub-${i % ORIGINS}`,
      seq: 1 + Math.floor(i / ORIGINS),
      key: recordKeys.cluster(clusterId),
    };
    store.apply({ ...rumor, priority: "normal", expiresAt: null, body }, "peer", EPOCH);
  }
  const each = (heap() - before) / (ORIGINS * EACH);
  const encoded = (hub.registry.status().limits.record_bytes.used / (ORIGINS * EACH)) | 0;
  return [textBytes, encoded, Math.round(each), Math.round(each - encoded)];
}

printReport(
  {
    title: "Memory of a cluster's record, bytes",
    machine: thisMachine(),
    columns: ["metadata", "encoded", "in memory", "beside its text"],
    rows: [0, 250, 500].map(fill),
    notes: [`${ORIGINS * EACH} clusters, in the heap after a collection`],
  },
  process.argv.includes("--json"),
);
