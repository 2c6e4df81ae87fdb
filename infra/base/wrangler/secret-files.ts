/** Keeps the files with secrets out of what wrangler publishes. A command calls this before it writes such a file. */
import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { basename, dirname, join, posix, relative, resolve } from "node:path";
import { messageOf } from "../errors.ts";
import { ROSTER_FILE, SECRETS_FILE } from "../layout.ts";
import { UnusablePath } from "../runtime/files.ts";
import { entriesOf, pathWithin, realPath, statOf } from "./folders.ts";
import {
  ASSETS_IGNORE,
  matcher,
  type PublishedFile,
  publishedFiles,
  readAssetsIgnore,
  uploadTest,
} from "./published-files.ts";
import { type PublishedFolder, publishedFolders } from "./published-folders.ts";

export interface Hiding {
  /** The files that are about to get secrets. A folder's path ends with a slash. */
  readonly secrets: readonly string[];
  /** Patterns for further names in the working directory. They are hidden where that is possible. */
  readonly patterns?: readonly string[];
  /** True if a Worker may publish the working directory later, or through a flag. */
  readonly mayBePublished?: boolean;
}

export const JOIN_FILES: readonly string[] = ["*.join", "*.join~", "*.join.*.tmp", "*.join.swp"];
/** Only our own files with secrets have these names. The patterns include editors' copies and interrupted writes. */
const SECRET_NAMES = [`*${SECRETS_FILE}*`, `*${ROSTER_FILE}*`, ...JOIN_FILES, "backup.key"];
/** These patterns hide nothing that a site needs, so they can hold in all its folders. */
const DISTINCT_NAMES = [
  ...SECRET_NAMES,
  ".mpreg/",
  ".wrangler/",
  "*.backup",
  "*.backup.partial",
  "*.backup.unfinished",
];
/** The beginnings of the files whose names users choose: backups, discarded logs, and the keys in a state directory. */
const SECRET_CONTENT = /^\{\s*("format":"mpreg-backup|"userKey":|"group": "[^"]*",\s*"logs":)/;
const HEAD_BYTES = 256;
const NAMED_IN_WARNING = 5;
const OTHER_FOLDER =
  "Keep the secrets outside the published folder, for example by moving the public files into a subfolder";

/** Returns the ignore files that have changed. If a secret cannot be hidden, it throws before it changes any. */
export async function hideFromAssets({ secrets, patterns = [], mayBePublished }: Hiding): Promise<string[]> {
  const here = realPath(".");
  const folders = publishedFolders([here, ...secrets.flatMap((path) => [dirname(path), dirname(realPath(path))])]);
  if (mayBePublished) folders.push({ kind: "assets", path: here, config: here });
  const additions = new Map<string, string[]>();
  for (const folder of distinct(folders)) {
    const lines = linesToHide(folder, secrets, patterns);
    if (lines.length > 0) additions.set(folder.path, lines);
  }
  for (const [folder, lines] of additions) await appendLines(folder, lines);
  return [...additions.keys()].map((folder) => shown(join(folder, ASSETS_IGNORE)));
}

/** Hides the files of one command, and reports each change. */
export async function hideSecretFiles(secrets: readonly string[], report: (line: string) => void): Promise<void> {
  for (const file of await hideFromAssets({ secrets }))
    report(`wrote ${file}: hides ${shown(secrets[0] ?? "")} from your static assets`);
}

/** A state directory that is in use only gets a warning, because a refusal would stop a server and hide nothing. */
export async function hideStateDirectory(stateDir: string, report: (line: string) => void): Promise<void> {
  await hideSecretFiles([`${resolve(stateDir)}/`], report).catch((error: unknown) => {
    if (!(error instanceof UnusablePath) || entriesOf(stateDir).length === 0) throw error;
    report(`warning: ${error.message}`);
  });
}

/** Returns a warning for each folder nearby from which wrangler would publish secrets now. */
export function exposureWarnings(near = "."): string[] {
  const hasSecretName = matcher([...SECRET_NAMES, "**/.mpreg/node-state/*/access.json"]);
  return distinct(publishedFolders([near])).flatMap((folder) => {
    if (!isDeployable(folder)) return [];
    const exposed: string[] = [];
    for (const { route, path } of publishedFiles(folder))
      if (!route.endsWith("/") && (hasSecretName(route) || hasSecretName(basename(path)) || hasSecretContent(path)))
        exposed.push(route);
    if (exposed.length === 0) return [];
    const more = exposed.length > NAMED_IN_WARNING ? ` and ${exposed.length - NAMED_IN_WARNING} more` : "";
    const remedy = folder.kind === "assets" ? `List them in ${shown(join(folder.path, ASSETS_IGNORE))}` : OTHER_FOLDER;
    return [
      `${shown(folder.config)} publishes secrets: ${exposed.slice(0, NAMED_IN_WARNING).join(", ")}${more}. ${remedy}. ` +
        'If you have deployed it, replace them, as "If a secret was published" in docs/operation/SECURITY.md explains',
    ];
  });
}

function linesToHide(folder: PublishedFolder, secrets: readonly string[], patterns: readonly string[]): string[] {
  const links: PublishedFile[] = [];
  if (isDeployable(folder)) for (const file of publishedFiles(folder)) if (file.isLink) links.push(file);
  const starts = [{ route: "", path: folder.path, isLink: false }, ...links];
  const lines: string[] = [];
  const isUploaded = (route: string): boolean => uploadTest(folder, lines)(route);

  for (const secret of secrets)
    for (const { route, isLink } of routesOfSecret(secret, starts)) {
      if (!isUploaded(route)) continue;
      if (folder.kind !== "assets" || route === "")
        throw new UnusablePath(
          `${shown(folder.config)} publishes ${shown(secret)} and cannot leave it out, so the secrets would be public. ${OTHER_FOLDER}`,
        );
      const name = posix.basename(route) + (route.endsWith("/") ? "/" : "");
      lines.push(distinctPattern(name) ?? (isLink ? literal(name) : `/${literal(route)}`));
    }

  for (const { route } of folder.kind === "assets" ? routesTo(realPath("."), "/", starts) : [])
    for (const pattern of patterns) {
      const sample = pattern.replaceAll("*", "x");
      const prefix = route === "" ? "" : `/${literal(route)}`;
      if (isUploaded(route + sample)) lines.push(distinctPattern(sample) ?? prefix + pattern);
    }
  return lines;
}

/** Links can lead to a file on endless routes. A line for a route with `isLink` must therefore hold in every folder. */
type Route = Pick<PublishedFile, "route" | "isLink">;

/** `starts` are the published folder and the links in it. `suffix` is a slash if `path` is a folder. */
function routesTo(path: string, suffix: string, starts: readonly PublishedFile[]): Route[] {
  return starts.flatMap(({ route, path: start, isLink }) => {
    const within = pathWithin(start, path);
    return within === null ? [] : { route: within === "" ? route : route + within + suffix, isLink };
  });
}

function routesOfSecret(secret: string, starts: readonly PublishedFile[]): Route[] {
  const suffix = secret.endsWith("/") ? "/" : "";
  const target = realPath(secret);
  // If the secret's name is a link, an atomic write replaces the link, and another write follows it.
  const name = join(realPath(dirname(secret)), basename(secret));
  const linksIntoIt = starts.filter(({ path, isLink }) => isLink && pathWithin(target, path) !== null);
  return [...routesTo(target, suffix, starts), ...routesTo(name, suffix, starts), ...linksIntoIt];
}

function distinctPattern(name: string): string | undefined {
  return DISTINCT_NAMES.find((pattern) => matcher([pattern])(name));
}

/** `?` matches the special character too, and every version of wrangler reads it alike. */
function literal(path: string): string {
  return path.replace(/[\\*?[\]!#]|[^\S ]| (?=\/?$)/g, "?");
}

async function appendLines(folder: string, lines: readonly string[]): Promise<void> {
  const file = join(folder, ASSETS_IGNORE);
  // wrangler refuses to publish the server code of Pages only while there is no ignore file.
  const before = existsSync(file) ? (/[^\n]$/.test(readAssetsIgnore(folder)) ? "\n" : "") : "/_worker.js\n";
  await appendFile(file, `${before}${lines.join("\n")}\n`).catch((error: unknown) => {
    throw new UnusablePath(`${shown(file)} cannot be written, so the secrets would be public: ${messageOf(error)}`);
  });
}

/** wrangler publishes nothing from a folder whose ignore file it cannot read. */
function isDeployable(folder: PublishedFolder): boolean {
  try {
    uploadTest(folder);
    return true;
  } catch {
    return false;
  }
}

function distinct(folders: readonly PublishedFolder[]): PublishedFolder[] {
  const keys = folders.map(({ kind, path, site }) => JSON.stringify([kind, path, site]));
  return folders.filter((_, at) => keys.indexOf(keys[at] as string) === at);
}

function hasSecretContent(path: string): boolean {
  const stats = statOf(path);
  if (!stats?.isFile()) return false;
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    const head = Buffer.alloc(HEAD_BYTES);
    return SECRET_CONTENT.test(head.toString("utf8", 0, readSync(descriptor, head)));
  } catch {
    return false;
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function shown(path: string): string {
  return relative(realPath("."), resolve(path)) || ".";
}
