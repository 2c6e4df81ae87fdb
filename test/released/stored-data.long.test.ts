/** The code of 0.6.0 itself writes what the migrations read, and reads what this build writes. */
import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { CORE_KINDS } from "../../hub-core/base/wire/catalog.ts";
import { decodeItems, type Item, Mirror, toStoredMirror } from "../../hub-core/catalog/mirror/index.ts";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import { migrateSlice, migrateSnapshot } from "../../hub-core/migrations/catalog-copies.ts";
import { migrateRecords, type RecordRow, rowOf } from "../../hub-core/migrations/record-rows.ts";
import { keepDecisions, replayKept } from "../../hub-core/services/incidents/kept-decisions.ts";
import { checkOut } from "../planet/check-out.ts";

/** The last release that could encode every earlier version. */
const COMMIT = "a180a005";
const VERSION = 17;
const isMissing = spawnSync("git", ["cat-file", "-e", COMMIT], { cwd: import.meta.dirname }).status !== 0;

describe.skipIf(isMissing)("with the code of 0.6.0", async () => {
  if (isMissing) return test("the clone has this commit");
  const released = checkOut(COMMIT);
  afterAll(() => rmSync(released, { recursive: true }));
  const load = (path: string) => import(join(released, path));
  const old = {
    ...(await load("hub-core/base/wire/catalog.ts")),
    ...(await load("hub-core/base/wire/codec.ts")),
    ...(await load("hub-core/catalog/mirror/index.ts")),
    ...(await load("hub-core/catalog/registry/records/kinds.ts")),
    ...(await load("hub-core/catalog/registry/records/last-run.ts")),
    ...(await load("hub-core/catalog/registry/records/own-log.ts")),
    ...(await load("hub-core/features.ts")),
    ...(await load("hub-core/services/incidents/kept-decisions.ts")),
    ...(await load("test/released/wire-samples.ts")),
  };
  const kinds = new old.Kinds(old.RECORD_KINDS);

  function sampleOf(kind: string, changes: object = {}): object {
    const record = { kind, ...old.RECORDS[kind].sample, ...changes };
    const { key = "cluster/a", body = record } = kind in CORE_KINDS ? {} : kinds.carry(record);
    return { origin: "h", seq: 5, key, priority: "normal", expiresAt: null, body };
  }

  const encodeIn = (version: number, rumor: object): Uint8Array =>
    Uint8Array.of(version, ...old.encode(old.rumor, rumor, version));
  const versionsFrom = (first: number): number[] => Array.from({ length: VERSION + 1 - first }, (_, at) => first + at);
  const asTable = (rows: readonly RecordRow[]): Map<string, RecordRow> => new Map(rows.map((row) => [row.key, row]));
  const STORED_KINDS = Object.keys(old.RECORDS).filter(
    (kind) => old.rulesOf((sampleOf(kind) as { body: object }).body).storage !== "none",
  );

  const failing = (reason: string): object => ({
    state: "critical",
    reason,
    failingEndpoints: [{ index: 0, reason, cause: "check", ejected: "" }],
  });
  const REASONS = [
    "no heartbeat for 1 ms",
    "check: HTTP 500 from a",
    "endpoint: cannot connect",
    "unhealthy: e",
    "its address answers again, but its agent has not reported since the failure",
    "its agent reports it as unhealthy",
    "fails the requests for e",
    "fails the requests for #1",
  ];

  test.each([
    ...STORED_KINDS.map((kind): [string, object] => [kind, {}]),
    ...REASONS.map((reason): [string, object] => ["cluster", failing(reason)]),
    ["cluster", { metadata: JSON.rawJSON("12345678901234567890.5"), decisions: null }],
    ["incident", { report: null }],
  ])("WIRE-15: a %s of every version becomes what 0.6.0 reads from it (%#)", (kind, changes) => {
    for (const version of versionsFrom(3)) {
      const bytes = encodeIn(version, sampleOf(kind, changes));
      const expected = encodeIn(VERSION, old.readStored(bytes, old.RECORD_KINDS));
      const { records } = migrateRecords([{ key: "k", bytes, newest: null }], RECORD_KINDS);
      expect(records.get("k"), `version ${version}`).toEqual(expected);
    }
  });

  test.each(STORED_KINDS)("WIRE-15: 0.6.0 reads the same %s before and after the migration of its row", (kind) => {
    const rumor = sampleOf(kind) as { key: string };
    const row: RecordRow = { key: rumor.key, newest: null, ...old.storedForm(rumor) };
    const { rewrites } = migrateRecords([row], RECORD_KINDS);
    expect(rewrites).toMatchObject([{ newest: null }]);
    const before = old.readStoredLog(asTable([row]), "h", kinds);
    expect(before[0]).toHaveLength(1);
    expect(old.readStoredLog(asTable(rewrites), "h", kinds)).toEqual(before);
  });

  test.each([
    ["spare/1", "cluster"],
    ["spare/2", "state"],
    ["deleted/1", "tombstone"],
    ["absent/a", "hub-state"],
  ])("WIRE-15: 0.6.0 finds the record in %s after its migration, and does not take it for its own", (key, kind) => {
    const row: RecordRow = { key, ...old.spareForm("h", key, sampleOf(kind)) };
    const { rewrites } = migrateRecords([row], RECORD_KINDS);
    const migrated = rewrites[0] as RecordRow;
    const before = old.readStored(row.newest, []);
    expect(before).toMatchObject({ body: { kind } });
    expect(old.readStored(old.spareBytes(migrated), [])).toEqual(before);
    // It reads absences only from `newest`. The check of a changed configuration counts every record in `bytes`.
    expect(old.readStored(migrated.newest, [])).toEqual(before);
    expect(old.readStored(migrated.bytes, [])).toBeInstanceOf(old.DecodeError);
  });

  test("WIRE-15: 0.6.0 knows when a hub of this build last ran", () => {
    const hub = rowOf("hub", encodeIn(VERSION, sampleOf("hub")));
    const mark = rowOf("absent/h", encodeIn(VERSION, sampleOf("hub-state", { since: 99 })));
    expect(old.readLastRun("h", asTable([hub, mark]))).toEqual({ at: 99, isPlanned: true });
  });

  const bodyOf = (kind: string, changes?: object): unknown => (sampleOf(kind, changes) as { body: unknown }).body;
  const place = { tier: "local", region: "r", coordinates: { latitude: 1, longitude: 2 }, parent: null, address: "a" };
  const ITEMS = [
    { kind: "hub", hubId: "h", ...place, state: "alive", incarnation: 1, since: 2, record: bodyOf("hub") },
    { kind: "cluster", owner: "h", vouched: true, record: bodyOf("cluster") },
    {
      kind: "cluster",
      owner: "h",
      vouched: true,
      record: bodyOf("cluster", { ...failing("check: a"), clusterId: "b" }),
    },
    { kind: "links", origin: "h", record: bodyOf("links", { areBounds: false }) },
    { kind: "latency", origin: "h", record: bodyOf("latency") },
    { kind: "coordinator", parent: "h", hubId: "h" },
  ];
  const base64Of = (items: readonly unknown[], version: number): string => old.encodeItems(items, version).toBase64();
  const itemsIn = (base64: string | null | undefined): Item[] => [
    ...decodeItems(Uint8Array.fromBase64(base64 ?? ""), VERSION),
  ];

  test.each([
    ...versionsFrom(8).map((version) => ({ version, supplemented: null })),
    { version: 15, supplemented: 16 },
    { version: 16, supplemented: 17 },
  ])("WIRE-16: a copy in version $version with the supplement $supplemented has what 0.6.0 reads from it", (form) => {
    const { version, supplemented } = form;
    const items = base64Of(ITEMS, version);
    const copy = {
      protocol_version: version,
      ...(supplemented && {
        supplement: { protocol_version: supplemented, items: base64Of([ITEMS[1]], supplemented) },
      }),
    };
    const slice = { ...copy, changed_at: 1, sections: [{ digest: "a", items }] };
    const read = old.fromStoredSlice(slice);
    const readItems = old.decodeItems(Uint8Array.fromBase64(read.sections[0].items), read.protocol_version);
    const expected = itemsIn(base64Of([...readItems], VERSION));
    expect(expected).toHaveLength(ITEMS.length);
    const migrated = migrateSlice(slice);
    expect(itemsIn(migrated.sections[0]?.items)).toEqual(expected);
    const snapshot = migrateSnapshot({ ...copy, whole: items });
    expect(itemsIn(snapshot.whole)).toEqual(expected);
    expect([migrated.protocol_version, snapshot.protocol_version]).toEqual([VERSION, VERSION]);
  });

  test("WIRE-16: 0.6.0 finds every field of a cluster in a copy without a supplement", () => {
    const about = { hub_id: "h", protocol_version: VERSION, version: 1, network_version: 1, changed_at: 1 };
    const mirror = new Mirror({ ...about, whole: old.encodeItems(ITEMS, VERSION), changes: new Uint8Array() });
    const stored = toStoredMirror(mirror);
    expect(stored).not.toHaveProperty("supplement");
    expect({ ...new old.Mirror(stored).cluster("a").record }).toEqual(bodyOf("cluster"));
  });

  test("WIRE-16: each build replays the decisions in the other's incident, and in one of version 9", () => {
    const services = [{ ...old.RECORDS.cluster.sample.services[0], load: 0, demand: 0 }];
    const healthy = { ...old.CLUSTER_DEFAULTS, namespace: "i", endpoints: [{ url: "http://a", weight: 1 }], services };
    const items = [ITEMS[0], { kind: "cluster", owner: "h", vouched: true, record: bodyOf("cluster", healthy) }];
    const about = { hub_id: "h", protocol_version: VERSION, version: 1, network_version: 1, changed_at: 1 };
    const answer = { ...about, whole: old.encodeItems(items, VERSION), changes: new Uint8Array() };
    const position = { ...place.coordinates, source: "query" } as const;
    const filters = { tags: [], version: null, jurisdiction: null, exclude: [], sticky: null, maxAgeMs: null };
    const asked = { decisionId: "d", service: "e", namespace: "i", limit: 3, explain: true, strategy: "best" } as const;
    const questions = [{ ...asked, ...filters, position }];
    const earlier = old.keepDecisions(new old.Mirror(answer), "h", questions, 50);
    const later = keepDecisions(new Mirror(answer), "h", questions, 50);
    const first = { ...earlier, protocol: 9, sections: [base64Of(items, 9)] };
    const chosen = { ok: true, value: { chosen: { cluster_id: "a" } } };
    expect(earlier.decisions).toMatchObject([{ chosen: "a" }]);
    expect(replayKept(earlier, earlier.decisions[0].question)).toMatchObject(chosen);
    expect(replayKept(first, JSON.stringify(questions[0]))).toMatchObject(chosen);
    expect(old.replayKept(later, later?.decisions[0]?.question)).toMatchObject(chosen);
  });
});
