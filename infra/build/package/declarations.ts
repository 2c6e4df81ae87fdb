/** Type declarations for `mpreg/client`, `mpreg/worker` and `mpreg/testing`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { DIST, ROOT } from "../../base/layout.ts";

/** Maps each entry point to the folder of its types in the package. */
const ENTRIES = {
  "client/index.ts": "client",
  "client/worker.ts": "client",
  "infra/local/testing/index.ts": "testing",
};
const SOURCES = [...Object.keys(ENTRIES), "durable-objects/text-modules.d.ts"];
const RELATIVE_IMPORT = /(?:from |import |import\()"(\.[^"]*)\.ts"/g;

/**
 * Generates the `.d.ts` files. It ignores the compiler's exit code, because tsc fails on some edge modules whose
 * declarations the client does not need.
 */
export async function writeDeclarations(): Promise<void> {
  const types = await mkdtemp(join(tmpdir(), "mpreg-types-"));
  const config = join(types, "tsconfig.json");
  const compilerOptions = {
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    // An incremental build skips files that an earlier build has written elsewhere.
    incremental: false,
    tsBuildInfoFile: null,
    rootDir: ROOT,
    outDir: types,
    typeRoots: [join(ROOT, "node_modules/@types"), join(ROOT, "node_modules")],
  };
  const files = SOURCES.map((source) => join(ROOT, source));
  try {
    await writeFile(
      config,
      JSON.stringify({ extends: join(ROOT, "tsconfig.json"), compilerOptions, include: [], files }),
    );
    await once(spawn(join(ROOT, "node_modules/.bin/tsc"), ["-p", config], { stdio: "ignore" }), "exit");
    for (const [entry, published] of Object.entries(ENTRIES))
      await copyReachable(join(types, dirname(entry)), basename(entry, ".ts"), join(DIST, published));
  } finally {
    await rm(types, { recursive: true });
  }
}

/** Copies the types of an entry and all that they import. Throws if that leads out of the folder, because users' compilers would fail. */
async function copyReachable(from: string, entry: string, to: string): Promise<void> {
  const files = new Set([`${entry}.d.ts`]);
  for (const file of files) {
    for (const [, path] of (await readFile(join(from, file), "utf8")).matchAll(RELATIVE_IMPORT)) {
      const imported = join(dirname(file), `${path}.d.ts`);
      if (imported.startsWith("..")) throw new Error(`the types in ${file} import ${path}.ts, which is not published`);
      files.add(imported);
    }
    await cp(join(from, file), join(to, file));
  }
}
