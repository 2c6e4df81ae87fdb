import { cp, mkdir, mkdtemp, readdir, readFile, rename, rm, stat, utimes } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Entry, encodeEntry } from "../../../hub-core/base/wire/log.ts";
import { isUnusedSoleLog, newestLog } from "../../../hub-core/protocols/consensus/recovery.ts";
import { databaseOf, type HubStorage } from "../../../infra/base/runtime/hub-databases.ts";
import { readLogs } from "../../../infra/base/runtime/stored-logs.ts";
import { diskSince } from "./disk-age.ts";

const MIGRATIONS = join(import.meta.dirname, "../../../durable-objects/storage/migrations");
/** The clock of the machine is far behind these times. */
const WRITTEN = Date.UTC(2100);
const MUCH_LATER = Date.UTC(2200);
const WRITE = { kind: "commands", commands: [] } as const;

let storage: HubStorage;
let warnings: string[];

const since = (boot: string): Promise<number> =>
  diskSince(storage, "a", { id: boot, at: 0 }, (line) => warnings.push(line));

function withDatabase<T>(use: (database: DatabaseSync) => T): T {
  const database = new DatabaseSync(databaseOf(storage, "a"));
  try {
    database.exec("PRAGMA synchronous = OFF");
    return use(database);
  } finally {
    database.close();
  }
}

function append(group: string, at: number, body: Entry["body"]): void {
  withDatabase((database) => {
    const index = (readLogs(database).logs.get(group)?.entries.length ?? 0) + 1;
    database.prepare("INSERT OR IGNORE INTO raft_votes (group_id, lineage, term) VALUES (?, 7, 1)").run(group);
    database
      .prepare("INSERT INTO raft_entries (group_id, entry_index, bytes) VALUES (?, ?, ?)")
      .run(group, index, encodeEntry({ term: 1, at, body }));
  });
}

function found(group: string, at: number, hubs: readonly string[]): void {
  const voters = hubs.map((hubId) => ({ hubId, replica: 1 }));
  const configuration = { voters, outgoing: null, learners: [], threshold: 500_000 };
  append(group, at, { kind: "configuration", configuration });
  append(group, at, WRITE);
}

/** Starts the node, and returns whether its hub would hold the global log. */
async function waitsIn(boot: string): Promise<boolean> {
  const from = await since(boot);
  const stored = withDatabase((database) => readLogs(database).logs.get("global"));
  const log = stored && newestLog("global", [stored])?.log;
  return log ? isUnusedSoleLog(log, "a", from) : expect.unreachable();
}

beforeEach(async () => {
  storage = { home: await mkdtemp(join(tmpdir(), "mpreg-disk-")), key: "k", hubs: ["a"] };
  warnings = [];
  await mkdir(join(storage.home, "storage"));
  await since("first");
  await mkdir(join(storage.home, "storage", "k"), { recursive: true });
  const files = (await readdir(MIGRATIONS)).filter((name) => name.endsWith(".sql")).sort();
  const statements = await Promise.all(files.map((name) => readFile(join(MIGRATIONS, name), "utf8")));
  withDatabase((database) => database.exec(statements.join("\n").replaceAll("--> statement-breakpoint", "")));
  found("global", WRITTEN, ["a"]);
});
afterEach(() => rm(storage.home, { recursive: true }));

test("FENCE-7: a boot with a clock behind the log holds it across restarts, until the hub has served from it", async () => {
  expect([await waitsIn("first"), await waitsIn("second")]).toEqual([false, true]);
  append("global", WRITTEN + 1_000, { kind: "noop" });
  expect(await waitsIn("second")).toBe(true);
  append("global", WRITTEN + 2_000, WRITE);
  expect([await waitsIn("second"), await waitsIn("second"), await waitsIn("third")]).toEqual([false, false, true]);
  expect(warnings).toEqual([]);
});

test("FENCE-7: files that are copied back without a boot hold the log too", async () => {
  const folder = join(storage.home, "storage");
  const copy = join(storage.home, "copy");
  const { ctimeMs } = await stat(folder);
  await cp(folder, copy, { recursive: true, preserveTimestamps: true });
  await rm(folder, { recursive: true });
  await rename(copy, folder);
  // A file system's clock advances in ticks.
  while ((await stat(folder)).ctimeMs === ctimeMs) await utimes(folder, 0, 0);
  expect(await waitsIn("first")).toBe(true);
});

test("FENCE-7: a log that has other voters holds no other log, however far ahead it is", async () => {
  found("east", MUCH_LATER, ["a", "b", "c"]);
  expect(await waitsIn("second")).toBe(true);
  append("global", WRITTEN + 1_000, WRITE);
  expect(await waitsIn("second")).toBe(false);
});

test("FENCE-6, FENCE-7: a boot counts as later than the last write of any hub", async () => {
  await utimes(databaseOf(storage, "a"), new Date(MUCH_LATER), new Date(MUCH_LATER));
  expect(await since("second")).toBeGreaterThan(MUCH_LATER);
});

test("FENCE-7: after an update from 0.2.0, only the time of the boot counts", async () => {
  await rm(join(storage.home, "last-start.json"));
  expect(await waitsIn("first")).toBe(false);
  expect(await diskSince(storage, "a", { id: "first", at: MUCH_LATER }, () => undefined)).toBe(MUCH_LATER);
});

test("a node that cannot note its start warns, and starts", async () => {
  const file = join(storage.home, "last-start.json");
  await rm(file);
  await mkdir(file);
  expect(await waitsIn("first")).toBe(false);
  expect(warnings).toEqual([expect.stringContaining("last-start.json cannot be written")]);
});
