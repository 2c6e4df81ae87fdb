/** Finds the folders whose files wrangler would publish, by the configurations of the Workers nearby. */
import { existsSync, readFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { ancestorsOf, entriesOf, pathWithin, realPath, statOf } from "./folders.ts";
import { settingsOf, type WorkerSettings } from "./worker-settings.ts";

export interface PublishedFolder {
  /** The real path. */
  readonly path: string;
  /** The file that names the folder. */
  readonly config: string;
  /** Static assets, Pages or Workers Sites. Only static assets have an ignore file. */
  readonly kind: "assets" | "pages" | "site";
  readonly site?: WorkerSettings["site"];
}

/** A folder as a configuration writes it. The path is not checked yet. */
type Named = Pick<PublishedFolder, "kind" | "site"> & { readonly path: unknown };

/** Bounds the search in a large repository. The nearest folders come first. */
const MAX_FOLDERS = 5_000;
const MAX_CONFIG_BYTES = 1_024 * 1_024;
/** A folder with one of these is a project's, so a Worker may be anywhere below it. */
const PROJECT_MARKS = [".git", "package.json", "index.html", ".assetsignore"];
const WITHOUT_CONFIGS = ["node_modules", ".git", ".wrangler", ".mpreg"];
/** The formats of `cf`. They are programs, which must not run merely because they lie nearby. */
const PROGRAMS = ["wrangler.config.ts", "cloudflare.config.ts"];
const STRING = /"([^"\n]*)"|'([^'\n]*)'|`([^`\n]*)`/g;

/** Searches around each of the folders `near`. */
export function publishedFolders(near: readonly string[]): PublishedFolder[] {
  const starts = [...new Set(near.map(realPath))];
  return [...foldersAround(starts)].flatMap((folder) =>
    entriesOf(folder).flatMap(({ name }) => {
      const config = join(folder, name);
      return namedIn(config, starts.includes(folder)).flatMap(({ path, ...rest }) =>
        // A configuration that was written on Windows may have backslashes.
        typeof path === "string" && path !== ""
          ? { ...rest, config, path: realPath(resolve(folder, path.replaceAll("\\", "/"))) }
          : [],
      );
    }),
  );
}

/** The folders above the starts, those of their projects, and those beside these projects. */
function foldersAround(starts: readonly string[]): Set<string> {
  const found = new Set(starts.flatMap(ancestorsOf));
  const searched = new Set<string>();
  const shared = [homedir(), tmpdir()].map(realPath);
  for (const start of starts) {
    // The home folder, the temporary one and those above them hold much that has nothing to do with this project.
    const own = ancestorsOf(start).filter((folder) => shared.every((each) => pathWithin(folder, each) === null));
    const top = own.findLastIndex((folder, at) => at === 0 || isProject(folder));
    for (const folder of own
      .slice(top + 1, top + 2)
      .flatMap(subfoldersOf)
      .slice(0, MAX_FOLDERS))
      found.add(folder);
    for (const above of own.slice(0, top + 1)) {
      const queue = [above];
      for (const folder of queue) {
        if (searched.has(folder) || searched.size >= MAX_FOLDERS) continue;
        searched.add(folder);
        for (const subfolder of subfoldersOf(folder)) queue.push(subfolder);
      }
    }
  }
  return new Set([...found, ...searched]);
}

function isProject(folder: string): boolean {
  return PROJECT_MARKS.some((name) => existsSync(join(folder, name)));
}

function subfoldersOf(folder: string): string[] {
  return entriesOf(folder)
    .filter((entry) => entry.isDirectory() && !WITHOUT_CONFIGS.includes(entry.name))
    .map(({ name }) => join(folder, name));
}

/** With `--config`, a wrangler file can have any name. Most JSON files are data, so they count only at a start. */
function namedIn(file: string, isAtStart: boolean): Named[] {
  const name = basename(file);
  const isSettings = /\.(toml|jsonc)$|wrangler.*\.json$/i.test(name) || (isAtStart && name.endsWith(".json"));
  const read = name === "package.json" ? inScripts : PROGRAMS.includes(name) ? inProgram : isSettings && inSettings;
  const stats = read ? statOf(file) : undefined;
  if (!read || !stats?.isFile() || stats.size > MAX_CONFIG_BYTES) return [];
  try {
    return read(readFileSync(file, "utf8"), name);
  } catch {
    // wrangler publishes nothing by a file that it cannot read.
    return [];
  }
}

function inSettings(text: string, name: string): Named[] {
  if (!/assets|bucket|pages_build_output_dir/.test(text)) return [];
  const settings = settingsOf(name, text);
  return [settings, ...Object.values(settings.env ?? {})].flatMap(({ assets, site, pages_build_output_dir }) => [
    { kind: "assets", path: assets?.directory },
    { kind: "pages", path: pages_build_output_dir },
    { kind: "site", path: site?.bucket, site },
  ]);
}

/** If the program computes the folder, every folder that it might mean counts. Hiding a secret there does no harm. */
function inProgram(text: string): Named[] {
  const code = text.replace(/^\s*(\/\/.*|\/\*[\s\S]*?\*\/)/gm, "");
  const paths = [...code.matchAll(/\b(?:assetsDirectory|directory)\b["']?\s*:?\s*(.*)/g)].flatMap(([, rest = ""]) => {
    if (/^(["'`])[^"'`$]*\1\s*([,}]|\/\/|$)/.test(rest)) return stringsIn(rest).slice(0, 1);
    const lines = code.split("\n").map(stringsIn);
    const parents = (code.match(/\bdirname\(/g) ?? []).map((_, at) => "../".repeat(at + 1));
    // A template begins with a variable, which most likely holds the program's own folder.
    const strings = lines.flat().map((each) => each.replace(/^\$\{[^}]*\}/, "."));
    return [".", ...parents, ...strings, ...lines.map((parts) => parts.join("/"))];
  });
  return [...new Set(paths)].filter((path) => path !== "/").map((path) => ({ kind: "assets", path }));
}

function stringsIn(code: string): string[] {
  return [...code.matchAll(STRING)].map(([quoted]) => quoted.slice(1, -1));
}

/** Finds `--assets FOLDER`, `--site FOLDER` and `pages deploy FOLDER` in the scripts of a package.json. */
function inScripts(text: string): Named[] {
  if (!text.includes("wrangler")) return [];
  const { scripts = {} } = JSON.parse(text.replace(/^\ufeff/, "")) as { scripts?: Record<string, string> };
  return Object.values(scripts).flatMap((script) => {
    let cwd = ".";
    return script.split(/[;&|]+/).flatMap((command): Named[] => {
      const words = (command.match(/"[^"]*"|'[^']*'|[^\s="'()]+/g) ?? []).map((word) => stringsIn(word)[0] ?? word);
      if (words[0] === "cd") cwd = `${cwd}/${words[1]}`;
      if (!words.some((word) => /^wrangler(@|$)/.test(word))) return [];
      const after = (flag: string): string[] => words.filter((_, at) => words[at - 1] === flag);
      const from = [cwd, ...after("--cwd")].join("/");
      const named = (kind: Named["kind"], paths: readonly string[]): Named[] =>
        paths.map((path) => ({ kind, path: path.startsWith("/") ? path : `${from}/${path}` }));
      const rest = after("pages")[0] === "deploy" ? words.slice(words.indexOf("pages") + 2) : [];
      const pages = rest.filter(
        (_, at) => !/^--(project-name|branch|commit-hash|commit-message|cwd)$/.test(rest[at - 1] ?? ""),
      );
      return [...named("assets", after("--assets")), ...named("site", after("--site")), ...named("pages", pages)];
    });
  });
}
