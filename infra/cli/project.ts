/** The folder that `mpreg init` has written. Commands that run in it, or below it, find its files, secrets and deployment. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { CommandError, usageError } from "../base/errors.ts";
import { CURRENT_ROSTER, ROSTER_FILE, SECRETS_FILE } from "../base/layout.ts";
import { inProject, nearestFolderWith } from "../base/project-folder.ts";
import { quoted } from "../base/quoted.ts";
import { readText, UnusablePath } from "../base/runtime/files.ts";
import { isAlive } from "../base/runtime/processes.ts";
import { entriesOf } from "../base/wrangler/folders.ts";
import { parseSecrets } from "../deploy/secrets-file.ts";
import { DEFAULT_STATE_DIR, federationFile } from "../local/federation-state.ts";
import { progress } from "./output.ts";

export const FEDERATION_FILE = "mpreg-federation.yaml";
export const SITES_FILE = "sites.yaml";
export { SECRETS_FILE };

const PROJECT_FILES = [FEDERATION_FILE, ROSTER_FILE];
const MOST_NAMED = 3;
/** Commands have run in a folder with one of these, so it keeps its own state and keys. */
const OWN_FILES = [DEFAULT_STATE_DIR, SECRETS_FILE, "wrangler.federation.json"];

/** Returns the folder above the working directory that has the project, or a running planet. */
export function projectAbove(): string | undefined {
  const folder = nearestFolderWith([...PROJECT_FILES, ...OWN_FILES]);
  if (folder === undefined || folder === ".") return undefined;
  const isProject = [...PROJECT_FILES, federationFile(DEFAULT_STATE_DIR)].some((name) =>
    existsSync(join(folder, name)),
  );
  return isProject ? folder : undefined;
}

/** Names a project that the command has not used, as a further line of an error. It is empty if there is none. */
export function nearbyProjectAdvice(): string {
  if (projectFederation() || hasServers()) return "";
  // A Worker and its federation may have separate folders.
  const inside = (above: string): string[] => entriesOf(above).map(({ name }) => join(above, name));
  const isProject = (folder: string): boolean => PROJECT_FILES.some((name) => existsSync(join(folder, name)));
  const nearest = [[nearestFolderWith(PROJECT_FILES) ?? "..", ...inside(".")], inside("..")]
    .map((folders) => folders.filter(isProject))
    .find((folders) => folders.length > 0);
  if (nearest === undefined || nearest.length > MOST_NAMED) return "";
  return `\nIf you mean the project in ${nearest.map((folder) => quoted(folder)).join(" or ")}, run the command there`;
}

/** `wrangler dev` keeps the id of its process beside its temporary files. */
export async function runsWranglerDev(): Promise<boolean> {
  const folder = inProject(".wrangler/tmp");
  const files = projectFederation() ? entriesOf(folder).filter(({ name }) => /^dev-.*\.pid$/.test(name)) : [];
  const pids = await Promise.all(files.map(({ name }) => readFile(join(folder, name), "utf8").catch(() => "")));
  return pids.map(Number).some((pid) => pid > 0 && isAlive(pid));
}

export function defaultStateDir(): string {
  return inProject(DEFAULT_STATE_DIR);
}

function existing(name: string): string | undefined {
  return existsSync(inProject(name)) ? inProject(name) : undefined;
}

/** Undefined outside a project. */
export function projectFederation(): string | undefined {
  return existing(FEDERATION_FILE);
}

/** The `commands.namespace` of the nearest federation file. It also holds in a subfolder that has its own state. */
export async function commandNamespace(): Promise<string | undefined> {
  const folder = nearestFolderWith(PROJECT_FILES);
  const file = folder && join(folder, FEDERATION_FILE);
  // A command that is given its edge and its token must work even if it may not read the file.
  const text = file === undefined ? "" : await readText(file).catch(() => "");
  if (file === undefined || !/^[^#\n]*\bcommands\b/m.test(text)) return undefined;
  // Imported lazily, because most commands need no parser.
  const { parseCommandsSection } = await import("../../hub-core/base/config/commands-section.ts");
  const { formatError } = await import("../../hub-core/base/config/config-error.ts");
  const read = parseCommandsSection(text, process.env);
  if (read.ok) return read.value.namespace;
  throw usageError(read.errors.map((error) => formatError(error, file)).join("\n"));
}

export function hasServers(): boolean {
  return existing(ROSTER_FILE) !== undefined;
}

export function projectSites(): string | undefined {
  return projectFederation() || hasServers() ? existing(SITES_FILE) : undefined;
}

/** A git clone of a folder with servers has only its sites file. Advice to start a planet would mislead there. */
export async function refuseClone(): Promise<void> {
  if (!hasServers() && (await readFile(SITES_FILE, "utf8").catch(() => "")).includes(".node.internal"))
    throw usageError(`this folder lacks the keys of its servers. ${CURRENT_ROSTER}`);
}

/** Adds the project's secrets to the environment. A variable that is already set wins, so that CI needs no file. */
export async function loadProjectSecrets(except: readonly string[] = []): Promise<void> {
  const file = existing(SECRETS_FILE);
  if (file === undefined) return;
  const { values, errors, warnings } = parseSecrets(await readText(file), process.env);
  if (errors.length > 0) throw usageError(errors.map((error) => `${file}:${error}`).join("\n"));
  for (const warning of warnings) progress(`warning: ${file}:${warning}`);
  for (const [name, value] of values) if (value && !except.includes(name)) process.env[name] = value;
}

/** A script in a subfolder that names its edge needs no project. A fault in the project's files is only a warning there. */
export function tolerateAbove(error: unknown): null {
  if (inProject() === "." || !(error instanceof CommandError || error instanceof UnusablePath)) throw error;
  progress(`warning: ${error.message}`);
  return null;
}
