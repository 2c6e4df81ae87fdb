/** The part of `mpreg deploy` that checks the Cloudflare account before anything is uploaded. */
import { readFile, writeFile } from "node:fs/promises";
import { parse, type TomlTable } from "smol-toml";
import { parseDocument } from "yaml";
import { type Federation, scriptOf } from "../../../../hub-core/base/config/index.ts";
import { relayHostOf } from "../../../../lib/proxy/relays.ts";
import { CommandError, usageError } from "../../../base/errors.ts";
import type { RegionAddress } from "../../../base/rollout/region-health.ts";
import { readText } from "../../../base/runtime/files.ts";
import {
  type Account,
  bindingsOf,
  hasPaidPlan,
  mayCreate,
  PERMISSIONS,
  subdomainOf,
  type Zone,
} from "../../../deploy/account.ts";
import { itemText, paidPlanReasons } from "../../../deploy/bill/paid-plan.ts";
import { botWarnings } from "../../../deploy/bot-fight-mode.ts";
import { rejects } from "../../../deploy/changed-deployment.ts";
import { type Attachment, type Claim, claimsOf, recordsInTheWay } from "../../../deploy/claims.ts";
import { AccountProblem, FORBIDDEN, unless } from "../../../deploy/cloudflare-api.ts";
import type { Deployable } from "../../../deploy/deployable.ts";
import type { DeployableSites } from "../../../deploy/deployable-sites.ts";
import { label } from "../../../deploy/first-files.ts";
import { findAccount, subdomainIn } from "../../../deploy/login.ts";
import { trafficWith } from "../../../deploy/plan.ts";
import { isRegionOf } from "../../../deploy/removal.ts";
import { WranglerFailed } from "../../../deploy/wrangler.ts";
import { claimProblems, risksOfProxying, zoneWarnings } from "../../../deploy/zone-settings.ts";
import { progress } from "../../output.ts";
import { FEDERATION_FILE, projectFederation, SECRETS_FILE } from "../../project.ts";

export async function platformSays<T>(ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (error) {
    if (error instanceof WranglerFailed || error instanceof AccountProblem) throw new CommandError(error.message);
    throw error;
  }
}

/** Other commands follow `MPREG_URL`, so a user may expect it to select the federation here too. */
export function warnOfIgnoredUrl(instead: string, regions: readonly { readonly url: string | null }[] = []): void {
  const typed = process.env.MPREG_URL?.trim();
  if (typed && !regions.some(({ url }) => url === URL.parse(typed)?.origin))
    progress(`warning: MPREG_URL is ignored. ${instead}`);
}

/** The zone of `siteHost` shows which of several accounts is meant. */
export async function openAccount(deployable: Deployable, siteHost?: string): Promise<Account> {
  const account = await findAccount(deployable, progress, { siteHost });
  if (account === null)
    throw usageError(
      [
        `set CLOUDFLARE_API_TOKEN${projectFederation() ? ` in ${SECRETS_FILE}` : ""}, or run npx wrangler login.`,
        "Create the token at https://dash.cloudflare.com/profile/api-tokens, with these permissions:",
        ...Object.values(PERMISSIONS).map((permission) => `  ${permission}`),
      ].join("\n"),
    );
  // Without a terminal, wrangler does not choose among accounts.
  process.env.CLOUDFLARE_ACCOUNT_ID = account.id;
  progress(`account: ${account.name}`);
  return account;
}

/** Writes the account's subdomain into a federation file. For a new account, it proposes one. */
export async function adoptSubdomain(account: Account, { name }: Federation, file: string): Promise<void> {
  // All accounts share one set of names.
  const proposed = `${label(name.slice(0, 40))}-${account.id.slice(0, 8)}`;
  const existing = await unless(
    FORBIDDEN,
    subdomainOf(account).then((found) => found ?? proposed),
  );
  if (existing === null) throw refusal([lacks(PERMISSIONS.scripts)]);
  const document = parseDocument(await readText(file));
  document.setIn(["federation", "workers_subdomain"], existing);
  await writeFile(file, document.toString({ lineWidth: 0 }));
  progress(`wrote workers_subdomain: ${existing} into ${file}`);
}

/**
 * New projects have the same regions, and may have the same name, so a second one in an account would replace the
 * scripts of the first. `token` is signed with this folder's key.
 */
export async function refuseForeignRegions(
  account: Account,
  name: string,
  running: readonly RegionAddress[],
  token: RegionAddress["token"],
): Promise<void> {
  for (const { id, url } of running) {
    const bindings = await unless(FORBIDDEN, bindingsOf(account, scriptOf(id)));
    const hasOtherName = bindings !== null && !isRegionOf(name, bindings);
    if (hasOtherName || (await rejects(url, token)))
      throw refusal([
        `the account already has the Worker ${scriptOf(id)}, which ${hasOtherName ? `was not deployed for ${name}` : "has another key than this folder"}.`,
        `To update that federation, use its ${FEDERATION_FILE} and ${SECRETS_FILE}. To share it, deploy only your own Worker.`,
        "For a second federation, give the regions other ids, as mpreg init does with --name. To replace it, run mpreg deploy --leave-behind.",
      ]);
  }
}

export interface Intent {
  readonly federation: Federation;
  /** The regions' wrangler file, which may have custom domains that the user added. */
  readonly config: string;
  /** The regions that may be uploaded. */
  readonly regions: readonly string[];
  /** The hosts that other scripts shall have. */
  readonly others: readonly Attachment[];
  /** Null unless the site script gets hosts. */
  readonly sites: DeployableSites | null;
}

export interface Clearance {
  readonly claims: readonly Claim[];
  /** The subdomain that a new account must register first. */
  readonly newSubdomain: string | null;
  /** Null if the token may not read the plan. */
  readonly isPaid: boolean | null;
}

