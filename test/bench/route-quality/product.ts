/** The build of MPREG that is judged. It may be this checkout, another checkout or an installed package. */
import { existsSync, readFileSync, realpathSync, statSync, writeFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import { build } from "esbuild";
import { compileWorker } from "../../../infra/base/runtime/bundle.ts";
import type { Layout } from "./layout.ts";

export interface Product {
  readonly root: string;
  readonly command: string;
  readonly client: string;
  readonly worker: string;
}

/** `given` is the command `mpreg`, by path or by name, or the folder with its package.json. Null if it is none of these. */
export function findProduct(given = join(import.meta.dirname, "../../..")): Product | null {
  const onPath = (process.env.PATH ?? "").split(delimiter).map((folder) => join(folder, given));
  const found = [resolve(given), ...onPath].find((path) => existsSync(path));
  if (found === undefined) return null;
  const root = statSync(found).isDirectory() ? found : join(realpathSync(found), "../../..");
  const isClone = existsSync(join(root, "workers/index.ts"));
  const product = {
    root,
    command: join(root, "infra/bin/mpreg.js"),
    client: join(root, isClone ? "client/index.ts" : "dist/client.js"),
    worker: join(root, isClone ? "workers/index.ts" : "dist/worker/complete.js"),
  };
  return Object.values(product).every((path) => existsSync(path)) ? product : null;
}

/** Writes the product's Worker as a function that `platform.ts` can call once for each data centre. */
export async function compileProduct({ worker }: Product, tools: string): Promise<void> {
  const stdin = { contents: await compileWorker(worker, {}) };
  const options = { stdin, bundle: true, write: false, metafile: true, platform: "neutral" } as const;
  const external = ["cloudflare:*", "node:*"];
  const { metafile } = await build({ ...options, external, format: "esm" });
  const { imports = [], exports = [] } = Object.values(metafile.outputs)[0] ?? {};
  const { outputFiles } = await build({
    ...{ ...options, external, format: "cjs" },
    supported: { "dynamic-import": false },
    define: { "globalThis.fetch": "fetch", "self.fetch": "fetch" },
  });
  const modules = [...new Set(imports.map(({ path }) => path))].map((path) => JSON.stringify(path));
  const code = `${modules.map((path, at) => `import * as module${at} from ${path};`).join("\n")}
import { env } from "cloudflare:workers";
import { onPlatform } from ${JSON.stringify(join(import.meta.dirname, "platform.ts"))};
const modules = { ${modules.map((path, at) => `${path}: module${at}`).join(", ")} };
function load(fetch, sockets) {
  const module = {};
  const require = (path) => (path === "cloudflare:sockets" ? sockets : modules[path]);
  (() => {${outputFiles[0]?.text}})();
  return module.exports;
}
export const start = (layout) => onPlatform(load, layout, env.MPREG_REGION);
`;
  writeFileSync(join(tools, "product.mjs"), code);
  const named = exports.filter((name) => name !== "default");
  writeFileSync(join(tools, "exports.mjs"), `export const { ${named} } = worker;\nexport default worker.default;\n`);
}

/** Writes the file for `mpreg start --worker`. */
export function writeWorker(file: string, tools: string, layout: Layout): void {
  const start = `import { start } from ${JSON.stringify(join(tools, "product.mjs"))};`;
  const exports = readFileSync(join(tools, "exports.mjs"), "utf8");
  writeFileSync(file, `${start}\nconst worker = start(${JSON.stringify(layout)});\n${exports}`);
}
