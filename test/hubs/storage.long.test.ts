/** Compares a hub's SQLite storage with the simulator's in-memory storage. */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import * as fc from "fast-check";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, test } from "vitest";
import { MAX_SPANS } from "../../durable-objects/services/traffic-archive.ts";
import { KEPT_WHEN_FULL, MAX_ARCHIVED } from "../../durable-objects/storage/audit-archive.ts";
import type { AuditFilter, AuditPage } from "../../hub-core/admin/audit/index.ts";
import type { ArchivedChange, StoredIdentity, StoredVote, StoredWrite } from "../../hub-core/base/machine/outbox.ts";
import { recordKeys } from "../../hub-core/base/wire/catalog.ts";
import type { Replica } from "../../hub-core/base/wire/log.ts";
import { readStored } from "../../hub-core/catalog/registry/index.ts";
import type { StoredState } from "../../hub-core/hub/contract.ts";
import { requestsOf, STEP_MS, type Step, sumOf } from "../../hub-core/services/traffic/figures.ts";
import { MAX_ROWS_READ, type TrafficPart, type TrafficQuery } from "../../hub-core/services/traffic/parts.ts";
import type { Span, TrafficRow } from "../../hub-core/services/traffic/rows.ts";
import { MAX_SERIES } from "../../hub-core/services/traffic/table.ts";
import { bundleWorker } from "../../infra/base/runtime/bundle.ts";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";
import { RECORDS } from "../released/wire-samples.ts";
import { Storage } from "../simulation/storage.ts";

/** The RPC interface of `storage-object.ts`. */
interface StoredHub {
  load(): Promise<StoredState>;
  write(writes: readonly StoredWrite[]): Promise<string | null>;
  loadSnapshot(): Promise<{ text: string; indexes: number[] }>;
  writeSnapshot(upTo: number, text: string, from: number, to: number): Promise<string | null>;
  billedFor(writes: readonly StoredWrite[]): Promise<number>;
  sql(statement: string): Promise<Record<string, unknown>[]>;
  audit(filter: AuditFilter): Promise<AuditPage>;
  expire(times: readonly number[], retentionMs: number): Promise<void>;
  traffic(query: TrafficQuery, hosts: readonly string[] | null, now: number): Promise<string>;
  reopen(): Promise<void>;
  migrateUpTo(last: string): Promise<string[] | string>;
}

let directory: string;
let runtime: Miniflare;
let named = 0;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-storage-"));
  const bundle = await bundleWorker(directory, join(import.meta.dirname, "storage-object.ts"));
  const platform = await loadPlatformSettings();
  const options = convertV4MiniflareOptions({
    modules: true,
    scriptPath: bundle.file,
    modulesRoot: directory,
    cf: false,
    compatibilityDate: platform.compatibilityDate,
    compatibilityFlags: [...platform.compatibilityFlags],
    durableObjects: { STORE: { className: "StorageObject", useSQLite: true } },
  });
  runtime = new Miniflare(options);
  await runtime.ready;
}, 60_000);

afterAll(async () => {
  await runtime?.dispose();
  await rm(directory, { recursive: true, force: true });
});

async function freshHub(): Promise<StoredHub> {
  const namespace = await runtime.getDurableObjectNamespace("STORE");
  named += 1;
  return namespace.get(namespace.idFromName(`hub-${named}`)) as unknown as StoredHub;
}

/** Creates the schema of an older build. */
async function migrateBy(hub: StoredHub, tags: readonly string[]): Promise<void> {
  await hub.sql("CREATE TABLE migrations (tag text PRIMARY KEY NOT NULL, applied_at integer NOT NULL)");
  for (const tag of tags) {
    const file = join(import.meta.dirname, `../../durable-objects/storage/migrations/${tag}.sql`);
    for (const statement of (await readFile(file, "utf8")).split("--> statement-breakpoint")) await hub.sql(statement);
    await hub.sql(`INSERT INTO migrations VALUES ('${tag}', 1)`);
  }
}

