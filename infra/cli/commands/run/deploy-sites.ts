/** The part of `mpreg deploy` that concerns the site script. */
import type { Federation } from "../../../../hub-core/base/config/index.ts";
import type { DnsHost } from "../../../../hub-core/sites/dns/answers.ts";
import { CommandError, EXIT, usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { type Account, hasPaidPlan } from "../../../deploy/account.ts";
import { type Claim, domainsOf, forgetReplaced, mayBeInUse, recordText, replacedFile } from "../../../deploy/claims.ts";
import { AccountProblem } from "../../../deploy/cloudflare-api.ts";
import { PEER_KEY } from "../../../deploy/deployable.ts";
import { type DeployableSites, isRouted, isWildcardHost } from "../../../deploy/deployable-sites.ts";
import { recordHosts } from "../../../deploy/deployed-hosts.ts";
import { admitNewServers, handOver } from "../../../deploy/dns-delivery.ts";
import {
  moveVisitors,
  proveOverrides,
  type Routing,
  routeOwnDomains,
  updateChecks,
  uploadChecks,
} from "../../../deploy/routed-sites.ts";
import { secretStates } from "../../../deploy/secrets.ts";
import {
  deployedSiteScript,
  prepareSiteScript,
  SITES,
  withMoreSubrequests,
  withSiteCopy,
  writeSiteConfig,
} from "../../../deploy/site-script.ts";
import { deploySiteScript, needsPeerKey, type SiteStep, SitesNotReady, siteStep } from "../../../deploy/site-step.ts";
import { uploadSize } from "../../../deploy/upload-size.ts";
import { type Wrangler, WranglerFailed } from "../../../deploy/wrangler.ts";
import { confirm } from "../../confirm.ts";
import { endSteps, progress, step } from "../../output.ts";
import { table } from "../../table.ts";
import { refuseShortKeys } from "../values.ts";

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
  return { script: script.name, hosts, upload: await uploadSize(script.tool, SITES) };
}

