import { join } from "node:path";
import { build } from "esbuild";
import { expect, test } from "vitest";

const MAX_BYTES = 235_000;
const PACKAGES = ["flatqueue", "ipaddr.js", "semver"];
const TOO_LARGE =
  /^hub-core\/(hub|protocols|catalog\/registry|base\/config\/places)\/|^workers\/(edge|console)\/|^lib\/visit\/(prefixed|problems|proxy-call)\.ts/;

/** The size of the minified script, and the files in it that do not belong there. */
async function bundle(contents: string): Promise<{ bytes: number; intruders: string[] }> {
  const root = join(import.meta.dirname, "../..");
  const { metafile } = await build({
    stdin: { contents, resolveDir: root },
    absWorkingDir: root,
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    format: "esm",
  });
  const { bytes = 0, inputs = {} } = Object.values(metafile.outputs)[0] ?? {};
  const intruders = Object.entries(inputs).flatMap(([path, { bytesInOutput }]) => {
    const name = /node_modules\/([^/]+)/.exec(path)?.[1];
    return bytesInOutput > 0 && (name ? !PACKAGES.includes(name) : TOO_LARGE.test(path)) ? [path] : [];
  });
  return { bytes, intruders };
}

test("the site Worker is small, and has no framework, hub or list of cities", async () => {
  const { bytes, intruders } = await bundle('export { default } from "./workers/site/index.ts";');
  expect(intruders).toEqual([]);
  expect(bytes).toBeLessThan(MAX_BYTES);
});

test("a package or a part of a hub in the script is found", async () => {
  const sample = 'export { decodeJwt } from "jose"; export * from "./hub-core/protocols/gossip/rumor-id.ts";';
  const { intruders } = await bundle(sample);
  expect(intruders).toContain("hub-core/protocols/gossip/rumor-id.ts");
  expect(intruders).toContainEqual(expect.stringContaining("jose"));
});
