/** Writes the modules that wrangler uploads unchanged for a region, with the federation already resolved. */
import { mkdir, readdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { OutgoingCalls } from "../../lib/outgoing-calls.ts";
import { BUILD_CACHE, BUNDLED_MODULE, IS_BUILT, ROOT, WORKER_ENTRY } from "../base/layout.ts";
import { cachedBuild } from "../base/runtime/build-cache.ts";
import { writeWhole } from "../base/runtime/files.ts";
import { resolvedFederation } from "./resolved-federation.ts";

const MAIN_MODULE = "index.js";
const MODULES = dirname(BUNDLED_MODULE);

/** By name within the script's folder. */
export type ScriptFiles = Readonly<Record<string, string>>;

/** `federation` is the bundled federation file, as JSON. Only a script that runs locally gets `outgoingCalls`. */
export async function regionScript(federation: string, outgoingCalls?: OutgoingCalls): Promise<ScriptFiles> {
  return {
    ...(await (IS_BUILT ? readScript(dirname(WORKER_ENTRY)) : split())),
    [BUNDLED_MODULE]: bundledModule(federation, outgoingCalls),
  };
}

/** wrangler uploads every module in the folder, so those that this build lacks are removed. */
export async function writeScript(
  directory: string,
  { [MAIN_MODULE]: main = "", ...others }: ScriptFiles,
): Promise<void> {
  await mkdir(join(directory, MODULES), { recursive: true });
  await Promise.all(Object.entries(others).map(([name, text]) => writeWhole(join(directory, name), text)));
  const earlier = (await modulesIn(directory)).filter((name) => /\.(js|map|txt)$/.test(name) && !(name in others));
  await Promise.all(earlier.map((name) => rm(join(directory, name), { force: true })));
  await writeWhole(join(directory, MAIN_MODULE), main);
}

/** Takes the place of `durable-objects/deployment/bundled.ts`. V8 reads JSON faster than an object literal. */
function bundledModule(text: string, outgoingCalls: OutgoingCalls | undefined): string {
  const json = JSON.stringify({ text, resolved: resolvedFederation(text), outgoingCalls });
  return `export const bundled = JSON.parse(${JSON.stringify(json)});\n`;
}

async function modulesIn(directory: string): Promise<string[]> {
  return (await readdir(join(directory, MODULES))).map((name) => `${MODULES}/${name}`);
}

async function readScript(directory: string): Promise<ScriptFiles> {
  const names = [MAIN_MODULE, `${MAIN_MODULE}.map`, ...(await modulesIn(directory))];
  const files = names.map(async (name) => [name, await readFile(join(directory, name), "utf8")]);
  return Object.fromEntries(await Promise.all(files));
}

async function split(): Promise<ScriptFiles> {
  const built = await cachedBuild(join(BUILD_CACHE, "region"), async () => {
    const { splitRegion } = await import("../build/region/split.ts");
    const { files, sources } = await splitRegion();
    return { code: Buffer.from(JSON.stringify(files)), sources: [...sources, join(ROOT, "package.json")] };
  });
  return JSON.parse(new TextDecoder().decode(built)) as ScriptFiles;
}
