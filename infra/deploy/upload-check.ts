/** Applies the checks of `mpreg deploy` to a region that the user uploads with wrangler. */

import { basename, join } from "node:path";
import { parse, TomlError, type TomlTable } from "smol-toml";
import { scriptOf } from "../../hub-core/base/config/index.ts";
import type { Environment } from "../../hub-core/base/config/variables.ts";
import { acceptsLosses } from "../../lib/losses.ts";
import { SECRETS_FILE } from "../base/layout.ts";
import { olderReleaseRefusal } from "../base/older-release.ts";
import { readText, writeJson, writeWhole } from "../base/runtime/files.ts";
import { exposureWarnings } from "../base/wrangler/published-secrets.ts";
import { withGuard } from "./account-guard.ts";
import { changedDefaults } from "./changed-defaults.ts";
import {
  deployedNow,
  lossAdvice,
  lossesOf,
  previousDeployment,
  recordDeployment,
  UNNOTICED,
} from "./changed-deployment.ts";
import { AccountProblem } from "./cloudflare-api.ts";
import { bindCopy, chooseCopy, declaredCopy, edgeOwner, type KvSettings } from "./copy-namespaces.ts";
import type { Deployable } from "./deployable.ts";
import { healthToken } from "./health-token.ts";
import { findAccount } from "./login.ts";
import { unguardedScript, type WranglerFolder } from "./repository-files.ts";
import { readSecrets, recordKeys, secretsRefusal } from "./uploaded-secrets.ts";
import { secretsThere, WranglerFailed } from "./wrangler.ts";
import type { WranglerCall } from "./wrangler-call.ts";

export interface Upload {
  readonly call: WranglerCall;
  readonly folder: WranglerFolder;
  readonly env: Environment;
  readonly stateDir: string;
  readonly warn: (line: string) => void;
}

const REMEDIES = {
  toAsk: "To let mpreg ask them, give --secrets-file or export the users' key.",
  toGoOn: "put MPREG_LEAVE_BEHIND=1 before this command",
};

/** Returns the reason why wrangler must not go on, or null. An upload that may go on is recorded in the state directory. */
export async function uploadRefusal(deployable: Deployable, upload: Upload): Promise<string | null> {
  const { call, folder, env, stateDir, warn } = upload;
  for (const warning of exposureWarnings(folder.directory)) warn(`warning: ${warning}`);
  if (deployable.obstacles.length > 0) {
    const reason = [
      "The regions could not reach each other. Missing:",
      ...deployable.obstacles.map((obstacle) => `  ${obstacle}`),
      "Correct your federation file, and then run npx --no-install mpreg plan FILE --write",
    ].join("\n");
    if (!call.isDryRun) return reason;
    warn(`Only a dry run works. ${reason}`);
    return null;
  }
  const secrets = await readSecrets(call, env, folder.workerConfig ? folder.directory : null);
  // Later uploads name no secrets, but the running regions list their hubs only for a token.
  const known =
    secrets ?? (await readSecrets({ ...call, secretsFile: join(folder.directory, SECRETS_FILE) }, env, null));
  const refusal =
    (secrets && (await secretsRefusal(deployable, secrets, stateDir))) ??
    (await dataRefusal(deployable, { ...upload, env: { ...env, ...known?.values } })) ??
    (await namespaceRefusal(deployable, upload));
  if (refusal !== null || call.isDryRun) return refusal;
  if (secrets) await recordKeys(deployable, secrets.region, secrets.values, stateDir);
  await recordDeployment(deployable, stateDir);
  return null;
}

/**
 * Guards the wrangler file before the region exists. wrangler has read the file by now, so the upload is not affected.
 */