/** Loads the state as a restarted hub would. */
async function reloaded(hub: StoredHub): Promise<StoredState> {
  await hub.reopen();
  const state = await hub.load();
  // Decoding a large state blocks for so long that the runtime closes its idle connections. Let Miniflare notice that.
  await sleep(20);
  return state;
}

/** Returns varied bytes, so that misplaced parts are detected. */
function patterned(length: number, salt: number): Uint8Array<ArrayBuffer> {
  return Uint8Array.from({ length }, (_, i) => (i * 31 + (i >> 8) + salt) % 251);
}

const vote = (term: number): StoredWrite => ({
  table: "raft-vote",
  group: "global",
  value: { lineage: 2 ** 47 + 1, term, votedFor: term % 2 === 0 ? null : { hubId: "b", replica: 2 ** 48 - term } },
});
const entry = (index: number, length = 8): StoredWrite => ({
  table: "raft-entry",
  group: "global",
  index,
  bytes: patterned(length, index),
  commit: index - 1,
});
const indices = ({ logs }: StoredState): number[] => logs.get("global")?.entries.map(({ index }) => index) ?? [];

test("a stored log returns its vote and its entries in order, including overwritten ones", async () => {
  const hub = await freshHub();
  // These indexes sort differently as text and as numbers.
  expect(await hub.write([vote(3), ...[10, 8, 9, 11].map((index) => entry(index))])).toBeNull();
  expect(
    await hub.write([{ table: "raft-truncate", group: "global", from: 10 }, entry(10, 70_000), vote(4)]),
  ).toBeNull();
  const { logs } = await reloaded(hub);
  expect(logs.get("global")).toEqual({
    vote: { lineage: 2 ** 47 + 1, term: 4, votedFor: null },
    snapshot: null,
    entries: [8, 9]
      .map((index) => ({ index, bytes: patterned(8, index) }))
      .concat({ index: 10, bytes: patterned(70_000, 10) }),
    commit: 9,
  });
});

test("a log entry is billed as one row", async () => {
  expect(await (await freshHub()).billedFor([entry(1)])).toBe(1);
});

test("a snapshot of 5 MiB takes the place of the one before and of the entries that it covers", async () => {
  const hub = await freshHub();
  const large = new TextDecoder().decode(patterned(5 * 1_048_576, 1).map((byte) => byte % 128));
  const replace = async (upTo: number, from: number, to: number) => {
    expect(await hub.writeSnapshot(upTo, large, from, to)).toBeNull();
    await hub.reopen();
    const { text, indexes } = await hub.loadSnapshot();
    return { isEqual: text === large.slice(from, to), indexes };
  };
  await hub.write([vote(1), ...[1, 2, 3, 4].map((index) => entry(index))]);
  expect(await replace(3, 0, large.length)).toEqual({ isEqual: true, indexes: [4] });
  const [most] = await hub.sql("SELECT max(length(bytes)) AS most, count(*) AS parts FROM raft_snapshots");
  expect(most).toEqual({ most: 1_048_576, parts: 5 });
  // This snapshot ends in the middle of a part and is a view into a larger buffer.
  expect(await replace(4, 7, 7 + 1_500_000)).toEqual({ isEqual: true, indexes: [] });
});

test("deleting one group's replica removes all its rows and keeps the other group", async () => {
  const hub = await freshHub();
  const other: StoredWrite[] = [
    { table: "raft-vote", group: "eu", value: { lineage: 1, term: 1, votedFor: null } },
    { table: "raft-entry", group: "eu", index: 1, bytes: patterned(3, 1), commit: 0 },
  ];
  await hub.write([
    vote(1),
    entry(2),
    { table: "raft-snapshot", group: "global", upTo: 1, bytes: patterned(9, 9) },
    ...other,
  ]);
  expect(await hub.write([{ table: "raft-vote", group: "global", value: null }])).toBeNull();
  expect([...(await reloaded(hub)).logs.keys()]).toEqual(["eu"]);
  for (const table of ["raft_votes", "raft_entries", "raft_snapshots"]) {
    expect(await hub.sql(`SELECT count(*) AS n FROM ${table} WHERE group_id = 'global'`)).toEqual([{ n: 0 }]);
  }
});

