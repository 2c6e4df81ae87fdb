/** Writes the files for a deployment: wrangler.toml and the bundled federation. */
import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bundleWorker } from "../base/runtime/bundle.ts";
import { buildConsole } from "../build/console/build.ts";
import type { Deployable } from "./deployable.ts";
import { hasOwnSettings, withOwnSettings } from "./own-settings.ts";
import { readEditedConfig } from "./repository-files.ts";
import { renderWranglerToml } from "./wrangler-toml.ts";

export interface Workspace {
  readonly config: string;
  /** Hash of the code, the console, the federation and the user's wrangler.toml. */
  readonly build: string;
}

const BUILD_LENGTH = 12;
/** A dry run writes this file too. `federation.json` beside it records what was really deployed. */
export const BUNDLED = "bundled.json";

export async function writeWorkspace(
  deployable: Deployable,
  stateDir: string,
  warn: (line: string) => void,
): Promise<Workspace> {
  const directory = join(stateDir, "deploy", deployable.federation.name);
  const [{ hash }, { page }] = await Promise.all([bundleWorker(directory), buildConsole()]);
  const json = JSON.stringify(deployable.bundled, null, 2);
  const edited = await readEditedConfig(deployable);
  // Another federation must not take over these routes or this account.
  const own = edited?.federation === deployable.federation.name ? edited : null;
  if (edited && !own && hasOwnSettings(edited))
    warn(
      `warning: your routes and other settings in ${edited.file} are ignored, because it was written for the federation ${edited.federation}. To use them for ${deployable.federation.name}, first run npx --no-install mpreg plan FILE --write`,
    );
  const identity = createHash("sha256")
    .update(hash)
    .update(page)
    .update(json)
    .update(JSON.stringify(own?.edited ?? null));
  const build = identity.digest("hex").slice(0, BUILD_LENGTH);
  const toml = withOwnSettings(renderWranglerToml(deployable, { directory, federation: BUNDLED, build }), own);
  const config = join(directory, "wrangler.toml");
  await Promise.all([writeFile(join(directory, BUNDLED), `${json}\n`), writeFile(config, toml)]);
  return { config, build };
}