/** Throws one error that lists everything which would make an upload fail. */
export async function checkAccount(account: Account, intent: Intent): Promise<Clearance> {
  const { federation, regions, others, sites } = intent;
  const siteScript = sites?.script ?? null;
  const problems: string[] = [];
  const need = async (permission: string, path: string): Promise<void> => {
    if (!(await mayCreate(account, path))) problems.push(lacks(permission));
  };
  const script = regions[0] === undefined ? siteScript : scriptOf(regions[0]);
  if (script) await need(PERMISSIONS.scripts, `${account.path}/workers/scripts/${script}/assets-upload-session`);
  if (siteScript) await need(PERMISSIONS.storage, `${account.path}/storage/kv/namespaces`);

  const wanted = subdomainIn(federation);
  // A token for single scripts may not read the subdomain.
  const found = wanted
    ? await unless(
        FORBIDDEN,
        subdomainOf(account).then((subdomain) => ({ subdomain })),
      )
    : null;
  if (found?.subdomain && found.subdomain !== wanted)
    problems.push(`the account's subdomain is ${found.subdomain}, not ${wanted}: correct the federation file`);

  const attachments = [...(await regionDomains(intent)), ...others];
  const claims = await unless(FORBIDDEN, claimsOf(account, attachments));
  if (claims === null) problems.push(lacks(PERMISSIONS.scripts));
  const probed = new Set<string>();
  const needIn = async (zone: Zone, permission: string, path: string): Promise<void> => {
    if (probed.has(zone.id + path)) return;
    probed.add(zone.id + path);
    await need(`${permission} for ${zone.name}`, `/zones/${zone.id}/${path}`);
  };
  for (const claim of claims ?? []) {
    const { host, zone, script } = claim;
    if (zone === null && claim.isDirect) continue;
    if (zone === null)
      problems.push(
        `${host} is in no zone of this account: add its domain, or give the token ${PERMISSIONS.zones} for it`,
      );
    else if (zone.status !== "active")
      problems.push(
        `the zone ${zone.name} is ${zone.status}: set Cloudflare's name servers at its registrar, and wait`,
      );
    else {
      if (script === siteScript) await needIn(zone, PERMISSIONS.routes, "workers/routes");
      if (script === sites?.script) problems.push(...(await claimProblems(account, claim, zone, sites)));
      if (claim.isRouted || recordsInTheWay(claim).length > 0) await needIn(zone, PERMISSIONS.dns, "dns_records");
    }
  }
  if (problems.length > 0) throw refusal(problems);
  const isPaid = await reportPlan(account, federation, sites);
  const ofSites = claims?.filter((claim) => claim.script === siteScript) ?? [];
  for (const warning of await zoneWarnings(account, ofSites)) progress(`warning: ${warning}`);
  return { claims: claims ?? [], newSubdomain: (found?.subdomain === null && wanted) || null, isPaid };
}

export async function refuseRisks(account: Account, claims: readonly Claim[], sites: DeployableSites): Promise<void> {
  const risks: string[] = [];
  for (const claim of claims.filter(({ script }) => script === sites.script))
    risks.push(...(await risksOfProxying(account, claim, sites.routed)));
  if (risks.length > 0) throw refusal([...risks, "To accept the risk, make the host's records proxied yourself."]);
}

async function regionDomains({ config, regions }: Intent): Promise<Attachment[]> {
  const { env, ...inherited } = parse(await readFile(config, "utf8"));
  return regions.flatMap((id) => {
    const { routes = [], route = [] } = { ...inherited, ...(env as Record<string, TomlTable>)[id] };
    const all = [routes, route].flat() as { readonly pattern: string; readonly custom_domain?: boolean }[];
    return all.filter((each) => each.custom_domain).map(({ pattern }) => ({ host: pattern, script: scriptOf(id) }));
  });
}

async function reportPlan(
  account: Account,
  federation: Federation,
  sites: DeployableSites | null,
): Promise<Clearance["isPaid"]> {
  const isPaid = await hasPaidPlan(account);
  if (isPaid) {
    progress("plan: Workers Paid");
    return true;
  }
  const [reason = "a request may use only 10 ms of CPU time"] = paidPlanReasons(
    federation,
    trafficWith(sites, { rps: 0, scrapeInterval: 0 }),
  );
  const finding = isPaid === null ? "the token may not read the plan" : "the account has no Workers Paid plan";
  progress(`warning: ${finding}. The free plan is not enough (${itemText(reason)})`);
  return isPaid;
}

/** `--yes` overrules this, because Cloudflare does not publish the names of its plans, and a contract may have any. */
export function smallPlanRefusal(): AccountProblem {
  return refusal([
    "the account has no Workers Paid plan. Subscribe to it under Workers & Pages in Cloudflare's dashboard.",
    "To go on in any case, add --yes.",
  ]);
}

export async function warnOfBots(
  account: Account,
  federation: Federation,
  sites: DeployableSites | null,
): Promise<void> {
  const own = [...federation.regions, federation.gateway].flatMap((each) => URL.parse(each?.url ?? "")?.hostname ?? []);
  const hosts = {
    own: [
      ...new Set([...own, ...(sites?.routed ?? []).flatMap(({ checkHost }) => [relayHostOf(checkHost), checkHost])]),
    ],
    sites: [...(sites?.hosts ?? []), ...(sites?.direct ?? [])],
    clusters: sites?.clusterHosts ?? [],
  };
  for (const warning of await botWarnings(account, hosts)) progress(`warning: ${warning}`);
}

const lacks = (permission: string): string => `the token lacks the permission ${permission}`;

function refusal(problems: readonly string[]): AccountProblem {
  return new AccountProblem(["nothing was uploaded:", ...new Set(problems)].join("\n  "));
}
