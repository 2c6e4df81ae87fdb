/**
 * The folder of the user's project. A command stays in its working directory, so that the paths that the user types keep
 * their meaning. It reaches the project's own files through `inProject`.
 */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { ancestorsOf, homeFolder, realPath, statOf } from "./wrangler/folders.ts";

let folder = ".";

/** Returns the path of a project's file, as seen from the working directory. */
export function inProject(name = "."): string {
  return join(folder, name);
}

export function setProjectFolder(path: string): void {
  folder = path;
}

/**
 * Returns the nearest folder that has one of these files, beginning with the working directory. The search ends at the
 * root of a git repository. It does not enter the home folder, or a folder in which another user can place files,
 * because a project's files choose where tokens go.
 */
export function nearestFolderWith(names: readonly string[]): string | undefined {
  const home = homeFolder();
  let path = ".";
  for (const each of ancestorsOf(realPath("."))) {
    if (names.some((name) => existsSync(join(each, name)))) return path;
    const parent = dirname(each);
    if (existsSync(join(each, ".git")) || home === each || home === parent || !isOwnFolder(parent)) break;
    path = join(path, "..");
  }
  return undefined;
}

const WRITABLE_BY_ALL = 0o002;

function isOwnFolder(path: string): boolean {
  const stats = statOf(path);
  // Windows has neither user ids nor such modes.
  if (process.getuid === undefined) return stats !== undefined;
  return stats?.uid === process.getuid() && (stats.mode & WRITABLE_BY_ALL) === 0;
}
