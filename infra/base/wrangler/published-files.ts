/** Says which files of a published folder wrangler uploads, and under which paths. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ignore from "ignore";
import { UnusablePath, unreadable } from "../runtime/files.ts";
import { entriesOf, realPath, statOf } from "./folders.ts";
import type { PublishedFolder } from "./published-folders.ts";

export interface PublishedFile {
  /** The path within the published folder. That of a folder ends with a slash. */
  readonly route: string;
  /** The real path. */
  readonly path: string;
  readonly isLink: boolean;
}

/** wrangler reads this file only at the top of the published folder. It has the syntax of `.gitignore`. */
export const ASSETS_IGNORE = ".assetsignore";
/** Cloudflare takes at most 100,000 files, so a folder with more subfolders than this is hardly published. */
const MAX_FOLDERS = 20_000;
const LEFT_OUT_BY_PAGES = ["/functions", "/.wrangler", "node_modules", ".git"];
const LEFT_OUT_BY_SITES = [".*", "!.well-known", "node_modules"];
/** Packages hold none of our files, but a package in `node_modules` may be a link to a folder that does. */
const NOT_ENTERED = /(^|\/)(\.git|node_modules\/(@[^/]+\/)?[^@/][^/]*)\/$/;

/** Returns an empty text if the file is missing. Throws if wrangler would refuse it. */
export function readAssetsIgnore(folder: string): string {
  const file = join(folder, ASSETS_IGNORE);
  if (!existsSync(file)) return "";
  let bytes: Buffer;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    throw unreadable(file, error);
  }
  if (bytes.includes(0)) throw new UnusablePath(`${file} is not in UTF-8, which wrangler needs: save it as UTF-8`);
  return new TextDecoder().decode(bytes);
}

/** Returns the test of whether wrangler uploads the file at a route. `added` counts as the end of the ignore file. */
export function uploadTest(
  { kind, path, site }: PublishedFolder,
  added: readonly string[] = [],
): (route: string) => boolean {
  const listOf = (patterns: unknown): string[] => (Array.isArray(patterns) ? patterns.map(String) : []);
  const included = listOf(site?.include);
  const isIncluded = included.length > 0 ? matcher(included) : () => true;
  const isLeftOut = matcher(
    kind === "assets"
      ? [...readAssetsIgnore(path).split(/\r?\n/), ...added]
      : kind === "pages"
        ? LEFT_OUT_BY_PAGES
        : [...LEFT_OUT_BY_SITES, ...listOf(site?.exclude)],
  );
  return (route) => route === "" || (!isLeftOut(route) && (route.endsWith("/") || isIncluded(route)));
}

/** wrangler publishes nothing from a folder whose ignore file it cannot read. */
export function isDeployable(folder: PublishedFolder): boolean {
  try {
    uploadTest(folder);
    return true;
  } catch {
    return false;
  }
}

/** Matches with the library that wrangler uses. */
export function matcher(patterns: readonly string[]): (route: string) => boolean {
  const rules = ignore({ allowRelativePaths: true }).add(patterns);
  return (route) => rules.ignores(route);
}

/** Lists what wrangler uploads. It follows links, as wrangler does, but enters each folder only once. */
export function* publishedFiles(folder: PublishedFolder): Generator<PublishedFile> {
  const isUploaded = uploadTest(folder);
  const routes = new Map([[folder.path, ""]]);
  for (const [parent, above] of routes)
    for (const entry of entriesOf(parent)) {
      const isLink = entry.isSymbolicLink();
      const path = isLink ? realPath(join(parent, entry.name)) : join(parent, entry.name);
      const isFolder = (isLink ? statOf(path) : entry)?.isDirectory();
      const route = `${above}${entry.name}${isFolder ? "/" : ""}`;
      if (!isUploaded(route)) continue;
      yield { route, path, isLink };
      if (isFolder && !routes.has(path) && routes.size < MAX_FOLDERS && !NOT_ENTERED.test(route))
        routes.set(path, route);
    }
}
