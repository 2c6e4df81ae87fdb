import { existsSync } from "node:fs";
import { dirname, join, matchesGlob } from "node:path";
import { expect, test } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { projectFiles, readText, root } from "../conventions/source-files.ts";
import { anchorOf, anchorsOf, proseOf } from "./markdown.ts";
import { PAGES } from "./shell-steps.ts";

const ALL_PAGES = projectFiles("**/*.md");

function linksOf(
  page: string,
  text = readText(page),
): { readonly file: string; readonly anchor: string | undefined }[] {
  return [...proseOf(text).matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)/g)].map(([, path, anchor]) => ({
    file: path ? join(dirname(page), path) : page,
    anchor,
  }));
}

const ANCHORS = new Map(ALL_PAGES.map((page) => [page, anchorsOf(readText(page))]));

function exists(file: string, anchor?: string): boolean {
  if (!existsSync(join(root, file))) return false;
  return !anchor || (ANCHORS.get(file) ?? []).includes(anchor);
}

function brokenLinks(page: string, text: string): string[] {
  return linksOf(page, text)
    .filter(({ file, anchor }) => !exists(file, anchor))
    .map(({ file, anchor = "" }) => `${page} → ${file}#${anchor}`);
}

test("every relative link leads to an existing file and heading", () => {
  expect(ALL_PAGES.flatMap((page) => brokenLinks(page, readText(page)))).toEqual([]);
});

test("a link to a missing file or heading is found", () => {
  const sample = "[a](../README.md#limits) [b](gone.md) [c](../README.md#gone) [d](https://example.com/gone)";
  expect(brokenLinks("docs/a.md", sample)).toEqual(["docs/a.md → docs/gone.md#", "docs/a.md → README.md#gone"]);
});

test("a page's anchors are its headings outside of code", () => {
  const page = "# A `b`, c\n\nText\n\n```sh\n# comment\n```\n";
  expect(anchorsOf(page)).toEqual(["a-b-c"]);
});

test("every page of docs/ can be reached from README.md", () => {
  const reached = new Set(["README.md"]);
  for (const page of reached) for (const { file } of linksOf(page)) if (file.endsWith(".md")) reached.add(file);
  expect(PAGES.filter((page) => !reached.has(page))).toEqual([]);
});

test("the package contains every page that a guide or a page on operation links to", () => {
  const linked = PAGES.filter((page) => /^docs\/(guides|operation|sites)\//.test(page)).flatMap((page) =>
    linksOf(page),
  );
  const pages = new Set(linked.map(({ file }) => file).filter((file) => file.endsWith(".md")));
  expect(pages.size).toBeGreaterThan(20);
  expect([...pages].filter((page) => !manifest.files.some((glob) => matchesGlob(page, glob)))).toEqual([]);
});

/** A page, perhaps with an anchor, or with a heading as in `See "Two logs" in docs/operation/RUNBOOKS.md`. */
const NAMED_PAGE = /(?:"([^"\n]+)" (?:in|of) )?(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g;

function missingPages(text: string): string[] {
  return [...text.matchAll(NAMED_PAGE)]
    .filter(([, heading, page = "", anchor = heading && anchorOf(heading)]) => !exists(page, anchor))
    .map(([named]) => named);
}

test("every page and heading that a message, a comment or an alert rule names exists", () => {
  const files = projectFiles("{addons,client,durable-objects,hub-core,infra,lib,workers}/**/*.{ts,tsx,yml,yaml}");
  expect(files.flatMap((file) => missingPages(readText(file)).map((named) => `${file} → ${named}`))).toEqual([]);
});

test("a message that names a missing page or heading is found", () => {
  const gone = ["docs/GONE.md", "docs/README.md#gone", '"Gone" in docs/README.md'];
  expect(missingPages([...gone, '"The manual" in docs/README.md'].join(", "))).toEqual(gone);
});

const FILES = projectFiles("**/*");
const PATH =
  /(?<=`)(?:\w[\w*./-]*\.tsx?|(?:addons|client|docs|durable-objects|hub-core|infra|lib|test|workers)\/[\w*./-]+)(?=`)/g;

/** A page may leave out the first folders of a path. */
function missingFiles(text: string): string[] {
  const isFile = (path: string): boolean =>
    path.includes("*")
      ? FILES.some((file) => matchesGlob(file, `**/${path}`))
      : FILES.some((file) => `/${file}`.endsWith(`/${path.replace(/\/$/, "")}`));
  return (proseOf(text).match(PATH) ?? []).filter((path) => !isFile(path));
}

test.each(["CONTRIBUTING.md", ...projectFiles("*/**/README.md")])("the files that %s names exist", (page) => {
  expect(missingFiles(readText(page))).toEqual([]);
});

test("a file or folder that does not exist is found", () => {
  const sample = "`links.test.ts`, `test/docs/`, `hub-core/*/index.ts`, `inks.test.ts`, `workers/gone`, `lib/*.tsx`";
  expect(missingFiles(sample)).toEqual(["inks.test.ts", "workers/gone", "lib/*.tsx"]);
});

test("no page has the markers of a merge conflict", () => {
  expect(ALL_PAGES.filter((page) => /^(<{7}|>{7}) /m.test(readText(page)))).toEqual([]);
});