test("a step that cannot be written whole is not written at all", async () => {
  const hub = await freshHub();
  await hub.write([vote(1), entry(1), entry(2)]);
  const before = await reloaded(hub);
  await hub.sql(
    "CREATE TRIGGER full BEFORE INSERT ON raft_snapshots WHEN NEW.part = 1 BEGIN SELECT RAISE(ABORT, 'full'); END",
  );
  const step: StoredWrite[] = [
    vote(2),
    { table: "raft-truncate", group: "global", from: 2 },
    { table: "raft-snapshot", group: "global", upTo: 1, bytes: patterned(2_000_000, 0) },
  ];
  expect(await hub.write(step)).toContain("full");
  expect(await reloaded(hub)).toEqual(before);
  await hub.sql("DROP TRIGGER full");
  expect(await hub.write(step)).toBeNull();
  expect((await reloaded(hub)).logs.get("global")?.vote.term).toBe(2);
});

test.each([
  ["records", { records: 0, entries: [1] }],
  ["raft_entries", { records: 1, entries: [1] }],
])("AUDIT-2: a failure in %s leaves no log entry without its audit record", async (table, expected) => {
  const hub = await freshHub();
  await hub.write([vote(1), entry(1)]);
  await hub.sql(`CREATE TRIGGER full BEFORE INSERT ON ${table} BEGIN SELECT RAISE(ABORT, 'full'); END`);
  const audit: StoredWrite = { table: "record", key: recordKeys.audit(1), bytes: patterned(9, 1) };
  expect(await hub.write([entry(2), audit])).toContain("full");
  const state = await reloaded(hub);
  expect({ records: state.records.size, entries: indices(state) }).toEqual(expected);
});

/** RPC can serialize only objects that have a prototype. */
const record = <T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }) => fc.record<T>(model, { noNullPrototype: true });
const group = fc.constantFrom("global", "eu");
const index = fc.integer({ min: 1, max: 6 });
const bytes = fc.uint8Array({ minLength: 1, maxLength: 6 }).map((array) => Uint8Array.from(array));
const identity = record<StoredIdentity>({
  incarnation: fc.nat(9),
  seqCeiling: fc.nat(9),
  firstStartedAt: fc.nat(9),
  replica: fc.nat(2 ** 30).map((n) => n * 2 ** 18 + 1),
});
const ballot = record<StoredVote>({
  lineage: fc.nat(9),
  term: fc.nat(9),
  votedFor: fc.option(record<Replica>({ hubId: fc.constantFrom("a", "b"), replica: fc.nat(9) })),
});
const anyWrite: fc.Arbitrary<StoredWrite> = fc.oneof(
  record({ table: fc.constant("identity" as const), value: identity }),
  record({ table: fc.constant("record" as const), key: fc.constantFrom("a", "b"), bytes: fc.option(bytes) }),
  record({
    table: fc.constant("record" as const),
    key: fc.constantFrom("spare/1", "absent/a"),
    bytes: fc.option(bytes),
  }),
  record({ table: fc.constant("raft-vote" as const), group, value: fc.option(ballot) }),
  record({ table: fc.constant("raft-commit" as const), group, index }),
  record({ table: fc.constant("raft-entry" as const), group, index, bytes, commit: fc.nat(6) }),
  record({ table: fc.constant("raft-truncate" as const), group, from: index }),
  record({ table: fc.constant("raft-snapshot" as const), group, upTo: index, bytes }),
);

