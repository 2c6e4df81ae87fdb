/** The console and the client also run in browsers that lack the newest built-in methods, and a bundler adds none. */
import { build } from "esbuild";
import { expect, test } from "vitest";
import { readText, root } from "./source-files.ts";

const ENTRIES = [
  "client/index.ts",
  "client/local-routing.ts",
  "workers/console/main.tsx",
  "workers/console/docs/main.ts",
];

/** The browsers in `build.target` of the console's Vite configuration have none of these. */
const TOO_NEW = /(?<!this)\.(getOrInsert(Computed)?|(to|from|setFrom)(Base64|Hex)|sumPrecise|isError)\(/;

test("code that a browser loads calls no method of ES2026", async () => {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ENTRIES,
    bundle: true,
    format: "esm",
    packages: "external",
    loader: { ".css": "empty", ".svg": "empty" },
    outdir: "unused",
    write: false,
    metafile: true,
  });
  const files = Object.keys(metafile.inputs);
  expect(files).toContain("hub-core/catalog/routing/router.ts");
  expect(files.filter((file) => TOO_NEW.test(readText(file)))).toEqual([]);
});

test.each(["known.getOrInsert(key, [])", "Uint8Array.fromBase64(text)"])("%s is found", (text) => {
  expect(text).toMatch(TOO_NEW);
});
