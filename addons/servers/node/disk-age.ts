/**
 * Finds the last moment at which a node's disk can have been exchanged for an earlier copy (FENCE-7). A provider's
 * snapshot needs a boot, and no program that copies files can keep their time of change.
 */
import { existsSync } from "node:fs";
import { mkdir, readFile, stat } from "node:fs/promises";
import { uptime } from "node:os";
import { join } from "node:path";
import type { GroupId, HubId, Millis } from "../../../hub-core/base/types.ts";
import { isUnusedSoleLog, newestLog } from "../../../hub-core/protocols/consensus/recovery.ts";
import { messageOf } from "../../../infra/base/errors.ts";
import { readDisposableJson, writeJson } from "../../../infra/base/runtime/files.ts";
import { databaseOf, type HubStorage, openReadOnly } from "../../../infra/base/runtime/hub-databases.ts";
import { readLogs } from "../../../infra/base/runtime/stored-logs.ts";

interface Boot {
  /** Empty if the system has none. */
  readonly id: string;
  readonly at: Millis;
}

/** For each log that a sole voter has yet to trust, the first timestamp that the possible copy lacks. */
type Doubts = Readonly<Record<GroupId, Millis>>;

interface LastStart {
  /** Changes with each boot and each copy, whatever the clock shows. */
  readonly disk: string;
  readonly doubts: Doubts;
}

export async function presentBoot(): Promise<Boot> {
  const id = await readFile("/proc/sys/kernel/random/boot_id", "utf8").catch(() => "");
  return { id: id.trim(), at: Date.now() - uptime() * 1_000 };
}

/** Call while the runtime is stopped. If the disk may be a copy, the result is later than its last write. */
export async function diskSince(
  storage: HubStorage,
  hub: HubId,
  boot: Boot,
  warn: (line: string) => void,
): Promise<Millis> {
  const folder = join(storage.home, "storage");
  const file = join(storage.home, "last-start.json");
  // Otherwise the runtime would make this directory, which would look like a copy at the next start.
  await mkdir(join(folder, storage.key)).catch(() => undefined);
  const { ctimeMs } = await stat(folder);
  const disk = `${boot.id} ${ctimeMs}`;
  const last = await readDisposableJson<Partial<LastStart>>(file);
  // A new disk has no such file. Neither has the data of 0.2.0, and an update is no reason to wait.
  const mayBeCopy = last !== null && last.disk !== disk;
  const database = databaseOf(storage, hub);
  const writtenAt = mayBeCopy ? await lastWrite(database) : 0;
  const doubts = doubtsIn(database, hub, mayBeCopy ? null : (last?.doubts ?? {}));
  // A node must start on a full disk too. Its next start then doubts the logs again.
  await writeJson(file, { disk, doubts } satisfies LastStart).catch((error: unknown) => warn(messageOf(error)));
  // A change in the future was made before the clock was set back.
  const copiedAt = ctimeMs < Date.now() + 1 ? ctimeMs : 0;
  return Math.floor(Math.max(boot.at, copiedAt, writtenAt + 1, ...Object.values(doubts)));
}

async function lastWrite(database: string): Promise<Millis> {
  const files = await Promise.all([database, `${database}-wal`].map((file) => stat(file).catch(() => null)));
  return Math.max(...files.map((file) => file?.mtimeMs ?? 0));
}

/** Keeps the earlier doubts that still hold. With null, it doubts each log. */
function doubtsIn(file: string, hub: HubId, earlier: Doubts | null): Doubts {
  if (!existsSync(file) || (earlier && Object.keys(earlier).length === 0)) return {};
  const database = openReadOnly(file);
  try {
    const doubts = [...readLogs(database).logs].flatMap(([group, stored]): [GroupId, Millis][] => {
      const log = newestLog(group, [stored])?.log;
      // A log's timestamps never decrease, so they can be far ahead of the clock.
      const since = earlier ? earlier[group] : (log?.lastAt ?? 0) + 1;
      return log && since !== undefined && isUnusedSoleLog(log, hub, since) ? [[group, since]] : [];
    });
    return Object.fromEntries(doubts);
  } finally {
    database.close();
  }
}