test("SQLite and the simulator's storage return the same state for any writes", async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(anyWrite, { maxLength: 6 }), { maxLength: 6 }), async (steps) => {
      const hub = await freshHub();
      const simulated = new Storage();
      for (const step of steps) {
        expect(await hub.write(step)).toBeNull();
        simulated.commit(step);
        expect(await reloaded(hub)).toEqual({ ...simulated.load(), archivedUpTo: 0 });
      }
    }),
    { numRuns: 30 },
  );
});

test("a vote that predates replica ids is loaded with an unknown replica", async () => {
  const hub = await freshHub();
  await migrateBy(hub, ["0000_initial", "0001_outcomes", "0002_consensus"]);
  await hub.sql("INSERT INTO raft_votes VALUES ('global', 9, 4, 'b'), ('eu', 8, 3, NULL)");
  const { logs } = await hub.load();
  expect([...logs].map(([group, { vote }]) => [group, vote]).sort()).toEqual([
    ["eu", { lineage: 8, term: 3, votedFor: null }],
    ["global", { lineage: 9, term: 4, votedFor: { hubId: "b", replica: 0 } }],
  ]);
});

test("a database that predates consensus is migrated, keeps its data and has no replica id yet", async () => {
  const hub = await freshHub();
  await migrateBy(hub, ["0000_initial", "0001_outcomes"]);
  await hub.sql("INSERT INTO identity (id, incarnation, seq_ceiling, first_started_at) VALUES (1, 5, 64, 1000)");
  await hub.sql("INSERT INTO records VALUES ('k', x'0102')");
  const state = await hub.load();
  const identity: StoredIdentity = { incarnation: 5, seqCeiling: 64, firstStartedAt: 1_000, replica: 0 };
  expect(state).toMatchObject({ identity, records: new Map([["k", Uint8Array.of(1, 2)]]), logs: new Map() });
  await hub.write([{ table: "identity", value: { ...identity, replica: 2 ** 48 - 1 } }]);
  expect((await reloaded(hub)).identity?.replica).toBe(2 ** 48 - 1);
});

test("WIRE-15: a migration of the records that fails at any write loses nothing, and the next start completes it", async () => {
  const hub = await freshHub();
  await hub.load();
  const { bytes } = RECORDS.cluster;
  const [basic, whole, today] = [7, 15, 17].map((version) => {
    const body = Object.entries(bytes).findLast(([since]) => Number(since) <= version)?.[1];
    // The origin h, the sequence number 1, the key k, a normal priority and no expiry.
    return `${Uint8Array.of(version).toHex()}016801016b0100${body}`;
  });
  const keys = ["cluster/a", "cluster/b", "spare/1"];
  const readRows = () => hub.sql("SELECT key, hex(bytes) AS bytes, hex(newest) AS newest FROM records ORDER BY key");
  await hub.sql(`INSERT INTO records VALUES ('cluster/a', x'${basic}', x'${whole}'), ('cluster/b', x'${basic}', x'${whole}'),
    ('spare/1', x'03', x'${whole}'), ('cluster/c', x'${today}', NULL)`);
  const before = await readRows();
  for (const key of keys) {
    await hub.sql(`CREATE TRIGGER full BEFORE UPDATE ON records WHEN NEW.key = '${key}'
      BEGIN SELECT RAISE(FAIL, 'the disk is full'); END`);
    await expect(reloaded(hub)).rejects.toThrow("the disk is full");
    expect(await readRows()).toEqual(before);
    await hub.sql("DROP TRIGGER full");
  }
  const { records } = await reloaded(hub);
  for (const key of keys)
    expect(readStored(records.get(key) as Uint8Array, [])).toMatchObject({ body: { clusterId: "a", usedSince: 30 } });
  const versions = (await readRows()).map((row) =>
    [row.bytes, row.newest].map((form) => String(form).slice(0, 2)).join(),
  );
  expect(versions).toEqual(["11,", "11,", "11,", "00,11"]);
  expect((await reloaded(hub)).records).toEqual(records);
});

