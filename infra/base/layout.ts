/**
 * Locates the product's own files. A git clone runs the TypeScript sources. An installed package runs `dist/`, because
 * Node does not run TypeScript below `node_modules`. Packaged code must use these paths instead of its own.
 */
import { existsSync, realpathSync } from "node:fs";
import { dirname, join, relative } from "node:path";

export const IS_BUILT = import.meta.filename.endsWith(".js");

/** The folder with package.json. Both `infra/base/` and `dist/programs/` are two levels below it. */
export const ROOT = join(import.meta.dirname, "../..");

/** The source of each program that runs as a process of its own. The package contains every program that is listed here. */
export const PROGRAMS = {
  cli: "infra/cli/main.ts",
  backend: "infra/local/backend.ts",
  gate: "infra/base/gate/main.ts",
  "caddy-keeper": "addons/servers/node/caddy/main.ts",
  wan: "infra/local/wan/main.ts",
  "test-supervisor": "infra/local/testing/supervisor.ts",
  "before-wrangler": "infra/deploy/before-wrangler.ts",
  "health-check": "infra/build/package/health-check.ts",
} as const;

export type Program = keyof typeof PROGRAMS;

export const DEFAULT_TOPOLOGY = join(ROOT, "infra/topologies/planet.yaml");

export const DIST = join(ROOT, "dist");

/** Holds the builds of a clone until their sources change. */
export const BUILD_CACHE = join(ROOT, "node_modules/.cache/mpreg-bundles");

export const BUILT = {
  programs: join(DIST, "programs"),
  console: join(DIST, "console"),
  /** The complete bundle, which workerd runs directly. */
  worker: join(DIST, "worker/complete.js"),
  /** The main module for deployments. `BUNDLED_MODULE` imports `./federation.json`, unless an upload replaces it. */
  workerEntry: join(DIST, "worker/index.js"),
  developmentEntry: join(DIST, "worker/development.js"),
  platformWrapper: join(DIST, "worker/platform-wrapper.js"),
  testing: join(DIST, "worker/testing.js"),
  siteEntry: join(DIST, "worker/site.js"),
  /** The complete bundle of a local planet's site process. */
  supervisedSite: join(DIST, "worker/supervised-site.js"),
  /** The complete bundle of a node's site process. */
  nodeSite: join(DIST, "programs/site.js"),
  gateway: join(DIST, "worker/gateway.js"),
  wranglerToml: join(DIST, "wrangler.toml"),
} as const;

export const WORKER_ENTRY = IS_BUILT ? BUILT.workerEntry : join(ROOT, "workers/index.ts");
/** The module of a region's script that holds the federation, relative to the script's folder. */
export const BUNDLED_MODULE = "modules/bundled.js";
export const DEVELOPMENT_ENTRY = IS_BUILT ? BUILT.developmentEntry : join(ROOT, "workers/development.ts");
export const SITE_ENTRY = IS_BUILT ? BUILT.siteEntry : join(ROOT, "workers/site/index.ts");
export const SUPERVISED_SITE_ENTRY = join(ROOT, "workers/site/supervised.ts");
export const NODE_SITE_ENTRY = join(ROOT, "addons/servers/node/site/main.ts");
export const GATEWAY_ENTRY = IS_BUILT ? BUILT.gateway : join(ROOT, "addons/tunnels/gateway/index.ts");
export const TESTING_ENTRY = join(ROOT, "infra/local/testing/in-runtime/index.ts");
export const PLATFORM_WRAPPER_ENTRY = join(ROOT, "infra/local/platform/wrapper.ts");

/** The file to give to `node`. */
export function programFile(program: Program): string {
  return IS_BUILT ? join(BUILT.programs, `${program}.js`) : join(ROOT, PROGRAMS[program]);
}

/**
 * The path from `directory` to one of the package's files, for a file that users commit. It leads through
 * `node_modules/mpreg`, because pnpm keeps the package itself in a folder whose name changes with each update.
 */
export function lastingPath(directory: string, file: string): string {
  for (let above = directory; IS_BUILT && !directory.startsWith(DIST); above = dirname(above)) {
    const link = join(above, "node_modules/mpreg");
    if (existsSync(link) && realpathSync(link) === ROOT) return relative(directory, join(link, relative(ROOT, file)));
    if (above === dirname(above)) break;
  }
  return relative(directory, file);
}

/** In the user's folder, after `mpreg init --server`. */
export const ROSTER_FILE = "mpreg-servers.json";
/** On a server, after `mpreg join --install`. */
export const INSTALLED_FILE = "/etc/mpreg/server.join";

/** The advice for a folder whose roster is missing or outdated. */
export const CURRENT_ROSTER = `Get the current ${ROSTER_FILE}, which git ignores, or see "Share or lose the folder" in docs/sites/OWN-SITES.md`;

/** zod imports all its translations under the name `all`. Bundlers get `english` instead, which only a clone has. */
export const ZOD_LOCALES = {
  all: "../locales/index.js",
  english: join(ROOT, "node_modules/zod/v4/locales/en.js"),
} as const;

/** The file in a user's folder that holds the federation's secrets. */
export const SECRETS_FILE = "mpreg-secrets.env";
