import { expect, test } from "vitest";
import { Metrics } from "../../base/telemetry/metrics.ts";
import type { RecordBody } from "../../base/wire/catalog.ts";
import { RecordStore } from "../../catalog/registry/records/record-store.ts";
import { INCIDENT_RECORDS, incidentRecord } from "./records.ts";

test("REG-101: a compaction voids only the incidents that their hub has lost with its storage", () => {
  const listener = { changed() {}, echoed() {}, numbered() {}, remembered() {} };
  const store = new RecordStore({ self: "b", records: INCIDENT_RECORDS, metrics: new Metrics(), listener });
  const apply = (seq: number, key: string, body: RecordBody): void =>
    expect(store.apply({ origin: "a", seq, key, priority: "normal", expiresAt: null, body }, "a", 0)).toBe("applied");
  for (const slot of [1, 2]) {
    const record = { kind: "incident", slot, incidentId: `i${slot}`, report: null, tally: [] };
    apply(slot, `incident/${slot}`, { kind: "carried", of: incidentRecord, record });
  }
  apply(3, "compaction", { kind: "compaction", from: 2, upTo: 2, at: 0 });
  store.dropVoid(0);
  expect(store.rumorsOf("a").map(({ key }) => key)).toEqual(["incident/2", "compaction"]);
});