test("the counts that 0.6.0 has stored outside the migrations are kept", async () => {
  const hub = await freshHub();
  await hub.migrateUpTo("0009_recent_requests");
  await hub.sql("CREATE TABLE counts (id integer PRIMARY KEY NOT NULL, at integer NOT NULL, counts text NOT NULL)");
  await hub.sql("INSERT INTO counts VALUES (1, 5, '{}')");
  expect((await hub.load()).counts).toEqual({ at: 5, counts: {} });
});

test("a log that predates stored commit indexes keeps its entries as uncommitted", async () => {
  const hub = await freshHub();
  await hub.sql("CREATE TABLE migrations (tag text PRIMARY KEY NOT NULL, applied_at integer NOT NULL)");
  for (const tag of ["0000_initial", "0001_outcomes", "0002_consensus"]) {
    const file = join(import.meta.dirname, `../../durable-objects/storage/migrations/${tag}.sql`);
    for (const statement of (await readFile(file, "utf8")).split("--> statement-breakpoint")) await hub.sql(statement);
    await hub.sql(`INSERT INTO migrations VALUES ('${tag}', 1)`);
  }
  await hub.sql("INSERT INTO raft_votes VALUES ('global', 7, 1, NULL)");
  await hub.sql("INSERT INTO raft_entries VALUES ('global', 1, x'0102')");
  const bytes = Uint8Array.of(1, 2);
  expect((await hub.load()).logs.get("global")).toMatchObject({ entries: [{ index: 1, bytes }], commit: 0 });
  await hub.write([entry(2)]);
  expect((await reloaded(hub)).logs.get("global")?.commit).toBe(1);
});

test("after a rollback, 0.6.0 opens the current build's database, and 0.1.0 refuses it", async () => {
  const hub = await freshHub();
  const value = { at: 5, counts: {} } as never;
  expect(await hub.write([{ table: "counts", value }])).toBeNull();
  expect(await hub.migrateUpTo("0009_recent_requests")).toEqual([]);
  expect(await hub.migrateUpTo("0008_traffic")).toContain("deploy a build that includes this migration");
  expect((await reloaded(hub)).counts).toEqual(value);
});

const DAY_MS = 86_400_000;

function change(number: number, more: Partial<ArchivedChange> = {}): StoredWrite {
  const { action = "cluster.remove", at = number } = more;
  const caller = { subject: "ada", role: "admin", tokenId: null, requestId: "" } as const;
  const value = {
    number,
    part: 0,
    action,
    category: action,
    target: `${number}`,
    at,
    until: at,
    count: 1,
    unsettled: 0,
  };
  return { table: "audit-change", value: { ...value, ...caller, ...more } };
}

const targetsOf = ({ entries }: AuditPage): string[] => entries.map(({ target }) => target);

test("AUDIT-5: the archive can be filtered and paged after a restart, and omits rejected changes", async () => {
  const hub = await freshHub();
  const parts = [1, 2].map((part) => change(2, { part, target: `2.${part}` }));
  await hub.write([change(1, { action: "hub.drain", subject: "bob" }), change(2), ...parts, change(3), change(4)]);
  await hub.write([{ table: "audit-rejected", number: 4, part: 0 }]);
  expect((await reloaded(hub)).archivedUpTo).toBe(3);
  const first = await hub.audit({ limit: 2 });
  expect(targetsOf(first)).toEqual(["3", "2.2"]);
  expect(targetsOf(await hub.audit({ cursor: first.next_cursor as string }))).toEqual(["2.1", "2", "1"]);
  const filters = [
    { action: "hub" },
    { subject: "bob" },
    { target: "2" },
    { since: 3 },
    { action: "hu" },
    { hub: "other" },
  ];
  const found = await Promise.all(filters.map(async (filter) => targetsOf(await hub.audit(filter))));
  expect(found).toEqual([["1"], ["1"], ["2"], ["3"], [], []]);
});

