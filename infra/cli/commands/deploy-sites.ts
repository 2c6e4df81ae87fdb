/** The part of `mpreg deploy` that concerns the site script. */
import type { Federation } from "../../../hub-core/base/config/index.ts";
import { CommandError, EXIT, usageError } from "../../base/errors.ts";
import { SITE_ENTRY } from "../../base/layout.ts";
import { counted } from "../../base/plural.ts";
import { type Account, siteCopyOf } from "../../deploy/account.ts";
import { type Claim, mayBeInUse, recordText } from "../../deploy/claims.ts";
import { AccountProblem } from "../../deploy/cloudflare-api.ts";
import { PEER_KEY } from "../../deploy/deployable.ts";
import { type DeployableSites, isWildcardHost } from "../../deploy/deployable-sites.ts";
import { recordHosts } from "../../deploy/deployed-hosts.ts";
import { secretStates } from "../../deploy/secrets.ts";
import {
  deployedSiteScript,
  prepareSiteScript,
  SITES,
  withSiteCopy,
  writeSiteConfig,
} from "../../deploy/site-script.ts";
import { deploySiteScript, needsPeerKey, type SiteStep, SitesNotReady, siteStep } from "../../deploy/site-step.ts";
import { uploadSize } from "../../deploy/upload-size.ts";
import { type Wrangler, WranglerFailed } from "../../deploy/wrangler.ts";
import { confirm } from "../confirm.ts";
import { endSteps, progress, step } from "../output.ts";
import { table } from "../table.ts";
import { refuseShortKeys } from "./values.ts";

export interface SiteOptions {
  readonly sites?: readonly string[];
  readonly sitesOnly?: boolean;
  readonly takeOver?: boolean;
  readonly release?: boolean;
  readonly region?: readonly string[];
  readonly renewSecrets?: boolean;
  readonly stateDir: string;
}

export interface SiteDeployment {
  readonly federation: Federation;
  /** Null without `--sites`. */
  readonly sites: DeployableSites | null;
  /** wrangler with the regions' file. */
  readonly tool: Wrangler;
}

/** A dry run does not ask Cloudflare, so it lists all hosts of the files, whether they are new or not. */
export async function siteDryRun({
  federation,
  sites,
  tool,
}: SiteDeployment): Promise<Pick<SitesReport, "script" | "hosts"> & { readonly upload: string }> {
  const script = await prepareSiteScript(federation, tool);
  const hosts = sites?.hosts ?? [];
  await writeSiteConfig(script, hosts, true);
  return { script: script.name, hosts, upload: await uploadSize(script.tool, SITES, SITE_ENTRY) };
}

/** Returns null if the site script stays as it is. Fails if the step needs a key that the environment lacks. */
export async function surveySites(
  { federation, sites, tool }: SiteDeployment,
  { region, renewSecrets = false, sitesOnly, stateDir }: SiteOptions,
  { account, postponed }: { readonly account: Account; readonly postponed: readonly string[] },
): Promise<SiteStep | null> {
  if (region !== undefined && sites === null) return null;
  const script = await prepareSiteScript(federation, tool);
  const deployed = await deployedSiteScript(script).catch((error: unknown) => {
    // A token that may edit only the regions' scripts is enough for a federation without sites.
    if (!(error instanceof WranglerFailed) || sites !== null || sitesOnly) throw error;
    progress(`warning: the site script ${script.name}, if you have one, is not updated. ${error.message}`);
  });
  if (deployed === undefined) return null;
  if (deployed === null) await recordHosts(federation, [], stateDir);
  const hosts = sites?.hosts.filter((host) => !postponed.includes(host));
  const copy = deployed === null && sites !== null ? await siteCopyOf(account, script.name) : null;
  const planned = siteStep(copy ? withSiteCopy(script, copy.id) : script, deployed, hosts ?? null, renewSecrets);
  if (planned === null || planned.change === "current") return null;
  if (needsPeerKey(planned)) requirePeerKey("the site script");
  return planned;
}

export function requirePeerKey(script: string): void {
  const states = secretStates([PEER_KEY], [PEER_KEY], process.env);
  refuseShortKeys(states);
  if (states[0]?.state !== "set")
    throw usageError(`${script} needs the peer key:\n  export ${PEER_KEY}=the value that the regions have`);
}

