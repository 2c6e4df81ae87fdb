/** Finds the secrets that wrangler would publish now. Their files may be older than the Worker's configuration. */

import { closeSync, existsSync, openSync, readSync } from "node:fs";
import { basename, join } from "node:path";
import { inProject } from "../project-folder.ts";
import { entriesOf, shownPath, statOf } from "./folders.ts";
import { ASSETS_IGNORE, isDeployable, matcher, publishedFiles } from "./published-files.ts";
import { type PublishedFolder, publishedFolders } from "./published-folders.ts";
import { OTHER_FOLDER, SECRET_NAMES } from "./secret-files.ts";

/** Users choose the names of backups and of discarded logs, so these are known by their beginning. */
const SAVED_DATA = /^\{("format":"mpreg-backup|\n {2}"group": "[^"]*",\n {2}"logs":)/;
const LOCAL_KEYS = /^\{\n {2}"userKey": "\w+",\n {2}"peerKey":/;
/** Templates and pages may be named after a file with secrets. */
const ABOUT_SECRETS = /\.(example|sample|template|html|md)$/;
const HEAD_BYTES = 256;
const NAMED_IN_WARNING = 5;

/** Returns a warning for each published folder near this one that has secrets. */
export function exposureWarnings(near = inProject()): string[] {
  return publishedFolders([near]).flatMap((folder) => {
    const exposed = isDeployable(folder) ? secretsIn(folder) : [];
    if (exposed.length === 0) return [];
    const more = exposed.length > NAMED_IN_WARNING ? ` and ${exposed.length - NAMED_IN_WARNING} more` : "";
    const remedy =
      folder.kind === "assets" ? `List them in ${shownPath(join(folder.path, ASSETS_IGNORE))}` : OTHER_FOLDER;
    return [
      `${shownPath(folder.config)} publishes secrets: ${exposed.slice(0, NAMED_IN_WARNING).join(", ")}${more}. ${remedy}. ` +
        'If you have deployed it, replace them, as "If a secret was published" in docs/operation/SECURITY.md explains',
    ];
  });
}

/** A state directory is named as a whole, because its databases and logs hold secrets too. */
function secretsIn(folder: PublishedFolder): string[] {
  const hasSecretName = matcher(SECRET_NAMES);
  const isSecretName = (name: string): boolean => hasSecretName(name) && !ABOUT_SECRETS.test(name);
  const stateDirectories: string[] = [];
  const exposed = new Set<string>();
  for (const { route, path } of publishedFiles(folder)) {
    const within = stateDirectories.find((directory) => route.startsWith(directory));
    if (route.endsWith("/")) {
      if (within === undefined && isStateDirectory(path)) stateDirectories.push(route);
    } else if (within !== undefined) exposed.add(within);
    else if (isSecretName(basename(route)) || isSecretName(basename(path)) || isSecretContent(headOf(path)))
      exposed.add(route);
  }
  return [...exposed];
}

function isSecretContent(head: string): boolean {
  return SAVED_DATA.test(head) || LOCAL_KEYS.test(head);
}

/** A planet leaves its keys, a node its hub's folder, and an agent the services of Consul. */
function isStateDirectory(path: string): boolean {
  return (
    LOCAL_KEYS.test(headOf(join(path, "secrets.json"))) ||
    entriesOf(join(path, "node-state")).some(({ name }) => existsSync(join(path, "node-state", name, "storage"))) ||
    (basename(path) === ".mpreg" && entriesOf(path).some(({ name }) => name.startsWith("consul-")))
  );
}

/** Empty if the file cannot be read. */
function headOf(path: string): string {
  if (!statOf(path)?.isFile()) return "";
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    const head = Buffer.alloc(HEAD_BYTES);
    return head.toString("utf8", 0, readSync(descriptor, head));
  } catch {
    return "";
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}
