/** The folder that `mpreg init` has written. Commands that run in it find its files, secrets and deployment. */
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { usageError } from "../base/errors.ts";
import { CURRENT_ROSTER, ROSTER_FILE, SECRETS_FILE } from "../base/layout.ts";
import { readText } from "../base/runtime/files.ts";
import { progress } from "./output.ts";
import { parseSecrets } from "./secrets-file.ts";

export const FEDERATION_FILE = "mpreg-federation.yaml";
export const SITES_FILE = "sites.yaml";
export { SECRETS_FILE };

/** Undefined outside a project. */
export function projectFederation(): string | undefined {
  return existsSync(FEDERATION_FILE) ? FEDERATION_FILE : undefined;
}

/** The `commands.namespace` of the project's federation file. */
export async function commandNamespace(): Promise<string | undefined> {
  const file = projectFederation();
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
  return existsSync(ROSTER_FILE);
}

export function projectSites(): string | undefined {
  return (projectFederation() || hasServers()) && existsSync(SITES_FILE) ? SITES_FILE : undefined;
}

/** A git clone of a folder with servers has only its sites file. Advice to start a planet would mislead there. */
export async function refuseClone(): Promise<void> {
  if (!hasServers() && (await readFile(SITES_FILE, "utf8").catch(() => "")).includes(".node.internal"))
    throw usageError(`this folder lacks the keys of its servers. ${CURRENT_ROSTER}`);
}

/** Adds the project's secrets to the environment. A variable that is already set wins, so that CI needs no file. */
export async function loadProjectSecrets(): Promise<void> {
  if (!existsSync(SECRETS_FILE)) return;
  const { values, errors, warnings } = parseSecrets(await readText(SECRETS_FILE), process.env);
  if (errors.length > 0) throw usageError(errors.map((error) => `${SECRETS_FILE}:${error}`).join("\n"));
  for (const warning of warnings) progress(`warning: ${SECRETS_FILE}:${warning}`);
  for (const [name, value] of values) if (value) process.env[name] = value;
}
