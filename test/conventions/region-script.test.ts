import { build } from "esbuild";
import { expect, test } from "vitest";
import { ROOT, WORKER_ENTRY } from "../../infra/base/layout.ts";
import { compileWorker } from "../../infra/base/runtime/bundle.ts";

const script = new TextDecoder().decode(await compileWorker(WORKER_ENTRY));

test("a region's script has only zod's English messages", async () => {
  const commented = new TextDecoder().decode(await compileWorker(WORKER_ENTRY, { minify: false }));
  expect(new Set(commented.match(/(?<=zod\/v4\/locales\/)[\w-]+/g))).toEqual(new Set(["en"]));
});

test("a region's script has the cities only in packed form, with their credit", () => {
  expect(["Abakaliki", "GeoNames (https"].filter((text) => script.replaceAll("\\\n", "").includes(text))).toEqual([
    "GeoNames (https",
  ]);
});

test("a region's script is ASCII, because other characters must be decoded and can double its memory", () => {
  expect(`${script}→`.match(/[\u0080-\uffff]/g)).toEqual(["→"]);
});

const { metafile } = await build({
  entryPoints: [WORKER_ENTRY],
  absWorkingDir: ROOT,
  bundle: true,
  write: false,
  metafile: true,
  format: "esm",
  packages: "external",
  loader: { ".sql": "text" },
});

/** The files and packages whose top level runs when `file` is imported. */
function loadedBy(file: string): string[] {
  const loaded = new Set([file]);
  for (const each of loaded) {
    for (const { path, kind, external } of metafile.inputs[each]?.imports ?? []) {
      if (kind !== "dynamic-import" && !(external && path.startsWith("."))) loaded.add(path);
    }
  }
  return [...loaded];
}

test("a region's script starts with a few files and no package", () => {
  const loaded = loadedBy("workers/index.ts");
  expect(loaded.filter((path) => !/^cloudflare:|\.ts$/.test(path))).toEqual([]);
  expect(loaded.length).toBeLessThan(25);
});

test("an edge's first request does not load the hub", () => {
  const ofHub = [
    "hub-core/hub/hub.ts",
    "hub-core/features.ts",
    "hub-core/catalog/registry/index.ts",
    "hub-core/sites/declaration/keys.ts",
    "drizzle-orm",
  ];
  expect(loadedBy("durable-objects/hub-code.ts")).toEqual(expect.arrayContaining(ofHub));
  expect(loadedBy("workers/edge/serve.ts").filter((path) => ofHub.includes(path))).toEqual([]);
});

test("a region's script stays small, because the runtime parses all of it at the start", async () => {
  expect((await compileWorker(WORKER_ENTRY, { minify: true })).length).toBeLessThan(3_600_000);
});
