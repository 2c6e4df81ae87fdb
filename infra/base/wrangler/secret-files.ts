/** Keeps the files with secrets out of what wrangler publishes. A command calls this before it writes such a file. */
import { existsSync } from "node:fs";
import { appendFile } from "node:fs/promises";
import { basename, dirname, join, posix, resolve } from "node:path";
import { messageOf } from "../errors.ts";
import { ROSTER_FILE, SECRETS_FILE } from "../layout.ts";
import { UnusablePath } from "../runtime/files.ts";
import { entriesOf, pathWithin, realPath, shownPath } from "./folders.ts";
import {
  ASSETS_IGNORE,
  isDeployable,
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
export const SECRET_NAMES: readonly string[] = [`*${SECRETS_FILE}*`, `*${ROSTER_FILE}*`, ...JOIN_FILES, "backup.key"];
/** These patterns hide nothing that a site needs, so they can hold in all its folders. */
const DISTINCT_NAMES = [
  ...SECRET_NAMES,
  ".mpreg/",
  ".wrangler/",
  "*.backup",
  "*.backup.partial",
  "*.backup.unfinished",
];
export const OTHER_FOLDER =
  "Keep the secrets outside the published folder, for example by moving the public files into a subfolder";

/** Returns the ignore files that have changed. If a secret cannot be hidden, it throws before it changes any. */
export async function hideFromAssets({ secrets, patterns = [], mayBePublished }: Hiding): Promise<string[]> {
  const here = realPath(".");
  const folders = publishedFolders([here, ...secrets.flatMap((path) => [dirname(path), dirname(realPath(path))])]);
  const isPublished = folders.some(({ kind, path }) => kind === "assets" && path === here);
  if (mayBePublished && !isPublished) folders.push({ kind: "assets", path: here, config: here });
  const additions = new Map<string, string[]>();
  for (const folder of folders) {
    const lines = linesToHide(folder, secrets, patterns);
    if (lines.length > 0) additions.set(folder.path, lines);
  }
  for (const [folder, lines] of additions) await appendLines(folder, lines);
  return [...additions.keys()].map((folder) => shownPath(join(folder, ASSETS_IGNORE)));
}

/** Hides the files of one command, and reports each change. */
export async function hideSecretFiles(secrets: readonly string[], report: (line: string) => void): Promise<void> {
  for (const file of await hideFromAssets({ secrets })) report(`wrote ${file}: hides the secrets from static assets`);
}

/** A state directory that is in use only gets a warning, because a refusal would stop a server and hide nothing. */
export async function hideStateDirectory(stateDir: string, report: (line: string) => void): Promise<void> {
  await hideSecretFiles([`${resolve(stateDir)}/`], report).catch((error: unknown) => {
    if (!(error instanceof UnusablePath) || entriesOf(stateDir).length === 0) throw error;
    report(`warning: ${error.message}`);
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
          `${shownPath(folder.config)} publishes ${shownPath(secret)} and cannot leave it out, so the secrets would be public. ${OTHER_FOLDER}`,
        );
      const name = posix.basename(route) + (route.endsWith("/") ? "/" : "");
      lines.push(distinctPattern(name) ?? (isLink ? literal(name) : `/${literal(route)}`));
    }

  for (const { route } of folder.kind === "assets" ? routesTo(realPath("."), "/", starts) : [])
    for (const pattern of patterns) {
      const sample = pattern.replaceAll("*", "x");
      if (isUploaded(route + sample)) lines.push(distinctPattern(sample) ?? `/${literal(route)}${pattern}`);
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
    throw new UnusablePath(`${shownPath(file)} cannot be written, so the secrets would be public: ${messageOf(error)}`);
  });
}
