/** Command lines for people to paste. */
import { quoted } from "../base/quoted.ts";
import { defaultStateDir } from "./project.ts";

/**
 * A command for the planet whose state is in `stateDir`, as the user named it. A clone has no `mpreg` on the PATH, so it needs npx.
 * Without `--no-install`, npx in another directory would download whatever is published under that name.
 */
export function mpregLine(args: string, stateDir: string): string {
  return `npx --no-install mpreg ${args}${stateDir === defaultStateDir() ? "" : ` --state-dir ${quoted(stateDir)}`}`;
}
