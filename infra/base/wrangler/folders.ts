/** Compares and walks folders. A folder that cannot be read counts as empty, because wrangler cannot read it either. */
import { type Dirent, readdirSync, realpathSync, type Stats, statSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from "node:path";

/** Resolves links, and the letter case where the file system ignores it. The end of the path need not exist yet. */
export function realPath(path: string): string {
  const absolute = resolve(path);
  try {
    return realpathSync.native(absolute);
  } catch {
    return dirname(absolute) === absolute ? absolute : join(realPath(dirname(absolute)), basename(absolute));
  }
}

/** Undefined if there is none, as for the user of a container or of a service. */
export function homeFolder(): string | undefined {
  try {
    return realPath(homedir());
  } catch {
    return undefined;
  }
}

/** Returns the way from `folder` down to `path`, with slashes. It is empty for the folder itself, and null outside it. */
export function pathWithin(folder: string, path: string): string | null {
  const parts = relative(folder, path).split(sep);
  return parts[0] === ".." || isAbsolute(parts.join(sep)) ? null : parts.join("/");
}

/** The folder and all above it, nearest first. */
export function ancestorsOf(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...ancestorsOf(dirname(folder))];
}

export function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    return [];
  }
}

/** Follows links. */
export function statOf(path: string): Stats | undefined {
  try {
    return statSync(path);
  } catch {
    return undefined;
  }
}

/** The path for a message. */
export function shownPath(path: string): string {
  return relative(realPath("."), resolve(path)) || ".";
}
