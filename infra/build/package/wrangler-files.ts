/** The package's own wrangler.toml. The one of a clone names TypeScript sources, which the package lacks. */
import { execFile } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { BUILT, DEFAULT_TOPOLOGY, DIST } from "../../base/layout.ts";

/** wrangler runs a build command in its own working directory. With `--config`, that is the project and not this folder. */
const ENTER_PACKAGE = "cd node_modules/mpreg/dist 2>/dev/null; ";

/** Runs the built command, because only built code knows the package's paths. */
export async function writeWranglerFiles(): Promise<void> {
  // Without the file's name, the command would rewrite the files of a project in the clone's folder.
  const args = [join(BUILT.programs, "cli.js"), "plan", "--write", DEFAULT_TOPOLOGY];
  await promisify(execFile)(process.execPath, args, { cwd: DIST });
  const toml = await readFile(BUILT.wranglerToml, "utf8");
  await writeFile(BUILT.wranglerToml, toml.replaceAll('command = "', `$&${ENTER_PACKAGE}`));
}
