/** Decides which folder is a command's project. This comes before the parser, because the secrets may set `MPREG_URL`. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setProjectFolder } from "../base/project-folder.ts";
import { progress } from "./output.ts";
import { programFor } from "./program.ts";
import { FEDERATION_FILE, loadProjectSecrets, projectAbove, tolerateAbove } from "./project.ts";

/** These commands set up the working directory itself. */
const STAY = ["init", "start-node", "join"];
/** These commands take no path, and rewrite the files of the servers. They therefore run in the project's folder. */
const ENTER = ["servers", "rotate-key"];
/** These commands take a federation file, which defaults to the project's. */
const OF_FEDERATION = ["start", "plan", "deploy", "rolling-update", "destroy"];

export async function openProject(args: readonly string[]): Promise<void> {
  const own = args.slice(0, args.includes("--") ? args.indexOf("--") : undefined);
  const hasFlag = (flag: string): boolean => own.some((arg) => arg.split("=")[0] === flag);
  const [name = ""] = own;
  const above = STAY.includes(name) || hasFlag("--state-dir") ? undefined : projectAbove();
  if (above !== undefined && ENTER.includes(name)) process.chdir(above);
  else if (above !== undefined && !OF_FEDERATION.includes(name)) setProjectFolder(above);
  else if (above !== undefined && !hasFlag("--topology") && (await meansProject(own, above))) {
    setProjectFolder(above);
    progress(`using the project in ${above}`);
  }
  const namesEdge = hasFlag("--url") || Boolean(process.env.MPREG_URL?.trim());
  await (namesEdge ? loadProjectSecrets().catch(tolerateAbove) : loadProjectSecrets());
}

/** Another federation must get neither the project's keys nor its state and wrangler files. */
async function meansProject([name, ...args]: readonly string[], folder: string): Promise<boolean> {
  if (name === "start") return existsSync(join(folder, FEDERATION_FILE));
  const command = (await programFor([name ?? ""])).commands.find((each) => each.name() === name);
  try {
    return command?.configureOutput({ outputError() {}, writeErr() {} }).parseOptions(args).operands.length === 0;
  } catch {
    // The real parser reports the mistake.
    return false;
  }
}