export async function guardFile(deployable: Deployable, { call, folder, warn }: Upload): Promise<void> {
  const script = unguardedScript(folder);
  const name = basename(folder.config);
  if (script === undefined || call.isDryRun || basename(call.config ?? name) !== name) return;
  const risk = `warning: wrangler delete and wrangler secret act on ${script} if they lack --env. To prevent that,`;
  const text = (await readText(folder.config)).replaceAll("\r\n", "\n");
  // With a flag that selects the account, only wrangler knows which one it is.
  const account =
    parse(text).account_id ??
    (call.hasOwnAccount ? null : await findAccount(deployable, warn, call).catch(() => null))?.id;
  if (typeof account !== "string") return warn(`${risk} add your account_id at the top of ${name}`);
  const [topLevel = ""] = text.split(/^\[/m);
  const rest = topLevel.replace(/^account_id *=.*\n/m, "") + text.slice(topLevel.length);
  await writeWhole(folder.config, withGuard(rest, account));
  warn(`wrote the account into ${name}, so that wrangler reaches a region only with --env. Commit that file`);
}

async function dataRefusal(deployable: Deployable, upload: Upload): Promise<string | null> {
  const { federation } = deployable;
  const { call, env, stateDir, warn } = upload;
  const previous = await previousDeployment(federation, stateDir);
  if (call.isDryRun) {
    for (const loss of lossesOf(federation, { previous, listed: null })) warn(`warning: ${loss}`);
    return null;
  }
  const undeployed = await undeployedRegions(deployable, upload);
  const deployed = await deployedNow(federation, { previous, undeployed, token: healthToken(deployable, env) });
  const tooOld = olderReleaseRefusal(deployed.versions ?? []);
  if (tooOld !== null) return tooOld;
  const losses = [...(await renamedScript(deployable, upload)), ...lossesOf(federation, deployed)];
  const leavesBehind = /^(1|true|yes)$/i.test(env.MPREG_LEAVE_BEHIND ?? "");
  if (losses.length > 0 && !leavesBehind)
    return `This upload would leave data behind:\n${lossAdvice(losses, deployed, REMEDIES)}`;
  const isUnknown = deployed.listed === null && deployed.previous === null;
  // A script alone proves no hubs, because `wrangler secret put` creates one before the first upload.
  const isRunning = deployed.answering?.includes(call.region ?? "");
  if (isUnknown && isRunning && !leavesBehind && !acceptsLosses(env))
    return `${call.region} is running, but ${UNNOTICED} ${REMEDIES.toAsk} To go on in any case, put MPREG_CONFIRM=0 before this command.`;
  for (const loss of losses) warn(`left behind: ${loss}`);
  for (const change of changedDefaults(federation, deployed)) warn(`warning: ${change}`);
  if (isUnknown && undeployed.length < federation.regions.length) warn(`warning: ${UNNOTICED} ${REMEDIES.toAsk}`);
  return null;
}

/**
 * Keeps wrangler from creating a region's KV namespace outside its jurisdiction. wrangler has read its file by now, so
 * the id of the right namespace counts only from the next call on.
 */
async function namespaceRefusal(deployable: Deployable, { call, folder, warn }: Upload): Promise<string | null> {
  const region = deployable.federation.regions.find(({ id }) => id === call.region);
  if (!region?.jurisdiction || call.isDryRun) return null;
  const { id, jurisdiction } = region;
  const config = call.config ?? folder.config;
  const settings: KvSettings = parse(await readText(config));
  const declared = declaredCopy(settings, id);
  if (!declared) return null;
  const owner = { ...edgeOwner(region), script: call.name ?? settings.env?.[id]?.name ?? scriptOf(id) };
  // With a flag that selects the account, only wrangler knows which one it is.
  const account = call.hasOwnAccount ? null : await findAccount(deployable, warn, call).catch(() => null);
  if (account === null) {
    if (declared.id === undefined)
      warn(
        `warning: the account of this call is unknown. At a first upload, wrangler creates the KV namespace of ${id} outside ${jurisdiction}. To check it, run npx --no-install mpreg plan`,
      );
    return null;
  }
  try {
    const choice = await chooseCopy(account, owner, declared.id);
    if (choice.warning) warn(`warning: ${choice.warning}`);
    if (choice.action === "keep") return null;
    const name = basename(config);
    if (choice.action === "omit")
      return `Delete the binding EDGE_COPY of ${id} from ${name}, and run this command again.`;
    const [bound] = await bindCopy(account, owner, choice, []);
    const found = `The KV namespace of ${id} has the id ${bound?.id}`;
    const edited = withCopyId(await readText(config), id, bound?.id ?? "");
    if (edited === null)
      return `${found}. Give that id to its binding EDGE_COPY in ${name}, and run this command again.`;
    await writeWhole(config, edited);
    return `${found}, which is now in ${name}. Commit that file, and run this command again.`;
  } catch (error) {
    if (!(error instanceof AccountProblem)) throw error;
    return declared.id === undefined ? `The KV namespace of ${id} must be in ${jurisdiction}: ${error.message}` : null;
  }
}

/** Edits the text, which keeps its comments. Returns null if the binding is written in an unusual way. */
function withCopyId(toml: string, region: string, id: string): string | null {
  const entries =
    /\{\s*binding\s*=\s*"EDGE_COPY"(\s*,\s*id\s*=\s*"\w*")?\s*\}|^binding\s*=\s*"EDGE_COPY"(\s+id\s*=\s*"\w*")?/gm;
  for (const { 0: entry, index } of toml.matchAll(entries)) {
    const written = entry.startsWith("{")
      ? `{ binding = "EDGE_COPY", id = "${id}" }`
      : `binding = "EDGE_COPY"\nid = "${id}"`;
    const edited = toml.slice(0, index) + written + toml.slice(index + entry.length);
    try {
      if (declaredCopy(parse(edited), region)?.id === id) return edited;
    } catch (error) {
      // The entry has an id elsewhere.
      if (!(error instanceof TomlError)) throw error;
    }
  }
  return null;
}

/** Durable Objects belong to a script, so a script of another name has other hubs. */
async function renamedScript({ secrets }: Deployable, { call, folder }: Upload): Promise<string[]> {
  const { region, name, config = folder.config } = call;
  if (region === undefined) return [];
  const { env = {}, name: _development, ...inherited } = parse(await readText(config));
  const settings = { ...inherited, ...(env as Record<string, TomlTable>)[region] };
  const script = name ?? String(settings.name ?? scriptOf(region));
  if (script === scriptOf(region)) return [];
  // wrangler lists a script by name only without --env, where the user's file may have no valid account.
  const account = join(folder.directory, ".wrangler/mpreg/account.json");
  await writeJson(account, { account_id: settings.account_id, compliance_region: settings.compliance_region });
  const secretsOf = (asked: string): Promise<readonly string[] | null> =>
    secretsThere({ config: account, hidden: secrets }, region, asked).catch(() => []);
  // A region that has always had the other name loses nothing.
  if ((await secretsOf(scriptOf(region))) === null || (await secretsOf(script))?.includes("MPREG_PEER_KEY")) return [];
  return [`${region} would be uploaded as ${script}, which does not have the hubs of ${scriptOf(region)}`];
}

/**
 * The record also has the regions whose upload failed or never began. They have no data, and a resolver would remember
 * that their addresses do not exist. If wrangler cannot find out, a region counts as deployed.
 */
async function undeployedRegions({ federation, secrets }: Deployable, { call, folder }: Upload): Promise<string[]> {
  if (call.hasOwnAccount || call.profile || call.name) return [];
  const ifMissing = async (id: string): Promise<string[]> =>
    (await secretsThere({ config: call.config ?? folder.config, hidden: secrets }, id)) === null ? [id] : [];
  const [first = "", ...others] = federation.regions.map(({ id }) => id);
  try {
    // The first call runs alone, because it may renew wrangler's login.
    return [await ifMissing(first), ...(await Promise.all(others.map(ifMissing)))].flat();
  } catch (error) {
    if (error instanceof WranglerFailed) return [];
    throw error;
  }
}