test("AUDIT-10: a flood evicts only its own oldest changes, and the answer says so", async () => {
  const hub = await freshHub();
  const deletion = { action: "state.delete" };
  await hub.write([change(1, { subject: "bot" }), change(2, deletion)]);
  await hub.sql(`
    WITH RECURSIVE n(i) AS (SELECT 3 UNION ALL SELECT i + 1 FROM n WHERE i < ${MAX_ARCHIVED})
    INSERT INTO audit_changes SELECT i, 0, category, day, action, i, 'bot', role, token_id, request_id, i, i, 1, 0
    FROM n, audit_changes WHERE number = 2`);
  await hub.reopen();
  expect(await hub.write([change(MAX_ARCHIVED + 1, { ...deletion, subject: "bot" })])).toBeNull();
  const oldest = MAX_ARCHIVED - KEPT_WHEN_FULL + 4;
  expect(await hub.sql("SELECT count(*) AS n FROM audit_changes")).toEqual([{ n: KEPT_WHEN_FULL }]);
  const page = await hub.audit({ cursor: `${oldest + 1}/0/hub` });
  expect(targetsOf(page)).toEqual([`${oldest}`, "2", "1"]);
  expect(page.gaps).toEqual([{ hub_id: "hub", reason: "full", ...deletion, before: new Date(oldest).toISOString() }]);
  expect((await hub.audit({ action: "cluster" })).gaps).toEqual([]);
});

test("AUDIT-11: a change expires after the retention, but not because the clock jumps", async () => {
  const hub = await freshHub();
  const start = Date.now() + 60_000;
  await hub.write([change(1, { at: start }), change(500, { at: start })]);
  const passDays = async (...days: number[]): Promise<string[]> => {
    await hub.expire(
      days.map((day) => start + day * DAY_MS),
      90 * DAY_MS,
    );
    return targetsOf(await hub.audit({}));
  };
  expect(await passDays(3_650, 3_651, 3_652, 3)).toEqual(["500", "1"]);
  expect(await passDays(...Array.from({ length: 87 }, (_, day) => day + 4))).toEqual(["500", "1"]);
  // The latest change may still be in the ring.
  expect(await passDays(91)).toEqual(["500"]);
  expect((await hub.audit({})).gaps).toMatchObject([{ reason: "expired", before: new Date(start + 1).toISOString() }]);
});

const { minute: MINUTE, day: A_DAY } = STEP_MS;
const ALWAYS = { since: 0, until: 1_000 * A_DAY };
const OFFER = { namespace: "default", service: "web", cluster: "a" };

/** One request for each of `series`, in the minute `at`. */
function served(at: number, ...series: Partial<TrafficRow>[]): StoredWrite {
  const figures = { statuses: [0, 1, 0, 0, 0], failovers: 0, latency: { 7: 1 }, origins: { DE: 1 } };
  const rows = (series.length > 0 ? series : [{}]).map((one) => ({ at, ...OFFER, site: "", ...figures, ...one }));
  return { table: "traffic", rows, now: at };
}

function span(state: Span["state"], since: number, until: number | null = null): StoredWrite {
  return { table: "uptime", span: { ...OFFER, state, reason: "", since, until } };
}

async function trafficOf(
  hub: StoredHub,
  query: Partial<TrafficQuery>,
  hosts: string[] | null = null,
): Promise<TrafficPart> {
  return JSON.parse(await hub.traffic({ ...ALWAYS, step: "minute", ...query }, hosts, 500 * A_DAY)).value;
}

const daysOf = async (hub: StoredHub, step: Step): Promise<number[]> =>
  (await trafficOf(hub, { step })).points.map(({ at }) => at / A_DAY);

