import { expect, test } from "vitest";
import { isTest, type SourceFile, sourceFile, sourceFiles } from "./source-files.ts";

const FEATURES =
  /^((hub-core|durable-objects|workers\/edge)\/(services|sites|apply)\/|workers\/(site\/|edge\/features\.ts)|addons\/tunnels\/(?!edge\/send\.ts))/;

function importsOfFeatures(files: readonly SourceFile[]): string[] {
  return files
    .filter(({ path }) => !isTest(path) && !FEATURES.test(path) && !path.startsWith("workers/console/"))
    .flatMap(({ path, imports }) =>
      imports.filter((target) => FEATURES.test(target)).map((target) => `${path} → ${target}`),
    );
}

test("the edge gets its features from one place", () => {
  const files = ["workers", "addons/consul/edge", "addons/dns/edge"].flatMap(sourceFiles);
  expect(importsOfFeatures(files)).toEqual(["workers/edge/app.ts → workers/edge/features.ts"]);
});

test("no other script and no shared file imports the edge", () => {
  const others = ["workers/site", "addons/tunnels/gateway", "workers/base"].flatMap(sourceFiles);
  others.push(...sourceFiles("addons/tunnels/edge").filter(({ path }) => path.endsWith("/send.ts")));
  const imported = others.filter(({ path }) => !isTest(path)).flatMap(({ imports }) => imports);
  expect(imported.filter((target) => target.startsWith("workers/edge/"))).toEqual([]);
});

test("the site Worker and the gateway run no hub, and import nothing of the shell", () => {
  const files = ["workers/site", "workers/base/{following,proxy}", "addons/tunnels"].flatMap(sourceFiles);
  const imported = files.filter(({ path }) => !isTest(path)).flatMap(({ imports }) => imports);
  expect(imported.filter((target) => target.startsWith("durable-objects/"))).toEqual([]);
});

test.each([
  'import type { A } from "../../../hub-core/services/a.ts";',
  'await import("../sites/a.ts");',
  'export * from "../../site/a.ts";',
])("%s is found in the federation's code", (text) => {
  expect(importsOfFeatures([sourceFile("workers/edge/handlers/a.ts", text)])).toHaveLength(1);
});
