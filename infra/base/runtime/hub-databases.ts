/**
 * Checks the hubs' SQLite files before workerd starts, because it fails on a damaged file without naming it. A damaged
 * file is moved aside, and its hub starts empty.
 */
import { createHash, createHmac } from "node:crypto";
import { existsSync } from "node:fs";
import { open, readdir, rename, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { checkLog } from "../../../hub-core/protocols/consensus/recovery.ts";
import { messageOf } from "../errors.ts";
import { makeDirectory, readDisposableJson, writeJson } from "./files.ts";
import { readLogs } from "./stored-logs.ts";

export interface HubStorage {
  /** Directory of the runtime, with `storage/` in it. */
  readonly home: string;
  /** The `uniqueKey` of the Durable Object namespace in workerd's configuration. */
  readonly key: string;
  readonly hubs: readonly string[];
}

/** The database files that existed when the runtime last stopped. */
interface Inventory {
  readonly key: string;
  readonly at: number;
  readonly files: readonly string[];
  /** Databases that had data in their write-ahead log. */
  readonly logged: readonly string[];
}

/** workerd's alarm database. Losing it is harmless, because all hubs are woken at startup. */
const ALARMS = "metadata";
const WAL_HEADER_BYTES = 32;

/** Moves damaged databases to `damaged/` and logs each. Returns the hubs that have a file there. */
export async function replaceDamaged(storage: HubStorage, log: (line: string) => void): Promise<readonly string[]> {
  const directory = join(storage.home, "damaged");
  const inventory = await readInventory(storage);
  const kept = new Set((await readdir(directory).catch(() => [])).map((name) => name.split(SEPARATOR)[0]));
  for (const hub of [...storage.hubs, null]) {
    const owner = hub ?? ALARMS;
    const file = hub === null ? join(directoryOf(storage), `${ALARMS}.sqlite`) : databaseOf(storage, hub);
    const damage = await damageOf(file, kept.has(owner) ? null : inventory);
    if (damage === null) continue;
    await makeDirectory(directory);
    const now = new Date().toISOString().replaceAll(":", "-");
    await putAside(file, join(directory, `${owner}${SEPARATOR}${now}.sqlite`));
    kept.add(owner);
    log(
      hub === null
        ? `the runtime's list of alarms was damaged: ${file} ${damage}. It is kept in ${directory}, and a new one is made`
        : `the database of hub ${hub} is damaged: ${file} ${damage}. It is kept in ${directory}. ${hub} starts without data and gets it back from its groups`,
    );
  }
  return storage.hubs.filter((hub) => kept.has(hub));
}

/** Files of damaged databases under a state directory, of planets and of nodes. */
export async function keptDamaged(stateDir: string): Promise<string[]> {
  const homes = await Promise.all(
    ["regions", "node-state"].map(async (kind) => {
      const names = await readdir(join(stateDir, kind)).catch(() => []);
      return names.map((name) => join(stateDir, kind, name, "damaged"));
    }),
  );
  const found = await Promise.all(
    homes.flat().map(async (directory) => {
      const names = await readdir(directory).catch(() => []);
      return names.filter((name) => name.endsWith(".sqlite")).map((name) => join(directory, name));
    }),
  );
  return found.flat().sort();
}

/** Records the database files after the runtime has stopped, so that the next start can detect lost ones. */
export async function takeInventory(storage: HubStorage): Promise<void> {
  const directory = directoryOf(storage);
  const files = (await readdir(directory).catch(() => [])).filter((name) => name.endsWith(".sqlite"));
  const sizes = await Promise.all(files.map((name) => sizeOf(join(directory, `${name}-wal`))));
  const logged = files.filter((_, i) => (sizes[i] ?? 0) > WAL_HEADER_BYTES);
  await writeJson(inventoryFile(storage), { key: storage.key, at: Date.now(), files, logged } satisfies Inventory);
}

/** Reproduces workerd's `idFromName`: an HMAC of the name, followed by an HMAC of that result. */
export function objectIdOf(key: string, hub: string): string {
  const secret = createHash("sha256").update(key).digest();
  const half = (data: string | Buffer): Buffer => createHmac("sha256", secret).update(data).digest().subarray(0, 16);
  const first = half(hub);
  return Buffer.concat([first, half(first)]).toHex();
}

/** The runtime names a directory after the key, and file systems allow 255 bytes. Each region has its own parent directory. */
export function storageKeyOf(federation: string, region: string): string {
  return `mpreg-${federation}-${region}`.slice(0, 255);
}

export function databaseOf(storage: HubStorage, hub: string): string {
  return join(directoryOf(storage), `${objectIdOf(storage.key, hub)}.sqlite`);
}

/** Separates the parts of a damaged file's name. Hub ids cannot contain it. */
const SEPARATOR = "~";

const directoryOf = ({ home, key }: HubStorage): string => join(home, "storage", key);
const inventoryFile = ({ home }: HubStorage): string => join(home, "databases.json");

async function readInventory(storage: HubStorage): Promise<Inventory | null> {
  const found = await readDisposableJson<Inventory>(inventoryFile(storage));
  return found?.key === storage.key ? found : null;
}

/** Describes the damage, such as "is empty". Returns null if the database is intact or never existed. */
async function damageOf(file: string, inventory: Inventory | null): Promise<string | null> {
  const name = basename(file);
  const found = await stat(file).catch(() => null);
  if (!found) {
    // If all databases are missing, assume that the storage was deleted on purpose.
    const others = await readdir(dirname(file)).catch(() => []);
    return inventory?.files.includes(name) && others.some((other) => other.endsWith(".sqlite")) ? "is gone" : null;
  }
  if (found.size === 0) return "is empty";
  const hasLog = existsSync(`${file}-wal`);
  const lacksLog = inventory?.logged.includes(name) === true && found.mtimeMs <= inventory.at;
  if (!hasLog && (lacksLog || existsSync(`${file}-shm`))) return "has lost its write-ahead log (-wal)";
  return unreadable(file);
}

/** Runs SQLite's quick check and reads the Raft logs. Returns the problem, or null. */
function unreadable(file: string): string | null {
  try {
    const database = openReadOnly(file);
    try {
      const { quick_check: verdict } = database.prepare("PRAGMA quick_check(1)").get() as { quick_check: string };
      if (verdict !== "ok") return `cannot be read (${verdict.replaceAll(/\s+/g, " ")})`;
      const { tables } = database.prepare("SELECT count(*) AS tables FROM sqlite_schema").get() as { tables: number };
      if (tables === 0) return "has no tables";
      for (const [group, log] of readLogs(database).logs) checkLog(group, log);
      return null;
    } finally {
      database.close();
    }
  } catch (error) {
    return `cannot be read (${messageOf(error)})`;
  }
}

/** Opens a database without a write-ahead log as immutable, so that SQLite creates no files next to it. */
export function openReadOnly(file: string): DatabaseSync {
  const location = pathToFileURL(file);
  if (!existsSync(`${file}-wal`)) location.searchParams.set("immutable", "1");
  return new DatabaseSync(location, { readOnly: true });
}

async function putAside(file: string, kept: string): Promise<void> {
  for (const part of ["", "-wal", "-shm"]) {
    await rename(`${file}${part}`, `${kept}${part}`).catch(ignoreMissing);
  }
  // Leave an empty marker even for a missing database, to record that the hub lost its data.
  await (await open(kept, "a", 0o600)).close();
}

function ignoreMissing(error: NodeJS.ErrnoException): void {
  if (error.code !== "ENOENT") throw error;
}

async function sizeOf(file: string): Promise<number> {
  return (await stat(file).catch(() => null))?.size ?? 0;
}
