/** A gateway of 0.1.0 kept its objects' notes in databases, where workers/tunnel/notes.ts does not look. */
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";

const DONE = "expected";

/** Notes those objects as connected, once, so that requests wait for their agents after an update. */
export async function expectEarlierTunnels(storage: string): Promise<void> {
  const earlier = join(storage, "tunnels");
  try {
    const files = await readdir(earlier);
    if (files.includes(DONE)) return;
    for (const id of files.flatMap((file) => /^([\da-f]{64})\.sqlite$/.exec(file)?.[1] ?? []))
      await writeFile(join(storage, `${id}.connected`), "1");
    await writeFile(join(earlier, DONE), "");
  } catch {
    // A new node has no such folder, and a gateway must start on a full disk.
  }
}
