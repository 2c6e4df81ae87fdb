/** What peers do with each kind of record that its hub has lost with its storage. */
import { expect, test } from "vitest";
import { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import { CORE_KINDS, type RecordBody, recordKeys } from "../../hub-core/base/wire/catalog.ts";
import { RecordStore } from "../../hub-core/catalog/registry/records/record-store.ts";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import { RECORDS } from "./wire-samples.ts";

type Name = Exclude<keyof typeof RECORDS, "compaction">;

const FATES: Readonly<Record<Name, "void" | "kept">> = {
  // These describe the present, and nobody would update them.
  cluster: "void",
  links: "void",
  latency: "void",
  summary: "void",
  test: "void",
  "state-graves": "void",
  occupancy: "void",
  incident: "void",
  alarms: "void",
  visits: "void",
  canary: "void",
  dns: "void",
  entrance: "void",
  verdicts: "void",
  usage: "void",
  absence: "void",
  // These may be the only copy of a decision, a write or an event.
  tombstone: "kept",
  decision: "kept",
  "hub-state": "kept",
  state: "kept",
  audit: "kept",
  regions: "kept",
  notification: "kept",
  // These are superseded, or expire.
  hub: "kept",
  withdrawn: "kept",
  standings: "kept",
  filters: "kept",
};

const KEYS: Partial<Record<Name, string>> = {
  cluster: "cluster/x",
  tombstone: "cluster/x",
  decision: "cluster/x",
  withdrawn: "cluster/x",
  "hub-state": "hub-state/x",
  latency: "latency/x/x",
  test: "test/x",
  state: recordKeys.state("1", "x"),
  audit: "audit/0",
};
const KEY_FIELDS = { clusterId: "x", hubId: "x", from: "x", to: "x", messageId: "x", number: 0, slot: 0 };

test.each(Object.keys(FATES) as Name[])("REG-101: the compaction after a recovery settles a lost %s record", (kind) => {
  const listener = { changed() {}, echoed() {}, numbered() {}, remembered() {} };
  const store = new RecordStore({ self: "b", records: RECORD_KINDS, metrics: new Metrics(), listener });
  const apply = (seq: number, key: string, body: RecordBody): void =>
    expect(store.apply({ origin: "a", seq, key, priority: "normal", expiresAt: null, body }, "a", 0)).toBe("applied");
  const record = { ...RECORDS[kind].sample, ...KEY_FIELDS, kind };
  const { key, body } =
    kind in CORE_KINDS ? { key: KEYS[kind] ?? kind, body: record as RecordBody } : store.kinds.carry(record);
  apply(1, key, body);
  // While the recovery runs, its compaction has an empty range.
  const fates = [0, 2].map((upTo, index) => {
    apply(2 + index, recordKeys.compaction, { kind: "compaction", from: 2, upTo, at: 0 });
    store.dropVoid(0);
    return store.newest("a", key) ? "kept" : "void";
  });
  expect(fates).toEqual(["kept", FATES[kind]]);
});
