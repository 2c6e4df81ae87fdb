/** Reads the federation file and the sites files that a command deploys, and writes the wrangler files for them. */

import { existsSync } from "node:fs";
import { basename, relative, resolve } from "node:path";
import { Option } from "commander";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { CommandError, EXIT, usageError } from "../base/errors.ts";
import { DEFAULT_TOPOLOGY } from "../base/layout.ts";
import { lossesOfRewrite } from "../deploy/changed-deployment.ts";
import { type Deployable, readDeployable } from "../deploy/deployable.ts";
import { type DeployableSites, readDeployableSites } from "../deploy/deployable-sites.ts";
import {
  isWrittenFrom,
  lastWritten,
  unguardedScript,
  wranglerFolder,
  writeRepositoryFiles,
} from "../deploy/repository-files.ts";
import { DEFAULT_STATE_DIR } from "../local/federation-state.ts";
import { InvalidTopology } from "../local/topology.ts";
import { progress } from "./output.ts";
import { commandNamespace, FEDERATION_FILE, projectFederation } from "./project.ts";

export const TOPOLOGY_ARGUMENT = `federation file (default: ${FEDERATION_FILE}, or else the planet in infra/topologies)`;

/** Makes the file's path relative to the repository, so that generated files do not depend on the working directory. */
export async function topologyToDeploy(topology = projectFederation() ?? DEFAULT_TOPOLOGY): Promise<Deployable> {
  if (/^wrangler(\.\w+)?\.toml$|^wrangler\.jsonc?$/.test(basename(topology)))
    throw usageError(`${topology} is a file of wrangler. Expected a federation file, such as ${FEDERATION_FILE}`);
  if (/^[\w-]+$/.test(topology) && !existsSync(topology))
    throw usageError(
      `there is no file ${topology}. Expected a federation file, such as ${FEDERATION_FILE}. For one region, run mpreg deploy --region ID or mpreg regions remove ID. For a copy of a service, see mpreg register and mpreg clusters remove`,
    );
  const deployable = await valid(readDeployable(resolve(topology)));
  return { ...deployable, file: relative(wranglerFolder().directory, deployable.file) };
}

export function sitesOption(description: string): Option {
  return new Option("--sites <file...>", description);
}

export async function sitesToDeploy(
  files: readonly string[] | undefined,
  federation: Federation,
): Promise<DeployableSites | null> {
  return files === undefined ? null : valid(readDeployableSites(files, federation, await commandNamespace()));
}

async function valid<T>(reading: Promise<T>): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    if (error instanceof InvalidTopology) throw new CommandError(error.message, EXIT.usage, { errors: error.errors });
    throw error;
  }
}

/** Without this, the next `wrangler deploy` would undo what `mpreg` has uploaded. */
export async function refreshWranglerFiles(deployable: Deployable, account: string): Promise<void> {
  if (isWrittenFrom(deployable, wranglerFolder())) await writeWranglerFiles(deployable, account);
}

export async function writeWranglerFiles(deployable: Deployable, account?: string): Promise<void> {
  const folder = wranglerFolder();
  const stateDir = resolve(folder.directory, DEFAULT_STATE_DIR);
  const losses = await lossesOfRewrite(deployable.federation, await lastWritten(folder), stateDir);
  for (const file of await writeRepositoryFiles(deployable, folder, account)) progress(`wrote ${file}`);
  for (const loss of losses) progress(`warning: an upload may leave data behind: ${loss}`);
  const exposed = deployable.obstacles.length === 0 && unguardedScript(folder);
  if (exposed)
    progress(
      `warning: until the next upload, wrangler delete and wrangler secret act on ${exposed} if they lack --env`,
    );
}
