/** Reads the backup of one group in pages, because an edge has no room for a whole group beside its hubs. */
import { GroupSnapshot, type PagePosition } from "../../../lib/group-snapshot.ts";
import { callOk, problemIn, type Target } from "../../base/api.ts";
import { type BackupDocument, checksumOf } from "./documents.ts";

/** The hubs forget the changes since the previous page after a flood of writes, or when a node's group elects a leader. */
const TRIES = 3;
/** The last page waits for the hubs' records. */
const PAGE_WITHIN_MS = 600_000;

/** Returns null if the group's region runs a build without pages. `empty` is a backup without groups. */
export async function groupInPages(
  target: Target,
  group: string,
  empty: BackupDocument,
): Promise<BackupDocument | null> {
  for (let tries = 1; ; tries++) {
    try {
      return await readOnce(target, group, empty);
    } catch (error) {
      const { status, code } = problemIn(error);
      if (status === 404) return null;
      if ((code !== "compacted" && code !== "overloaded") || tries === TRIES) throw error;
    }
  }
}

async function readOnce(target: Target, group: string, empty: BackupDocument): Promise<BackupDocument> {
  const snapshot = new GroupSnapshot();
  for (let position: PagePosition | null = {}; ;) {
    const json = { group, ...position };
    const page = await callOk(target, ({ admin }) => admin.backup.group.$post({ json }), { timeoutMs: PAGE_WITHIN_MS });
    position = snapshot.add(page);
    if (position !== null) continue;
    const { log_ends, ...rest } = page.rest as NonNullable<typeof page.rest>;
    const groups = [snapshot.saved(group, rest)] as unknown as BackupDocument["groups"];
    return { ...empty, groups, checksum: checksumOf(groups), log_ends };
  }
}
