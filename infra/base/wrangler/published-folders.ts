/** Finds the folders whose files wrangler would publish, by the configurations of the Workers nearby. */
import { existsSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { ancestorsOf, entriesOf, homeFolder, pathWithin, realPath, statOf } from "./folders.ts";
import { foldersInProgram, foldersInScripts, foldersInSettings, type NamedFolder } from "./named-folders.ts";

export interface PublishedFolder extends NamedFolder {
  /** The real path. */
  readonly path: string;
  /** The file that names the folder. */
  readonly config: string;
}

/** Bounds the search in a large repository. The nearest folders come first. */
const MAX_FOLDERS = 5_000;
const MAX_CONFIG_BYTES = 1_024 * 1_024;
/** With `--config`, a wrangler file can have any name. A folder with more JSON files than this holds data. */
const MAX_JSON_FILES = 30;
/** A folder with one of these is a project's, so a Worker may be anywhere below it. */
const PROJECT_MARKS = [".git", "package.json", "index.html", ".assetsignore"];
const WITHOUT_CONFIGS = ["node_modules", ".git", ".mpreg"];
/** The formats of `cf`. */
const PROGRAMS = ["wrangler.config.ts", "cloudflare.config.ts"];

/** Searches around each of the folders `near`. Several configurations that publish a folder alike count once. */
export function publishedFolders(near: readonly string[]): PublishedFolder[] {
  const found = [...foldersAround(near.map(realPath))].flatMap((folder) =>
    possibleConfigsIn(folder).flatMap((config) =>
      foldersNamedIn(config).flatMap(({ path, ...rest }) =>
        // A configuration that was written on Windows may have backslashes.
        typeof path === "string" && path !== ""
          ? { ...rest, config, path: realPath(resolve(folder, path.replaceAll("\\", "/"))) }
          : [],
      ),
    ),
  );
  const keys = found.map(({ kind, path, site }) => JSON.stringify([kind, path, site]));
  return found.filter((_, at) => keys.indexOf(keys[at] as string) === at);
}

/** The folders above the starts, those of their projects, and those beside these projects. */
function foldersAround(starts: readonly string[]): Set<string> {
  const shared = sharedFolders();
  const inProjects = new Set<string>();
  const beside = new Set<string>();
  for (const start of starts) {
    // The home folder, the temporary one and those above them hold much that has nothing to do with this project.
    const own = ancestorsOf(start).filter((folder) => shared.every((each) => pathWithin(folder, each) === null));
    const top = own.findLastIndex((folder, at) => at === 0 || isProject(folder));
    for (const folder of own.slice(0, top + 1)) inProjects.add(folder);
    const above = own[top + 1];
    if (above !== undefined) for (const folder of subfoldersOf(above).slice(0, MAX_FOLDERS)) beside.add(folder);
  }
  // The loop also visits what it adds, so all branches are searched level by level.
  for (const folder of inProjects)
    if (inProjects.size < MAX_FOLDERS) for (const subfolder of subfoldersOf(folder)) inProjects.add(subfolder);
  return new Set([...starts.flatMap(ancestorsOf), ...inProjects, ...beside]);
}

function sharedFolders(): string[] {
  return [homeFolder(), realPath(tmpdir())].filter((folder) => folder !== undefined);
}

function isProject(folder: string): boolean {
  return PROJECT_MARKS.some((name) => existsSync(join(folder, name)));
}

function subfoldersOf(folder: string): string[] {
  return entriesOf(folder)
    .filter((entry) => entry.isDirectory() && !WITHOUT_CONFIGS.includes(entry.name))
    .map(({ name }) => join(folder, name));
}

function possibleConfigsIn(folder: string): string[] {
  const names = entriesOf(folder).map(({ name }) => name);
  const holdsData = names.filter((name) => name.endsWith(".json")).length > MAX_JSON_FILES;
  const json = holdsData ? /^package\.json$|wrangler.*\.json$/ : /\.json$/;
  return names
    .filter((name) => /\.(toml|jsonc)$/.test(name) || json.test(name) || PROGRAMS.includes(name))
    .map((name) => join(folder, name));
}

function foldersNamedIn(file: string): NamedFolder[] {
  const name = basename(file);
  const stats = statOf(file);
  if (!stats?.isFile() || stats.size > MAX_CONFIG_BYTES) return [];
  const read =
    name === "package.json" ? foldersInScripts : PROGRAMS.includes(name) ? foldersInProgram : foldersInSettings;
  try {
    return read(readFileSync(file, "utf8"), name);
  } catch {
    // wrangler publishes nothing by a file that it cannot read.
    return [];
  }
}
