import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { expect, test } from "vitest";
import { WORKER_CLIENT } from "./compile.ts";

test("mpreg/worker needs nothing of Node, and has at most 31 KB gzipped as wrangler bundles it by default", async () => {
  const published = await build({ ...WORKER_CLIENT, write: false, sourcemap: false });
  const contents = published.outputFiles.map(({ text }) => text).join();
  expect(contents).not.toMatch(/node:|import\(/);
  const uploaded = await build({ stdin: { contents }, bundle: true, format: "esm", keepNames: true, write: false });
  expect(gzipSync(uploaded.outputFiles.map(({ text }) => text).join()).length).toBeLessThanOrEqual(31_000);
});
