/**
 * Splits a region's script into modules at its `import()` calls, so that an isolate compiles only what its requests need.
 * rolldown does the splitting, because esbuild loads every file that an `index.ts` re-exports together with that file.
 */
import { readFile } from "node:fs/promises";
import { isAbsolute, join, relative } from "node:path";
import { transform } from "esbuild";
import { type OutputChunk, type OutputOptions, type RolldownBuild, rolldown } from "rolldown";
import { BUNDLED_MODULE, ROOT, WORKER_ENTRY, ZOD_LOCALES } from "../../base/layout.ts";
import {
  airportsAsText,
  bundledApart,
  citiesAsText,
  librariesOnFirstUse,
  minified,
  withoutDescriptions,
} from "./plugins.ts";

export interface SplitScript {
  /** By name within the script's folder. `index.js` is the main module. Each module of code has a source map. */
  readonly files: Readonly<Record<string, string>>;
  /** The absolute paths of the files that it was built from. */
  readonly sources: readonly string[];
}

const BUNDLED_SOURCE = join(ROOT, "durable-objects/deployment/bundled.ts");
/** What every isolate loads becomes one module for each of these steps, because linking 40 small ones takes a tenth longer. */
const MERGED = {
  start: WORKER_ENTRY,
  relay: join(ROOT, "workers/edge/relay.ts"),
  edge: join(ROOT, "workers/edge/serve.ts"),
};

export async function splitRegion(): Promise<SplitScript> {
  await using bundle = await rolldown({
    input: WORKER_ENTRY,
    cwd: ROOT,
    platform: "neutral",
    external: [/^(cloudflare|node):/],
    moduleTypes: { ".sql": "text" },
    resolve: {
      conditionNames: ["workerd", "worker", "browser", "import", "default"],
      mainFields: ["module", "main"],
      alias: { [ZOD_LOCALES.all]: ZOD_LOCALES.english },
    },
    // No file of the project is imported only for its effects.
    treeshake: { moduleSideEffects: (id) => (id.endsWith(".ts") ? false : undefined) },
    preserveEntrySignatures: "allow-extension",
    plugins: [bundledApart, citiesAsText, airportsAsText, librariesOnFirstUse, withoutDescriptions],
    checks: { pluginTimings: false },
  });
  const { output } = await bundle.generate({
    dir: ROOT,
    chunkFileNames: "modules/[name]-[hash].js",
    hashCharacters: "base36",
    codeSplitting: await merging(bundle),
    minify: false,
    plugins: [minified],
    sourcemap: true,
    sourcemapExcludeSources: true,
    sourcemapPathTransform: (source, map) => relative(ROOT, join(map, "..", source)),
  });
  const files = output.map((file) => [file.fileName, file.type === "chunk" ? file.code : String(file.source)]);
  const bundled = await transform(await readFile(BUNDLED_SOURCE), { loader: "ts" });
  return {
    files: { ...Object.fromEntries(files), [BUNDLED_MODULE]: bundled.code },
    sources: [
      ...(await bundle.watchFiles).filter(isAbsolute),
      BUNDLED_SOURCE,
      import.meta.filename,
      join(import.meta.dirname, "plugins.ts"),
    ],
  };
}

/** Only a first split shows which files are really loaded together, because it drops the unused re-exports. */
async function merging(bundle: RolldownBuild): Promise<NonNullable<OutputOptions["codeSplitting"]>> {
  const { output } = await bundle.generate({ minify: false });
  const chunks = output.filter((file) => file.type === "chunk");
  const groups = Object.entries(MERGED).map(([name, source]) => {
    const ids = loadedWith(source, chunks);
    return { name, test: (id: string) => ids.has(id) && id !== WORKER_ENTRY };
  });
  return { groups, includeDependenciesRecursively: false };
}

function loadedWith(source: string, all: readonly OutputChunk[]): Set<string> {
  const loaded = new Set(all.filter(({ moduleIds }) => moduleIds.includes(source)));
  for (const { imports } of loaded) for (const chunk of all) if (imports.includes(chunk.fileName)) loaded.add(chunk);
  return new Set([...loaded].flatMap(({ moduleIds }) => moduleIds));
}
