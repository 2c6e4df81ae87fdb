/** Finds the hubs that have a database in a state directory, whatever the configuration calls them today. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { DatabaseSync } from "node:sqlite";
import {
  type Loss,
  type Place,
  type StoredHub,
  type StoredSelf,
  storedSelf,
} from "../../../hub-core/hub/left-behind.ts";
import { migrateRecords, type RecordRow } from "../../../hub-core/migrations/record-rows.ts";
import { counted } from "../plural.ts";
import { openReadOnly } from "./hub-databases.ts";
import { readLogs } from "./stored-logs.ts";

export interface FoundHub {
  readonly file: string;
  /** The `key` of its `HubStorage`. */
  readonly key: string;
  readonly self: StoredSelf;
}

/** `homes` has one runtime's directory per entry. Damaged databases are skipped, because the start reports them. */
export function hubsStoredIn(homes: string): FoundHub[] {
  return namesIn(homes).flatMap((home) => hubsStoredAt(join(homes, home)));
}

export function hubsStoredAt(home: string): FoundHub[] {
  return namesIn(join(home, "storage")).flatMap((key) => {
    const directory = join(home, "storage", key);
    return namesIn(directory)
      .filter((name) => name.endsWith(".sqlite"))
      .flatMap((name) => {
        const file = join(directory, name);
        const record = read(file, (database) => recordsOf(database, "WHERE key = 'hub'"))?.get("hub");
        const self = record && storedSelf(record);
        return self ? [{ file, key, self }] : [];
      });
  });
}

export function withContents(hub: FoundHub, next: Place | null): FoundHub & StoredHub {
  const contents = read(hub.file, (database) => ({ ...readLogs(database), records: recordsOf(database) }));
  return { ...hub, next, ...(contents ?? { replica: 0, logs: new Map(), records: new Map() }) };
}

export function placeText({ tier, region }: Place): string {
  return `${tier} hub in ${region}`;
}

export function lossText({ clusters, eventualKeys, votes }: Loss): string {
  return [
    ...(clusters > 0 ? [counted(clusters, "cluster")] : []),
    ...(eventualKeys > 0 ? [counted(eventualKeys, "eventual key")] : []),
    ...votes.map(({ group, keys }) => `a vote in group ${group} (${counted(keys, "strong key")})`),
  ].join(", ");
}

/** The hub may never have started with this build. The first two formats lack the column `newest`. */
function recordsOf(database: DatabaseSync, condition = ""): StoredHub["records"] {
  const rows = database.prepare(`SELECT * FROM records ${condition}`).all();
  return migrateRecords(
    rows.map((row) => ({ newest: null, ...row }) as RecordRow),
    [],
  ).records;
}

function read<T>(file: string, query: (database: DatabaseSync) => T): T | null {
  try {
    const database = openReadOnly(file);
    try {
      return query(database);
    } finally {
      database.close();
    }
  } catch {
    return null;
  }
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory).sort();
  } catch {
    return [];
  }
}
