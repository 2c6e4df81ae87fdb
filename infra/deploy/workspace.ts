/** Writes the files for a deployment: wrangler.toml and the bundled federation. */
import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buildConsole } from "../console/build.ts";
import { bundleWorker } from "../local/bundle.ts";
import type { Deployable } from "./deployable.ts";
import { renderWranglerToml } from "./wrangler-toml.ts";

export interface Workspace {
  readonly config: string;
  /** Hash of the code, the console and the federation. */
  readonly build: string;
}

const BUILD_LENGTH = 12;

export async function writeWorkspace(deployable: Deployable, stateDir: string): Promise<Workspace> {
  const directory = join(stateDir, "deploy", deployable.federation.name);
  const [{ hash }, { page }] = await Promise.all([bundleWorker(directory), buildConsole()]);
  const json = JSON.stringify(deployable.bundled, null, 2);
  const build = createHash("sha256").update(hash).update(page).update(json).digest("hex").slice(0, BUILD_LENGTH);
  const toml = renderWranglerToml(deployable, { directory, federation: "federation.json", build });
  const config = join(directory, "wrangler.toml");
  await Promise.all([writeFile(join(directory, "federation.json"), `${json}\n`), writeFile(config, toml)]);
  return { config, build };
}
