import { execFileSync } from "node:child_process";
import { mkdtempSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const ROOT = join(import.meta.dirname, "../..");

/**
 * Returns a new folder with the sources of a released version. They use this checkout's packages.
 */
export function checkOut(commit: string): string {
  const directory = mkdtempSync(join(tmpdir(), "mpreg-released-"));
  const archive = join(directory, "sources.tar");
  execFileSync("git", ["archive", "--output", archive, commit], { cwd: ROOT });
  execFileSync("tar", ["-xf", archive], { cwd: directory });
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  return directory;
}
