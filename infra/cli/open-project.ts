/** Decides which folder is a command's project. This comes before the parser, because the secrets may set `MPREG_URL`. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { inProject, setProjectFolder } from "../base/project-folder.ts";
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
  const above = STAY.includes(name) || hasFlag("--state-dir") || signsWithOwnKey(own) ? undefined : projectAbove();
  if (above !== undefined && ENTER.includes(name)) process.chdir(above);
  else if (above !== undefined && !OF_FEDERATION.includes(name)) setProjectFolder(above);
  else if (above !== undefined && !hasFlag("--topology") && (await meansProject(own, above))) {
    setProjectFolder(above);
    progress(`using the project in ${above}`);
  }
  const namesEdge =
    ["--url", "--edges"].some(hasFlag) ||
    Boolean(process.env.MPREG_URL?.trim()) ||
    (name === "agent" && hasFlag("--config")) ||
    (name === "verify" && (await hasOperands(own)));
  if (!namesEdge || inProject() === ".") return loadProjectSecrets();
  // The project's token must not go to another edge, and its URL must not replace the edges of a cluster file.
  await loadProjectSecrets(["MPREG_URL", "MPREG_TOKEN"]).catch(tolerateAbove);
}

/** A script that gives `mpreg token` a key must not get a token of the project above instead. */
function signsWithOwnKey([name, second = "issue"]: readonly string[]): boolean {
  const { JWT_SECRET_KEY, MPREG_CONFIG_PATH } = process.env;
  return name === "token" && /^(issue$|-)/.test(second) && Boolean(JWT_SECRET_KEY || MPREG_CONFIG_PATH);
}

/** Another federation must get neither the project's keys nor its state and wrangler files. */
async function meansProject(args: readonly string[], folder: string): Promise<boolean> {
  const [name] = args;
  // A folder that only has a running planet is no project to deploy, but that planet can be updated.
  if (name !== "rolling-update" && !existsSync(join(folder, FEDERATION_FILE))) return false;
  return name === "start" || !(await hasOperands(args));
}

async function hasOperands([name = "", ...args]: readonly string[]): Promise<boolean> {
  const command = (await programFor([name])).commands.find((each) => each.name() === name);
  try {
    return command?.configureOutput({ outputError() {}, writeErr() {} }).parseOptions(args).operands.length !== 0;
  } catch {
    // The real parser reports the mistake.
    return true;
  }
}
