/** Type declarations for `mpreg/client` and `mpreg/testing`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { DIST, ROOT } from "../../base/layout.ts";

/** Maps the folder of each entry point to its name in the package. */
const FOLDERS = { client: "client", "infra/local/testing": "testing" };
const SOURCES = [...Object.keys(FOLDERS).map((folder) => `${folder}/index.ts`), "durable-objects/text-modules.d.ts"];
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
    for (const [folder, published] of Object.entries(FOLDERS))
      await copyReachable(join(types, folder), join(DIST, published));
  } finally {
    await rm(types, { recursive: true });
  }
}

/** Copies `index.d.ts` and all that it imports. Throws if that leads out of the folder, because users' compilers would fail. */
async function copyReachable(from: string, to: string): Promise<void> {
  const files = new Set(["index.d.ts"]);
  for (const file of files) {
    for (const [, path] of (await readFile(join(from, file), "utf8")).matchAll(RELATIVE_IMPORT)) {
      const imported = join(dirname(file), `${path}.d.ts`);
      if (imported.startsWith("..")) throw new Error(`the types in ${file} import ${path}.ts, which is not published`);
      files.add(imported);
    }
    await cp(join(from, file), join(to, file));
  }
}
