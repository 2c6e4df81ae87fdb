/** Hides the secrets of a project's folder from git and from wrangler. Call these before the secrets are written. */
import { appendFile, readFile } from "node:fs/promises";
import { ROSTER_FILE, SECRETS_FILE } from "../base/layout.ts";
import { exposureWarnings } from "../base/wrangler/published-secrets.ts";
import { hideFromAssets, hideSecretFiles, JOIN_FILES } from "../base/wrangler/secret-files.ts";
import { DEFAULT_STATE_DIR } from "../local/federation-state.ts";
import { progress } from "./output.ts";

/** How the folder's federation is run: by wrangler or beside a Worker, for a site on Cloudflare, or on own servers. */
type ProjectKind = "wrangler" | "site" | "servers";

const SERVER_SECRETS = [SECRETS_FILE, ROSTER_FILE, "*.join"];
const OWN_PATTERNS: Readonly<Record<ProjectKind, readonly string[]>> = {
  wrangler: ["mpreg-verify.json", "*.backup", ".wrangler/", "node_modules/"],
  site: ["mpreg-verify.json"],
  servers: [`*${ROSTER_FILE}*`, ...JOIN_FILES],
};
/** The federation's other files hold no secret, but a site's visitors have no use for them. */
const NO_ASSETS = ["*mpreg*", "wrangler.federation.json"];

/** Returns the files that have changed, with their purposes. A refusal changes none. */
export async function hideProjectSecrets(kind: ProjectKind): Promise<Map<string, string>> {
  // These include editors' copies, the drafts of interrupted writes, the manual's key for backups, and what `keep-log` saves.
  const shared = [SECRETS_FILE, `*${SECRETS_FILE}?*`, `${DEFAULT_STATE_DIR}/`, "backup.key", "discarded*.json"];
  const patterns = [...shared, ...OWN_PATTERNS[kind]];
  warnOfPublishedSecrets();
  const changed = await hideFromAssets({
    secrets: kind === "servers" ? SERVER_SECRETS : [SECRETS_FILE],
    patterns: kind === "wrangler" ? [...patterns, ...NO_ASSETS] : patterns,
    mayBePublished: kind === "wrangler",
  });
  const written = new Map(changed.map((file) => [file, "hides the secrets from static assets"]));
  if (await ignoreInGit(patterns)) written.set(".gitignore", "hides the secrets from git");
  return written;
}

/** For the commands whose summary does not list the ignore files. Users do not expect a change of `.assetsignore`. */
export async function hideAndReport(kind: ProjectKind): Promise<void> {
  for (const [file, purpose] of await hideProjectSecrets(kind))
    if (file !== ".gitignore") progress(`wrote ${file}: ${purpose}`);
}

/** For the commands that give an existing folder of servers new keys. */
export function hideServerSecrets(): Promise<void> {
  warnOfPublishedSecrets();
  return hideSecretFiles(SERVER_SECRETS, progress);
}

function warnOfPublishedSecrets(): void {
  for (const warning of exposureWarnings()) progress(`warning: ${warning}`);
}

/** Appends the patterns that `.gitignore` lacks. Returns false if it has them all. */
async function ignoreInGit(patterns: readonly string[]): Promise<boolean> {
  const text = await readFile(".gitignore", "utf8").catch(() => "");
  const lines = text.split(/\r?\n/);
  const missing = patterns.filter((pattern) => !lines.includes(pattern) && !lines.includes(pattern.replace(/\/$/, "")));
  if (missing.length > 0) await appendFile(".gitignore", `${/[^\n]$/.test(text) ? "\n" : ""}${missing.join("\n")}\n`);
  return missing.length > 0;
}