test("TRAFFIC-8: minutes add up to hours and days, and a query selects by namespace, service, site and cluster", async () => {
  const hub = await freshHub();
  const others = [{ namespace: "team-a" }, { service: "api" }, { site: "shop.example" }, { cluster: "b" }];
  expect(await hub.write([served(0), served(0, {}, ...others), served(MINUTE), served(61 * MINUTE)])).toBeNull();
  const perStep = async (step: Step) => (await trafficOf(hub, { step })).points.map(requestsOf);
  expect([await perStep("minute"), await perStep("hour"), await perStep("day")]).toEqual([[6, 1, 1], [7, 1], [8]]);
  const selected = async (query: Partial<TrafficQuery>, hosts?: string[]) =>
    requestsOf(sumOf((await trafficOf(hub, query, hosts)).series));
  for (const query of [
    { namespace: "team-a" },
    { service: "api" },
    { cluster: "b" },
    { since: MINUTE, until: 61 * MINUTE },
  ])
    expect(await selected(query)).toBe(1);
  expect(await selected({}, ["other.example", "shop.example"])).toBe(1);
  const within = [[], ["team"], ["team-a"], ["team*"], ["eam*"], ["*"]];
  expect(await Promise.all(within.map((one) => selected({ within: one })))).toEqual([0, 0, 1, 1, 0, 8]);
  expect(await hub.billedFor([served(62 * MINUTE)])).toBe(3);
});

test("TRAFFIC-6: minutes last two days and hours 90, and a clock that jumps a year ahead deletes two periods", async () => {
  const hub = await freshHub();
  expect(await hub.write(Array.from({ length: 101 }, (_, day) => served(day * A_DAY)))).toBeNull();
  expect(await daysOf(hub, "minute")).toEqual([98, 99, 100]);
  expect(await daysOf(hub, "hour")).toEqual(Array.from({ length: 91 }, (_, i) => 10 + i));
  await hub.write([served(465 * A_DAY)]);
  expect((await daysOf(hub, "day")).slice(0, 2)).toEqual([12, 13]);
});

test("TRAFFIC-4: a stored period is bounded, and a query for too many rows is refused", async () => {
  const hub = await freshHub();
  await hub.load();
  const fill = (minutes: number, each: number) =>
    hub.sql(`WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < ${minutes * each})
      INSERT OR IGNORE INTO traffic SELECT 'minute', i / ${each} * ${MINUTE}, 'default', 'old', '', i % ${each}, '{}' FROM n`);
  await fill(1, MAX_SERIES - 1);
  await hub.write([served(0, { cluster: "a" }, { cluster: "b" }, { cluster: "c" })]);
  expect((await trafficOf(hub, { service: "web" })).series).toMatchObject([
    { cluster: "", statuses: [0, 2, 0, 0, 0] },
    { cluster: "a", statuses: [0, 1, 0, 0, 0] },
  ]);
  await fill(MAX_ROWS_READ / 1_000, 1_000);
  expect(await hub.traffic({ ...ALWAYS, step: "minute" }, null, 0)).toContain("too_many_rows");
});

test("TRAFFIC-7: a restart ends spans at the last sign of life, and old or surplus spans are deleted", async () => {
  const hub = await freshHub();
  await hub.write([span("down", 0), span("down", 0, 100), span("up", 100)]);
  await hub.write([{ table: "traffic-journal", value: { at: 400, rows: [] } }]);
  expect((await reloaded(hub)).trafficJournal).toEqual({ at: 400, rows: [], requests: null });
  expect((await trafficOf(hub, {})).uptimes).toMatchObject([{ uptime: { ratio: 0.75, up_ms: 300 } }]);
  const starts = async () => (await hub.sql("SELECT since FROM uptime ORDER BY id")).map(({ since }) => since);
  await hub.write([span("up", 90 * A_DAY + 200)]);
  expect(await starts()).toEqual([100, 90 * A_DAY + 200]);
  await hub.sql(`UPDATE uptime SET id = ${MAX_SPANS + 9} WHERE until IS NULL`);
  await hub.write([span("down", 90 * A_DAY + 300)]);
  expect(await starts()).toEqual([90 * A_DAY + 200, 90 * A_DAY + 300]);
});
