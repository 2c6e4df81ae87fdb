/** The files that `mpreg plan --write` writes for users who run wrangler themselves. */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { quoted } from "../cli/shell.ts";
import { readText, UnusablePath } from "../local/files.ts";
import { IS_BUILT, programFile, ROOT } from "../package/layout.ts";
import type { Deployable } from "./deployable.ts";
import { isWrittenByMpreg, renderWranglerToml } from "./wrangler-toml.ts";

/** The clone, or the project that has installed the package. */
export const REPOSITORY = IS_BUILT ? process.cwd() : ROOT;

const FEDERATION = IS_BUILT ? "wrangler.federation.json" : "durable-objects/deployment/federation.json";

/** Returns file contents, keyed by path within the repository. */
export function repositoryFiles(deployable: Deployable): Readonly<Record<string, string>> {
  // In a clone, npm supplies a Node that runs TypeScript.
  const command = IS_BUILT
    ? `node ${quoted(relative(REPOSITORY, programFile("before-wrangler")))}`
    : "npm run --silent before-wrangler";
  return {
    [FEDERATION]: `${JSON.stringify(deployable.bundled, null, 2)}\n`,
    "wrangler.toml": renderWranglerToml(deployable, { directory: REPOSITORY, federation: FEDERATION, command }),
  };
}

export async function writeRepositoryFiles(deployable: Deployable): Promise<string[]> {
  const config = join(REPOSITORY, "wrangler.toml");
  if (existsSync(config) && !isWrittenByMpreg(await readText(config)))
    throw new UnusablePath(`${config} was not written by mpreg: rename it, or run this command in another folder`);
  const files = Object.entries(repositoryFiles(deployable));
  await Promise.all(files.map(([path, text]) => writeFile(join(REPOSITORY, path), text)));
  return files.map(([path]) => path);
}
