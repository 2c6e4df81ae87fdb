/** A gateway of 0.1.0 kept its objects' notes in databases, where addons/tunnels/gateway/notes.ts does not look. */
import { readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";

const DONE = "expected";

/** Copies those objects' refusals, once. It also notes them as connected, so that requests wait for their agents. */
export async function expectEarlierTunnels(storage: string): Promise<void> {
  const earlier = join(storage, "tunnels");
  try {
    const files = await readdir(earlier);
    if (files.includes(DONE)) return;
    for (const id of files.flatMap((file) => /^([\da-f]{64})\.sqlite$/.exec(file)?.[1] ?? [])) {
      await writeFile(join(storage, `${id}.connected`), "1");
      const refused = refusedUpTo(join(earlier, `${id}.sqlite`));
      if (refused > 0) await writeFile(join(storage, `${id}.refused-up-to`), String(refused));
    }
    await writeFile(join(earlier, DONE), "");
  } catch {
    // A new node has no such folder, and a gateway must start on a full disk.
  }
}

function refusedUpTo(file: string): number {
  const database = new DatabaseSync(file);
  try {
    if (!database.prepare("SELECT 1 FROM sqlite_master WHERE name = '_cf_KV'").get()) return 0;
    const value = database.prepare("SELECT value FROM _cf_KV WHERE key = 'refused-up-to'").get()?.value;
    // V8 serializes a time as a header and a double. An older Node may refuse the version in that header.
    return value instanceof Uint8Array ? Buffer.from(value.subarray(-8)).readDoubleLE() : 0;
  } finally {
    database.close();
  }
}