/** Returns null if the site script stays as it is. Fails if the step needs a key that the environment lacks. */
export async function surveySites(
  { federation, sites, tool }: SiteDeployment,
  { region, renewSecrets = false, sitesOnly, stateDir }: SiteOptions,
  { account, postponed }: { readonly account: Account; readonly postponed: readonly string[] },
): Promise<SiteStep | null> {
  if (region !== undefined && sites === null) return null;
  let script = await prepareSiteScript(federation, tool);
  const deployed = await deployedSiteScript(script).catch((error: unknown) => {
    // A token that may edit only the regions' scripts is enough for a federation without sites.
    if (!(error instanceof WranglerFailed) || sites !== null || sitesOnly) throw error;
    progress(`warning: the site script ${script.name}, if you have one, is not updated. ${error.message}`);
  });
  if (deployed === undefined) return null;
  if (deployed === null) await recordHosts(federation, [], stateDir);
  if ((deployed || sites) && (await hasPaidPlan(account))) script = withMoreSubrequests(script);
  const hosts = sites?.hosts.filter((host) => !postponed.includes(host));
  const planned = siteStep(script, deployed, hosts ?? null, renewSecrets, sites?.direct);
  if (planned === null || planned.change === "current") return null;
  const unrouted = planned.takenOver.find((host) => planned.overrides.direct?.includes(host) && !isRouted(host, sites));
  if (unrouted)
    throw usageError(
      `${unrouted} had delivery: dns, so its servers expect it as Host. Give its service host_header: site`,
    );
  if (needsPeerKey(planned) || sites?.routed.length) requirePeerKey("the site script");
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
  const asked = claims.filter((claim) =>
    claim.isDirect ? planned?.handedOver.includes(claim.host) : added.includes(claim.host) || mayBeInUse(claim),
  );
  const takenOver = asked.map(({ host }) => host);
  if (takenOver.length + released.length === 0) return;
  const rows = [
    ...asked.flatMap((claim) =>
      takeOverEffects(claim).map((effect) => ({ host: claim.host, change: "take over", effect })),
    ),
    ...released.map((host) => ({
      host,
      change: "release",
      effect:
        planned?.overrides.zones[host] && !isWildcardHost(host)
          ? "its route is deleted"
          : releaseEffect(
              host,
              hosts.filter((other) => isWildcardHost(other) || !planned?.overrides.zones[other]),
            ),
    })),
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

const GAP = "and has no DNS record during one call of the API";

function takeOverEffects({ host, script, zone, worker, records, isRouted, isDirect }: Claim): string[] {
  if (isDirect)
    return [
      "gets the addresses of its healthy servers, and no Worker",
      ...(worker === script
        ? [`loses its custom domain, ${GAP}`]
        : (records ?? []).map(
            (record) => `${record.name === host ? "may replace" : "overrides"} ${recordText(record)}`,
          )),
    ];
  if (worker === script) return [`changes from a custom domain to a route, ${GAP}`];
  if (worker !== null) return [`is taken from the Worker ${worker}`];
  if (isWildcardHost(host)) {
    const lacksRecord = records?.some(({ proxied }) => proxied) === false;
    const advice = lacksRecord ? [`has no proxied DNS record: add one, such as ${host} AAAA 100::`] : [];
    return ["gets the requests of every proxied name below it", ...advice];
  }
  if (records === null) return ["may have a DNS record, which the token can neither read nor replace"];
  const isProxied = records.some(({ proxied }) => proxied);
  const isDeep = host !== zone?.name && host.slice(host.indexOf(".") + 1) !== zone?.name;
  const verb = isRouted ? "gets a route in front of" : "replaces";
  return [
    ...(records.length === 0 ? ["has no DNS record yet"] : []),
    ...records.map((record) => `${record.name === host ? verb : "overrides"} ${recordText(record)}`),
    ...(records.length > 0 && !isProxied
      ? ["becomes proxied, so SSH and other ports end at this name and its CNAMEs"]
      : []),
    ...(isRouted && isDeep && records.length === 0
      ? ["needs an advanced certificate, because the zone's free one covers one level"]
      : []),
  ];
}

/** wrangler replaces the list of custom domains, and the list of routes, only if the new list is not empty. */
function releaseEffect(host: string, remaining: readonly string[]): string {
  const kind = isWildcardHost(host) ? "route" : "custom domain";
  if (!remaining.some((other) => isWildcardHost(other) === isWildcardHost(host)))
    return `delete it in the dashboard too: wrangler leaves the last ${kind}s`;
  return isWildcardHost(host) ? "its route is deleted" : "its custom domain and DNS record are deleted";
}

/**
 * Uploads the site script, and returns its part of the JSON report. `report` is the part of the regions. `beforeMove` runs
 * when checks already take the visitors' future way.
 */
export async function deploySites(
  routing: Routing,
  { beforeMove, keptHosts }: { beforeMove(): Promise<void>; keptHosts(): Promise<readonly DnsHost[]> },
  { stateDir }: SiteOptions,
  report: object,
): Promise<SitesReport> {
  const { step: planned, federation, account } = routing;
  const { script, hosts, takenOver, released, direct, handedOver } = planned;
  step(`${script.name}: deploying`);
  try {
    const overrides = await proveOverrides(routing);
    await routeOwnDomains(routing, overrides);
    // No origin can be reached under the name of another Worker's domain, so its checks must wait for its route.
    const mustWait =
      routing.routed.length > 0 && (await domainsOf(account)).some(({ hostname }) => hostname in overrides.zones);
    await admitNewServers(routing, overrides);
    if (!mustWait) await updateChecks(routing, overrides);
    await beforeMove().catch(async (error: unknown) => {
      if (routing.routed.length > 0) await uploadChecks(routing, planned.overrides, []);
      throw error;
    });
    const bound = { ...planned, script: await withSiteCopy(script, account, federation, progress) };
    const move = async (stillRouted: readonly string[]): Promise<void> => {
      await deploySiteScript({ ...bound, hosts: [...hosts, ...stillRouted], overrides }, federation, process.env);
      await moveVisitors(routing, { ...overrides, direct: direct.filter((host) => !stillRouted.includes(host)) });
      if (mustWait) await updateChecks(routing, overrides);
    };
    if (handedOver.length > 0) {
      // The hubs publish only what they can check.
      if (mustWait) await move(planned.detached);
      step("waiting for the hubs to publish the DNS records");
      await handOver(routing, keptHosts);
      await forgetReplaced(direct, replacedFile(stateDir, federation.name));
    }
    await move([]);
  } catch (error) {
    if (!(error instanceof WranglerFailed || error instanceof AccountProblem || error instanceof SitesNotReady))
      throw error;
    const outcome = error instanceof SitesNotReady ? "was not deployed" : "failed";
    const lines = [`the site script ${outcome}`, error.message, "To continue, run the same command again."];
    throw new CommandError(lines.join("\n"), EXIT.failed, { ...report, failed: script.name, error: error.message });
  }
  endSteps();
  await recordHosts(federation, hosts, stateDir);
  return {
    script: script.name,
    build: script.build,
    hosts,
    taken_over: takenOver,
    released,
    ...(direct.length > 0 && { dns_hosts: direct }),
  };
}

export interface SitesReport {
  readonly script: string;
  readonly build: string;
  readonly hosts: readonly string[];
  readonly taken_over: readonly string[];
  readonly released: readonly string[];
  readonly dns_hosts?: readonly string[];
}

export function sitesLine({ script, build, hosts }: SitesReport): string {
  return `the site script ${script} runs build ${build}, for ${counted(hosts.length, "host")}`;
}
