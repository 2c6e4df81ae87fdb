import { expect, test } from "vitest";
import { isTest, type SourceFile, sourceFile, sourceFiles } from "./source-files.ts";

const SITES = /^((hub-core|durable-objects)\/sites|workers\/(edge\/sites|site))\//;
/** These folders hold programs of their own. */
const NOT_EDGE = /^workers\/(console|tunnel)\//;

function importsOfSites(files: readonly SourceFile[]): string[] {
  return files
    .filter(({ path }) => !isTest(path) && !SITES.test(path) && !NOT_EDGE.test(path))
    .flatMap(({ path, imports }) =>
      imports.filter((target) => SITES.test(target)).map((target) => `${path} → ${target}`),
    );
}

test("the edge gets sites from one place", () => {
  expect(importsOfSites(sourceFiles("workers"))).toEqual(["workers/edge/app.ts → workers/edge/features.ts"]);
});

test("no other script and no shared file imports the edge", () => {
  const others = ["workers/site", "addons/tunnels/gateway", "workers/base"].flatMap(sourceFiles);
  const imported = others.filter(({ path }) => !isTest(path)).flatMap(({ imports }) => imports);
  expect(imported.filter((target) => target.startsWith("workers/edge/"))).toEqual([]);
});

test.each([
  'import type { A } from "../../../hub-core/sites/a.ts";',
  'await import("../sites/a.ts");',
  'export * from "../../site/a.ts";',
])("%s is found in the federation's code", (text) => {
  expect(importsOfSites([sourceFile("workers/edge/handlers/a.ts", text)])).toHaveLength(1);
});
