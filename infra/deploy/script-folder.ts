/**
 * Keeps `wrangler dev --env REGION` and an upload of that region apart. Both read the folder that `main` names, after the
 * build command has ended. An upload of the local script would call nothing but loopback, and a local run of the
 * uploaded one would call production's webhooks. The folder therefore serves one use while its wrangler runs.
 */
import { mkdir, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isStillThere } from "../base/runtime/processes.ts";

export type ScriptUse = "local" | "upload";

/** Returns false if a running wrangler has reserved the folder for the other use. `pid` is that of the caller's wrangler. */
export async function reserveScriptFolder(directory: string, use: ScriptUse, pid: number): Promise<boolean> {
  const reservations = join(directory, "reserved");
  const own = join(reservations, `${use}-${pid}`);
  await mkdir(reservations, { recursive: true });
  // Each call writes before it reads, so at least one of two concurrent calls sees the other.
  await writeFile(own, "");
  for (const name of await readdir(reservations)) {
    const [otherUse, otherPid] = name.split("-");
    if (!(await isStillThere(Number(otherPid), /wrangler/))) await rm(join(reservations, name), { force: true });
    else if (otherUse !== use) {
      await rm(own, { force: true });
      return false;
    }
  }
  return true;
}