/** `--yes` does not answer these questions, because a script that passes it may have been written before the hosts. */
export async function confirmHosts(
  planned: SiteStep | null,
  claims: readonly Claim[],
  { takeOver, release }: SiteOptions,
): Promise<void> {
  const { hosts = [], takenOver: added = [], released = [] } = planned ?? {};
  const kept = counted(hosts.length - added.length, "host");
  if (planned)
    progress(`site script ${planned.script.name}: ${planned.change === "new" ? "new" : `update, keeps ${kept}`}`);
  const asked = claims.filter((claim) => added.includes(claim.host) || mayBeInUse(claim));
  const takenOver = asked.map(({ host }) => host);
  if (takenOver.length + released.length === 0) return;
  const rows = [
    ...asked.flatMap((claim) =>
      takeOverEffects(claim).map((effect) => ({ host: claim.host, change: "take over", effect })),
    ),
    ...released.map((host) => ({ host, change: "release", effect: releaseEffect(host, hosts) })),
  ];
  const columns = (["host", "change", "effect"] as const).map((title) => ({
    title,
    value: (row: (typeof rows)[number]) => row[title],
  }));
  // The table is never narrowed, because the user must see each whole name.
  progress(table(columns, rows, Number.POSITIVE_INFINITY));
  if (takenOver.length > 0 && !takeOver)
    await confirm(`Take over ${counted(takenOver.length, "host")}?`, `--take-over for ${takenOver.join(", ")}`);
  if (released.length > 0 && !release)
    await confirm(
      `Release ${counted(released.length, "host")}, which no file after --sites has?`,
      `--sites with the files of all namespaces, or --release for ${released.join(", ")}`,
    );
}

function takeOverEffects({ host, worker, records }: Claim): string[] {
  if (worker !== null) return [`is taken from the Worker ${worker}`];
  if (isWildcardHost(host)) {
    const lacksRecord = records?.some(({ proxied }) => proxied) === false;
    const advice = lacksRecord ? [`has no proxied DNS record: add one, such as ${host} AAAA 100::`] : [];
    return ["gets the requests of every proxied name below it", ...advice];
  }
  if (records === null) return ["may have a DNS record, which the token can neither read nor replace"];
  if (records.length === 0) return ["has no DNS record yet"];
  return records.map((record) => `${record.name === host ? "replaces" : "overrides"} ${recordText(record)}`);
}

/** wrangler replaces the list of custom domains, and the list of routes, only if the new list is not empty. */
function releaseEffect(host: string, remaining: readonly string[]): string {
  const kind = isWildcardHost(host) ? "route" : "custom domain";
  if (!remaining.some((other) => isWildcardHost(other) === isWildcardHost(host)))
    return `delete it in the dashboard too: wrangler leaves the last ${kind}s`;
  return isWildcardHost(host) ? "its route is deleted" : "its custom domain and DNS record are deleted";
}

/** Uploads the site script, and returns its part of the JSON report. `report` is the part of the regions. */
export async function deploySites(
  planned: SiteStep,
  federation: Federation,
  { stateDir }: SiteOptions,
  report: object,
): Promise<SitesReport> {
  const { script, hosts, takenOver, released } = planned;
  step(`${script.name}: deploying`);
  try {
    await deploySiteScript(planned, federation, process.env);
  } catch (error) {
    if (!(error instanceof WranglerFailed || error instanceof AccountProblem || error instanceof SitesNotReady))
      throw error;
    const outcome = error instanceof SitesNotReady ? "was not deployed" : "failed";
    const lines = [`the site script ${outcome}`, error.message, "To continue, run the same command again."];
    throw new CommandError(lines.join("\n"), EXIT.failed, { ...report, failed: script.name, error: error.message });
  }
  endSteps();
  await recordHosts(federation, hosts, stateDir);
  return { script: script.name, build: script.build, hosts, taken_over: takenOver, released };
}

export interface SitesReport {
  readonly script: string;
  readonly build: string;
  readonly hosts: readonly string[];
  readonly taken_over: readonly string[];
  readonly released: readonly string[];
}

export function sitesLine({ script, build, hosts }: SitesReport): string {
  return `the site script ${script} runs build ${build}, for ${counted(hosts.length, "host")}`;
}
