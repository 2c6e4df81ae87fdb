/**
 * `wrangler dev` with two files gives only the user's Worker a port. A command therefore reaches the federation as that
 * Worker does, through a service binding, which wrangler connects between its processes.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Fetch } from "../../client/edge-options.ts";
import type { Target } from "../base/api.ts";
import { CommandError, usageError } from "../base/errors.ts";
import { inProject } from "../base/project-folder.ts";
import {
  CF_CONFIG,
  developmentCommand,
  developmentScript,
  REGISTRY,
  REGISTRY_VARIABLE,
  wranglerFolder,
} from "../deploy/repository-files.ts";
import { afterCommand } from "./after-command.ts";
import { nearbyProjectAdvice } from "./project.ts";

const URL_IN_BINDING = "http://localhost";

let opened: Promise<Target> | undefined;

export function developmentTarget(): Promise<Target> {
  opened ??= open();
  return opened;
}

async function open(): Promise<Target> {
  const folder = wranglerFolder();
  const script = developmentScript(folder);
  if (script === undefined)
    throw usageError(
      `--url wrangler works only in the folder in which mpreg init --worker or mpreg plan --write ran${nearbyProjectAdvice()}`,
    );
  if (folder.workerConfig?.endsWith(CF_CONFIG)) process.env[REGISTRY_VARIABLE] ??= inProject(REGISTRY);
  const fetch = await bindTo(script);
  const answer = await fetch(`${URL_IN_BINDING}/health`, {}).catch(() => null);
  await answer?.text();
  if (answer?.headers.get("x-mpreg-authentication") === "none") return { url: URL_IN_BINDING, token: null, fetch };
  throw new CommandError(`wrangler does not run ${script}: start it with ${developmentCommand(folder)}`);
}

async function bindTo(service: string): Promise<Fetch> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-binding-"));
  afterCommand(() => rm(directory, { recursive: true, force: true }));
  const configPath = join(directory, "wrangler.json");
  await writeFile(configPath, JSON.stringify({ services: [{ binding: "EDGE", service }] }));
  // wrangler would ask Cloudflare where this machine is.
  process.env.CLOUDFLARE_CF_FETCH_ENABLED ??= "false";
  // Unlike an import, this keeps wrangler out of the package's bundle.
  const { getPlatformProxy } = createRequire(import.meta.url)("wrangler") as typeof import("wrangler");
  const proxy = await getPlatformProxy<{ EDGE: { fetch: Fetch } }>({
    configPath,
    persist: false,
    remoteBindings: false,
  });
  afterCommand(proxy.dispose);
  return (url, init) => proxy.env.EDGE.fetch(url, init);
}
