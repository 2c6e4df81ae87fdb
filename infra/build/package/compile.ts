/** Compiles each part of the product to JavaScript that contains its libraries. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { type BuildOptions, build, type Plugin } from "esbuild";
import { build as buildPage } from "vite";
import {
  BUILT,
  DEVELOPMENT_ENTRY,
  DIST,
  GATEWAY_ENTRY,
  NODE_SITE_ENTRY,
  PLATFORM_WRAPPER_ENTRY,
  PROGRAMS,
  ROOT,
  SITE_ENTRY,
  SUPERVISED_SITE_ENTRY,
  TESTING_ENTRY,
  WORKER_ENTRY,
} from "../../base/layout.ts";
import { compileWorker, englishOnly } from "../../base/runtime/bundle.ts";
import { splitRegion } from "../region/split.ts";

/** Bundled CommonJS libraries load Node's own modules with `require`. */
const REQUIRE =
  'import { createRequire as requireFor } from "node:module"; const require = requireFor(import.meta.url);';

const FOR_NODE = {
  absWorkingDir: ROOT,
  bundle: true,
  format: "esm",
  platform: "node",
  target: "node26",
  // V8 compiles a literal with Unicode sets when it parses the file, but `new RegExp` only when that line runs.
  supported: { "regexp-set-notation": false },
  plugins: [englishOnly],
} satisfies BuildOptions;

const FOR_ANY_RUNTIME = {
  absWorkingDir: ROOT,
  outdir: DIST,
  bundle: true,
  format: "esm",
  platform: "neutral",
  mainFields: ["module", "main"],
} satisfies BuildOptions;

/** Hono's client supports cookies, forms, WebSockets and paths that end in `/index`. No typed route of the API has any of them. */
const withLeanHono: Plugin = {
  name: "with-lean-hono",
  setup: ({ onLoad }) => {
    onLoad({ filter: /hono.dist.utils.cookie\.js$/ }, () => ({ contents: "export let serialize;" }));
    onLoad({ filter: /hono.dist.client.client\.js$/ }, async ({ path }) => ({
      contents: (await readFile(path, "utf8"))
        .replace(/method === "ws"|args\?\.cookie|(?<=if \()args\.form/g, "false")
        .replaceAll("removeIndexString(url)", "url"),
    }));
    // This check is for relative URLs, and ours all begin with `PATHS_ONLY`.
    onLoad({ filter: /hono.dist.client.utils\.js$/ }, async ({ path }) => ({
      contents: (await readFile(path, "utf8")).replaceAll("networkPathRegExp.test(urlString)", "false"),
    }));
  },
};

/** Only insecure pages lack `crypto.randomUUID`, and a Worker's client needs too few ids to draw them in bulk. */
const withNativeIds: Plugin = {
  name: "with-native-ids",
  setup: ({ onLoad }) =>
    onLoad({ filter: /random-ids\.ts$/ }, () => ({ contents: "export const randomUuid = () => crypto.randomUUID();" })),
};

/** It is minified here, because wrangler does not minify by default. wrangler takes over the source map. */
export const WORKER_CLIENT = {
  ...FOR_ANY_RUNTIME,
  entryPoints: { "client/worker": "client/worker.ts" },
  minify: true,
  // wrangler spreads a call over several lines if a line break lies within it, which makes the upload larger.
  lineLimit: 2_000,
  sourcemap: true,
  plugins: [withLeanHono, withNativeIds],
} satisfies BuildOptions;

export async function compileClient(): Promise<void> {
  await build(WORKER_CLIENT);
  await build({
    ...FOR_ANY_RUNTIME,
    entryPoints: { client: "client/index.ts" },
    // Only clients with the option `localRouting` load the router's chunk.
    splitting: true,
    chunkNames: "client/[name]-[hash]",
  });
}

/** Bundles the agent into one file, so that users can copy it to a machine that has nothing but Node. */
export async function compileAgent(): Promise<void> {
  // Finding the deployment of a folder from `mpreg init` needs the code that deploys. This agent gets its URL instead.
  const withoutProjects: Plugin = {
    name: "without-projects",
    setup: ({ onLoad }) =>
      onLoad({ filter: /(project-deployment|wrangler-dev)\.ts$/ }, () => ({
        contents: "export const projectTarget = () => null, developmentTarget = projectTarget;",
      })),
  };
  await build({
    ...FOR_NODE,
    plugins: [...FOR_NODE.plugins, withoutProjects],
    entryPoints: ["infra/cli/agent-main.ts"],
    outfile: join(DIST, "agent.js"),
    banner: { js: `#!/usr/bin/env node\n${REQUIRE}` },
  });
}

/** One file, because a node copies it into its state directory. */
export async function compileNodeSite(): Promise<void> {
  await build({ ...FOR_NODE, entryPoints: [NODE_SITE_ENTRY], outfile: BUILT.nodeSite, banner: { js: REQUIRE } });
}

/** Split into chunks, so that a command loads only its own code. */
export async function compilePrograms(): Promise<void> {
  await build({
    ...FOR_NODE,
    entryPoints: { ...PROGRAMS, testing: "infra/local/testing/index.ts" },
    outdir: BUILT.programs,
    splitting: true,
    banner: { js: REQUIRE },
    // The main file of jsonc-parser hides its imports from bundlers.
    alias: { "jsonc-parser": "jsonc-parser/lib/esm/main.js" },
    // Do not bundle these: esbuild has a native binary, and vite and rolldown are needed only in a git clone.
    external: ["esbuild", "vite", "rolldown"],
  });
}

export async function compileWorkers(): Promise<void> {
  const builtEntry: Plugin = {
    name: "built-entry",
    setup: ({ onResolve }) => onResolve({ filter: /^\.\/index\.ts$/ }, () => ({ path: "./index.js", external: true })),
  };
  await mkdir(dirname(BUILT.worker), { recursive: true });
  await writeFile(BUILT.testing, await compileWorker(TESTING_ENTRY));
  await writeFile(BUILT.worker, await compileWorker(WORKER_ENTRY));
  await writeWithMap(BUILT.siteEntry, SITE_ENTRY);
  await writeFile(BUILT.supervisedSite, await compileWorker(SUPERVISED_SITE_ENTRY));
  await writeWithMap(BUILT.gateway, GATEWAY_ENTRY);
  await writeFile(BUILT.platformWrapper, await compileWorker(PLATFORM_WRAPPER_ENTRY));
  for (const [name, text] of Object.entries((await splitRegion()).files)) {
    const file = join(dirname(BUILT.workerEntry), name);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, text);
  }
  await writeFile(BUILT.developmentEntry, await compileWorker(DEVELOPMENT_ENTRY, { plugins: [builtEntry] }));
}

/** wrangler follows this map when it bundles the file again, so that Cloudflare's stack traces name MPREG's sources. */
async function writeWithMap(outfile: string, entry: string): Promise<void> {
  const built = await compileWorker(entry, { outfile, sourcemap: "inline", sourcesContent: false });
  const [code, map = ""] = new TextDecoder().decode(built).split(/^\/\/# sourceMappingURL=data:.*?,/m);
  await writeFile(outfile, `${code}//# sourceMappingURL=${basename(outfile)}.map\n`);
  await writeFile(`${outfile}.map`, Uint8Array.fromBase64(map));
}

export async function compileConsole(): Promise<void> {
  await buildPage({
    configFile: join(ROOT, "workers/console/vite.config.ts"),
    logLevel: "warn",
    build: { outDir: BUILT.console, license: { fileName: "LICENSES.md" } },
  });
}
