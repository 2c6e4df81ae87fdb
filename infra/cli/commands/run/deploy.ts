/** `mpreg deploy`: deploys a federation to Cloudflare: its gateway, then one region at a time, and then its site script. */

import { resolve } from "node:path";
import { domainToASCII } from "node:url";
import { type Command, Option } from "commander";
import type { Declaration } from "../../../../client/sites.ts";
import type { HomePageFault } from "../../../../hub-core/apply/answers.ts";
import {
  type Federation,
  missingHintWarnings,
  scriptOf,
  sharedScriptOf,
} from "../../../../hub-core/base/config/index.ts";
import { bareKey } from "../../../../hub-core/base/input/shared-key.ts";
import type { DnsHost } from "../../../../hub-core/sites/dns/answers.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { EXIT, usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import type { RegionAddress } from "../../../base/rollout/region-health.ts";
import {
  type AddressProbe,
  awaitSpread,
  edgeProbe,
  forwardedProbe,
  siteProbe,
} from "../../../base/rollout/spreading.ts";
import { useStateDirectory } from "../../../base/runtime/files.ts";
import { exposureWarnings } from "../../../base/wrangler/published-secrets.ts";
import { type Account, registerSubdomain } from "../../../deploy/account.ts";
import { lostByUpload } from "../../../deploy/attachments.ts";
import { expectedBill } from "../../../deploy/bill/expected-bill.ts";
import { bindingLosses, loweredRole } from "../../../deploy/bound-workers.ts";
import {
  lossesOf,
  previousDeployment,
  recordDeployment,
  rejects,
  TO_ASK,
  UNNOTICED,
} from "../../../deploy/changed-deployment.ts";
import { type Attachment, mayBeInUse, replacedFile, saveReplaced } from "../../../deploy/claims.ts";
import { planEdgeCopies } from "../../../deploy/copy-namespaces.ts";
import { deployRegions } from "../../../deploy/deploy-regions.ts";
import { type Deployable, PEER_KEY } from "../../../deploy/deployable.ts";
import { addressesOf, type DeployableSites, isRouted, isWildcardHost } from "../../../deploy/deployable-sites.ts";
import { TUNNELS } from "../../../deploy/gateway-script.ts";
import { healthToken } from "../../../deploy/health-token.ts";
import { hiddenOf } from "../../../deploy/login.ts";
import { awaitName } from "../../../deploy/new-names.ts";
import { openPathWarnings } from "../../../deploy/open-paths.ts";
import { hubsOf, trafficWith } from "../../../deploy/plan.ts";
import { isRefusedAsFreePlan, requirePaidPlan } from "../../../deploy/plan-limit.ts";
import { previousOf, secretStates, secretValues } from "../../../deploy/secrets.ts";
import { type SiteStep, SitesNotReady, servesUnrouted } from "../../../deploy/site-step.ts";
import { isFounded, type RegionStep, regionsWithOtherKey, type SurveyOptions, survey } from "../../../deploy/survey.ts";
import { takeOverHosts } from "../../../deploy/take-over.ts";
import { uploadSize } from "../../../deploy/upload-size.ts";
import { recordKeys } from "../../../deploy/uploaded-secrets.ts";
import { type Workspace, writeWorkspace } from "../../../deploy/workspace.ts";
import type { Wrangler } from "../../../deploy/wrangler.ts";
import { confirm } from "../../confirm.ts";
import {
  refreshWranglerFiles,
  sitesOption,
  sitesToDeploy,
  TOPOLOGY_ARGUMENT,
  topologyToDeploy,
} from "../../files-to-deploy.ts";
import { guard } from "../../guard.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { regionNamed, separateNames } from "../../parse-name.ts";
import { durationMs } from "../../parse-time.ts";
import {
  FEDERATION_FILE,
  nearbyProjectAdvice,
  projectFederation,
  projectSites,
  SECRETS_FILE,
  SITES_FILE,
} from "../../project.ts";
import { deploymentToken } from "../../project-deployment.ts";
import { reportingInterruption } from "../../stop-signals.ts";
import { type Column, table, wrapped } from "../../table.ts";
import { jsonOption, stateDirOption, tokenOption } from "../../target.ts";
import { refuseUnsafeUpload } from "../../unsafe-upload.ts";
import { homePageFaults } from "../../verify/sites.ts";
import { visibleLine } from "../../visible.ts";
import { verifyDeployment, verifySummary } from "../observe/verify.ts";
import { applyDeclaration, declarationIn, guardFile, homePageWarnings, undoneByPipeline } from "../sites/apply.ts";
import { refuseShortKeys } from "../values.ts";
import {
  adoptSubdomain,
  type Clearance,
  checkAccount,
  openAccount,
  platformSays,
  refuseForeignRegions,
  refuseRisks,
  smallPlanRefusal,
  warnOfBots,
  warnOfIgnoredUrl,
} from "./deploy-account.ts";
import { deployGateway, type GatewayStep, gatewayChange, gatewayDryRun, surveyGateway } from "./deploy-gateway.ts";
import { reportOf, type Stage, stateLines } from "./deploy-outcome.ts";
import {
  confirmHosts,
  deploySites,
  type SiteDeployment,
  type SiteOptions,
  siteDryRun,
  sitesLine,
  surveySites,
} from "./deploy-sites.ts";

interface DeployOptions extends SiteOptions {
  readonly onlyHost?: readonly string[];
  readonly canary?: string;
  readonly token?: string;
  readonly dryRun?: boolean;
  readonly leaveBehind?: boolean;
  readonly wait: string;
  readonly verify?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
}

export function deployCommand(command: Command): Command {
  return command
    .argument("[topology]", TOPOLOGY_ARGUMENT)
    .option("--region <region...>", "deploy only these regions", separateNames)
    .option("--canary <region>", "the region to deploy first (default: the smallest)")
    .addOption(
      sitesOption(
        "the sites files of all namespaces. The site script serves their hosts (default: the file of mpreg init, or else the current hosts)",
      ),
    )
    .addOption(new Option("--sites-only", "deploy the site script and no region").conflicts(["region", "canary"]))
    .option(
      "--only-host <host...>",
      "attach only these of the new hosts, to try a site before you move it",
      separateNames,
    )
    .option("--take-over", "attach new hosts without asking, which replaces their DNS records")
    .option("--release", "detach the hosts that the sites files no longer have, without asking")
    .addOption(tokenOption("a token with which to ask the running hubs (default: signed with the users' key)"))
    .option("--dry-run", "build and check each script, and send nothing")
    .option("--renew-secrets", "replace the deployed secrets with those in the environment")
    .option("--leave-behind", "deploy even if the federation file no longer names hubs that hold data")
    .option("--wait <time>", "how long a region may take to become healthy", "300s")
    .option("--verify", "run mpreg verify afterwards (default: in a folder of mpreg init)")
    .option("--no-verify", "do not run mpreg verify afterwards")
    .option("--yes", "do not ask for confirmation, except about hosts")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action((topology: string | undefined, options: DeployOptions) => platformSays(() => deploy(topology, options)));
}

async function deploy(topology: string | undefined, typed: DeployOptions): Promise<void> {
  const project = topology === undefined ? projectFederation() : undefined;
  const ownSites = project && !typed.sites && !typed.region ? projectSites() : undefined;
  let deployable = await topologyToDeploy(topology);
  // The demo planet has no address, and a new user should not be sent to edit it.
  if (topology === undefined && project === undefined && deployable.obstacles.length > 0 && !typed.dryRun)
    throw usageError(
      `this folder has no ${FEDERATION_FILE}: write one with npx --no-install mpreg init --worker or --federation, or name a federation file${nearbyProjectAdvice()}`,
    );
  const sites = await sitesToDeploy(ownSites ? [ownSites] : typed.sites, deployable.federation);
  const options = resolved({ verify: project !== undefined, ...typed }, deployable.federation, sites);
  const withinMs = durationMs(options.wait, "--wait", { leastMs: 1 });
  const stateDir = resolve(options.stateDir);
  await useStateDirectory(stateDir);
  const exposure = openPathWarnings(deployable.federation.settings.security, sites !== null || project !== undefined);
  for (const warning of [
    ...exposureWarnings(),
    ...exposure,
    ...missingHintWarnings(deployable.federation.regions),
    ...(sites?.warnings ?? []),
  ])
    progress(wrapped(`warning: ${warning}`, "  "));
  const others = sites?.obstacles ?? [];
  if (options.dryRun) return dryRun({ ...deployable, obstacles: [...deployable.obstacles, ...others] }, sites, options);

  const adopts = project !== undefined && deployable.federation.regions.some(({ url }) => url === null);
  refuseObstacles(adopts ? others : [...deployable.obstacles, ...others]);
  const account = await openAccount(deployable, sites?.hosts[0] ?? sites?.direct[0]);
  if (adopts) {
    await adoptSubdomain(account, deployable.federation, project);
    deployable = await topologyToDeploy(project);
    refuseObstacles(deployable.obstacles);
  }
  const { federation } = deployable;
  warnOfIgnoredUrl(`This command deploys ${federation.name}, the federation of ${deployable.file}`, federation.regions);
  const workspace = await writeWorkspace(deployable, stateDir, progress);
  const plain: Wrangler = { config: workspace.config, hidden: hiddenOf(deployable) };
  const { claims: found, newSubdomain, isPaid } = await clearance(account, { federation, sites, tool: plain }, options);
  const unattached = found.filter(({ worker, script }) => worker !== script).map(({ host }) => host);
  if (newSubdomain)
    unattached.push(...federation.regions.map(({ id }) => `${scriptOf(id)}.${newSubdomain}.workers.dev`));
  const postponed = unattached.filter(
    (host) => sites?.hosts.includes(host) && options.onlyHost?.includes(host) === false,
  );
  const claims = found.filter(({ host }) => !postponed.includes(host));
  if (sites) await refuseRisks(account, claims, sites);
  const awaitHost = async (host: string): Promise<unknown> =>
    unattached.includes(host) && !isWildcardHost(host) && awaitName(account, host, withinMs);
  const tool: Wrangler = { ...plain, takeOver: (script) => takeOverHosts(account, claims, script) };
  const deployment = { federation, sites, tool };

  const { all, wanted, founding, isCutApart, losses } = await surveyRegions(
    deployable,
    { account, tool, workspace, unattached },
    options,
  );
  const steps = all.filter(({ change }) => change !== "current" || options.renewSecrets);
  const site = await surveySites(deployment, options, { account, postponed });
  const gateway = await surveyGateway(deployment, options, unattached);
  const [handedOver] = site?.handedOver ?? [];
  if (handedOver && options.onlyHost)
    throw usageError(`--only-host cannot hold back ${handedOver}, which has delivery: dns. Add that site later`);
  // A host must never be attached before its site exists.
  const declaration = ownSites && (site?.takenOver.length || handedOver) ? await declarationIn(ownSites) : null;
  const edges = declaration || handedOver || options.verify ? await edgesOf(deployable, options) : null;
  const renewed = options.renewSecrets ? deployable.secrets : [];
  const uploaded = federation.regions.filter(({ id }) => steps.some((step) => step.id === id));
  const bindCopies = await planEdgeCopies(account, workspace.config, uploaded, progress);
  if (!options.json && all.length > 0)
    progress(
      stepTable(
        all,
        renewed.filter((name) => process.env[name]),
      ),
    );
  if (steps.length > 0) progress(priceLine(federation, sites));
  const detached = site ? await lostByUpload(account, site, sites) : [];
  // The question of `confirmSteps` covers these losses too.
  await guard([...(steps.length > 0 ? losses : []), ...detached], { yes: true });
  await confirmSteps({ newSubdomain, gateway, steps, declaration, site, claims, isPaid }, workspace.build, options);

  if (!options.sitesOnly) await refreshWranglerFiles(deployable, account.id);
  await saveReplaced(claims, replacedFile(stateDir, federation.name));
  if (newSubdomain) await registerSubdomain(account, newSubdomain);
  await bindCopies();
  const asksPlan = isPaid === null && !options.yes;
  if (asksPlan && gateway) await requirePaidPlan(gateway.script.tool.config, TUNNELS);
  else if (asksPlan && steps[0]) await requirePaidPlan(workspace.config, steps[0].id);
  const refuseSmallPlan = (error: unknown): void => {
    if (asksPlan && isRefusedAsFreePlan(error)) throw smallPlanRefusal();
  };
  const tunnels =
    gateway &&
    (await deployGateway(gateway).catch((error: unknown) => {
      refuseSmallPlan(error);
      throw error;
    }));
  if (!options.sitesOnly) await recordDeployment(deployable, stateDir);
  const stages = new Map<string, Stage>();
  const state = { ...workspace, steps, stages, renewsSecrets: options.renewSecrets === true, isCutApart };
  const result = await reportingInterruption(
    () => progress(["the deployment was interrupted", ...stateLines(state)].join("\n")),
    () =>
      deployRegions(steps, {
        wrangler: tool,
        wanted,
        founding,
        awaitHost,
        env: process.env,
        renewSecrets: renewed,
        uploaded: (region, secrets) => {
          stages.set(region, "uploaded");
          return recordKeys(deployable, region, secrets, stateDir);
        },
        withinMs,
        progress: (region, doing) => {
          if (!stages.has(region)) stages.set(region, "uploading");
          step(`${region}: ${doing}`);
        },
        done: (region) => {
          stages.set(region, "done");
          progress(`${region}: runs build ${workspace.build}`);
        },
      }),
  );
  endSteps();
  if (result.deployed.length === 0 && !gateway) refuseSmallPlan(result.failed?.error);
  const report = options.sitesOnly ? {} : reportOf(result, state);
  const isNew = ({ change, url }: RegionStep): boolean =>
    change === "new" || unattached.includes(new URL(url).hostname);
  await awaitAddresses(
    [
      ...steps.filter(isNew).flatMap((region) => probesOf(region, all)),
      ...(gateway?.isNew ? [edgeProbe(gateway.script.url)] : []),
    ],
    withinMs,
  );
  const beforeMove = async (): Promise<void> => {
    const mayStop =
      options.verify === true &&
      (claims.some((claim) => claim.isRouted && !claim.isDirect && claim.worker === null && mayBeInUse(claim)) ||
        routing.routed.some(({ hosts }) => hosts.some((host) => site && servesUnrouted(site, host))));
    if (declaration && edges) return applyFirst(edges[0], declaration, mayStop, options);
    // Without an admin's token the copies cannot be asked, and a deployment needs none.
    const [edge] = sites ? (edges ?? (await edgesOf(deployable, options).catch(() => []))) : [];
    const namespaces = sites?.declarations.map(({ namespace }) => namespace) ?? [];
    if (edge) reportHomePages(await homePageFaults(edge, namespaces).catch(() => []), mayStop);
  };
  const keptHosts = async (): Promise<readonly DnsHost[]> =>
    edges ? (await callOk(edges[0], ({ api }) => api["dns-records"].$get({ query: {} }))).hosts : [];
  const routing = { account, federation, routed: sites?.routed ?? [], withinMs, warn: progress };
  // The site script comes last, because it needs regions that have its protocol and its key.
  const served = site && (await deploySites({ ...routing, step: site }, { beforeMove, keptHosts }, options, report));
  await Promise.all((served?.taken_over ?? []).map(awaitHost));
  await awaitAddresses(addressesOf(served?.taken_over ?? []).map(siteProbe), withinMs);
  const addresses = addressesOf(served?.hosts ?? []);
  const verified = options.verify && edges ? await verifyDeployment(edges, addresses) : undefined;
  const regions = steps.length === 0 ? "every region runs" : counted(steps.length, "region runs", "regions run");
  print(options.json, { ...report, sites: served, gateway: tunnels, verify: verified }, () =>
    [
      ...(options.sitesOnly ? [] : [`${regions} build ${workspace.build}`]),
      ...(served ? [sitesLine(served)] : options.sitesOnly ? ["no site script needs a change"] : []),
      ...(verified ? [`verify: ${verifySummary(verified)}`] : []),
      ...addresses.map((address) => `site: ${address}`),
      ...addressesOf(served?.dns_hosts ?? []).map((address) => `site: ${address}, delivered by DNS`),
    ].join("\n"),
  );
  if (verified?.passed === false) process.exitCode = EXIT.failed;
}

function probesOf({ id, url, hubs: [hub] }: RegionStep, deployed: readonly RegionStep[]): AddressProbe[] {
  const other = deployed.find((region) => region.id !== id);
  return [edgeProbe(url), ...(hub && other ? [forwardedProbe(url, hub, other.url)] : [])];
}

/** Only warns at the end of the wait, because the scripts are sound and most requests may reach them. */
async function awaitAddresses(probes: readonly AddressProbe[], withinMs: number): Promise<void> {
  const onPage = (name: string): void => step(`waiting for ${name} to reach all of Cloudflare's machines`);
  const { unsettled } = await awaitSpread(probes, { withinMs, onPage });
  endSteps();
  for (const line of unsettled)
    progress(`warning: ${line}. A new address may need more time, so run mpreg verify later`);
}

/** `confirmHosts` has already asked about the DNS records. */
async function applyFirst(
  edge: Target,
  declaration: Declaration,
  mayStop: boolean,
  { stateDir, yes }: DeployOptions,
): Promise<void> {
  // Every pipeline needs `--yes` to deploy at all, so that flag cannot stand for this decision.
  const undone = await undoneByPipeline(edge, declaration, { stateDir, source: SITES_FILE });
  if (undone.length > 0)
    throw new SitesNotReady(
      [
        ...undone.map(visibleLine),
        `${SITES_FILE} was not applied. Correct it, or first apply it with npx --no-install mpreg apply --yes.`,
      ].join("\n"),
    );
  const allow = await guardFile(edge, declaration, { yes });
  // For the same reason, `--yes` vouches for no registered cluster that would get a new secret.
  if (yes && allow?.length)
    throw new SitesNotReady(
      `${SITES_FILE} was not applied. If you trust these clusters, first apply it with npx --no-install mpreg apply --allow ${allow.join(",")}`,
    );
  const applied = await applyDeclaration(edge, declaration, { takeOver: true, stateDir, allow });
  const { version, failing, home_pages: faults = [] } = applied;
  progress(`applied ${SITES_FILE} as version ${version}`);
  for (const { cluster_id, reason } of failing) progress(`warning: ${cluster_id} fails its check: ${reason}`);
  reportHomePages(faults, mayStop);
}

function reportHomePages(faults: readonly HomePageFault[], mayStop: boolean): void {
  for (const warning of homePageWarnings(faults)) progress(warning);
  if (mayStop && faults.some(({ is_certain }) => is_certain))
    throw new SitesNotReady(
      "No visitor was moved, because a home page does not work. To move them anyway, add --no-verify.",
    );
}

/** Replaces the names that the user typed with those in the files. */
function resolved(typed: DeployOptions, { regions }: Federation, sites: DeployableSites | null): DeployOptions {
  const known = regions.map(({ id }) => id);
  const { region, canary, onlyHost } = typed;
  const hostNamed = (name: string): string => {
    const host = sites?.hosts.find((each) => each === domainToASCII(name));
    if (host) return host;
    if (sites?.direct.includes(domainToASCII(name)))
      throw usageError(`--only-host ${name}: with delivery: dns, all hosts of the sites file move at once`);
    throw usageError(`--only-host ${name}: add it to the hosts in the sites file first`);
  };
  return {
    ...typed,
    ...(region && { region: region.map((name) => regionNamed(name, known)) }),
    ...(canary && { canary: regionNamed(canary, known) }),
    ...(onlyHost && { onlyHost: onlyHost.map(hostNamed) }),
  };
}

function refuseObstacles(obstacles: readonly string[]): void {
  if (obstacles.length > 0) throw usageError(`this cannot be deployed yet:\n  ${obstacles.join("\n  ")}`);
}

async function clearance(
  account: Account,
  { federation, sites, tool }: SiteDeployment,
  { region, sitesOnly }: DeployOptions,
): Promise<Clearance> {
  const gateway = URL.parse(federation.gateway?.url ?? "")?.hostname;
  const others: Attachment[] = [...(sites?.hosts ?? []), ...(sites?.direct ?? [])].map((host) => ({
    host,
    isDirect: sites?.direct.includes(host) ?? false,
    script: sites?.script ?? "",
    isRouted: isRouted(host, sites),
  }));
  if (gateway && !gateway.endsWith(".workers.dev"))
    others.push({ host: gateway, script: sharedScriptOf("tunnels", federation.name), isRouted: false });
  const regions = sitesOnly ? [] : (region ?? federation.regions.map(({ id }) => id));
  const cleared = await checkAccount(account, { federation, config: tool.config, regions, others, sites });
  await warnOfBots(account, federation, sites);
  return cleared;
}

interface Survey {
  readonly all: readonly RegionStep[];
  readonly wanted: SurveyOptions["wanted"];
  readonly founding: readonly RegionStep[];
  readonly isCutApart: boolean;
  readonly losses: readonly string[];
}

async function surveyRegions(
  deployable: Deployable,
  {
    account,
    tool,
    workspace,
    unattached,
  }: { account: Account; tool: Wrangler; workspace: Workspace; unattached: readonly string[] },
  options: DeployOptions,
): Promise<Survey> {
  if (options.sitesOnly)
    return { all: [], wanted: { build: null, least: "up" }, founding: [], isCutApart: false, losses: [] };
  const { federation } = deployable;
  const token = tokenFor(deployable, options);
  const previous = await previousDeployment(federation, options.stateDir);
  // The regions of a renamed federation find each other only when all of them have the new name.
  const isRenamed = previous !== null && previous.name !== federation.name;
  const renewal = options.renewSecrets ? await keyLosses(deployable, unattached) : { isCutApart: false, losses: [] };
  const founded = !isRenamed && !renewal.isCutApart && (await isFounded(federation, { token, unattached }));
  const wanted = { build: workspace.build, least: founded ? "healthy" : "up" } as const;
  const all = await lookAround(deployable, { wrangler: tool, wanted, token, unattached }, options);
  const running = all.filter(({ change }) => change !== "new");
  if (previous === null && !options.leaveBehind)
    await refuseForeignRegions(
      account,
      federation.name,
      running,
      options.renewSecrets || options.token ? undefined : token,
    );
  const undeployed = all.filter(({ change }) => change === "new").map(({ id }) => id);
  const deployed = await refuseUnsafeUpload(federation, { previous, token, undeployed }, options.leaveBehind);
  if (deployed.listed === null && deployed.previous === null && running.length > 0)
    progress(`warning: ${UNNOTICED} ${TO_ASK}`);
  const change = { previous, next: federation, regions: running.map(({ id }) => id) };
  const losses = [...renewal.losses, ...(await bindingLosses(account, change))];
  const founding = !founded && all.length === federation.regions.length ? all : [];
  return { all, wanted, founding, isCutApart: renewal.isCutApart, losses };
}

/** Finds out whether `--renew-secrets` drops a key that the regions use, as it must after the keys were lost. */
async function keyLosses(
  deployable: Deployable,
  unattached: readonly string[],
): Promise<Pick<Survey, "isCutApart" | "losses">> {
  const { federation, userKey } = deployable;
  const { env } = process;
  const regions = federation.regions.flatMap(({ id, url }) =>
    url && !unattached.includes(new URL(url).hostname) ? { id, url } : [],
  );
  const peerKeys = env[PEER_KEY] ? Object.values(secretValues([PEER_KEY], env)).map(bareKey) : [];
  const token = userKey && !env[previousOf(userKey)] ? healthToken(deployable, env) : undefined;
  const [apart, rejections] = await Promise.all([
    regionsWithOtherKey(regions, peerKeys),
    Promise.all(regions.map(({ url }) => rejects(url, token))),
  ]);
  const keep = (name: string): string => `If you still have the old key, set it as ${previousOf(name)}`;
  return {
    isCutApart: apart.length > 0,
    losses: [
      ...(apart.length > 0
        ? [
            `${PEER_KEY} differs from that of ${apart.join(", ")}, so writes may fail until every region has the new one. ${keep(PEER_KEY)}`,
          ]
        : []),
      ...(userKey && rejections.includes(true)
        ? [
            `${userKey} differs from the deployed one, so the tokens of all agents and programs would be refused. ${keep(userKey)}`,
          ]
        : []),
    ],
  };
}

/** The regions' edges, with a token that may apply and verify. */
async function edgesOf(deployable: Deployable, options: DeployOptions): Promise<[Target, ...Target[]]> {
  const token = options.token ?? (await deploymentToken(deployable, "admin"));
  if (token === null)
    throw usageError(
      `applying and verifying need an admin's token: give --token, or set ${deployable.userKey ?? "MPREG_TOKEN"}, for example in ${SECRETS_FILE}`,
    );
  return deployable.federation.regions.map(({ url }) => ({ url, token })) as [Target, ...Target[]];
}

function tokenFor(deployable: Deployable, { token }: DeployOptions): RegionAddress["token"] {
  const found = token === undefined ? healthToken(deployable, process.env) : () => token;
  if (found || deployable.federation.settings.security.open.includes("/health")) return found;
  const { userKey } = deployable;
  throw usageError(`/health requires a token: give --token${userKey === null ? "" : `, or export ${userKey}=…`}`);
}

async function dryRun(deployable: Deployable, sites: DeployableSites | null, options: DeployOptions): Promise<void> {
  const { federation, obstacles, secrets, keys } = deployable;
  const { config } = await writeWorkspace(deployable, resolve(options.stateDir), progress);
  const tool: Wrangler = { config, hidden: hiddenOf(deployable) };
  const previous = await previousDeployment(federation, options.stateDir);
  for (const loss of lossesOf(federation, { previous, listed: null })) progress(`warning: ${loss}`);
  const lowered = previous && loweredRole(previous, federation);
  if (lowered) progress(`warning: a Worker whose binding has the role ${lowered} would be refused`);
  const isChosen = (id: string): boolean => !options.sitesOnly && (options.region?.includes(id) ?? true);
  const regions = federation.regions.map(({ id }) => id).filter(isChosen);
  const checked: { region: string; hubs: number; upload: string }[] = [];
  const warnings = new Set<string>();
  const onWarnings = (text: string): void => void warnings.add(text);
  for (const region of regions) {
    step(`${region}: building`);
    const upload = await uploadSize({ ...tool, onWarnings }, region);
    checked.push({ region, hubs: hubsOf(federation, region).length, upload });
  }
  const site =
    sites || options.sitesOnly ? await siteDryRun({ federation, sites, tool: { ...tool, onWarnings } }) : null;
  const gateway = await gatewayDryRun({ federation, sites, tool: { ...tool, onWarnings } });
  endSteps();
  for (const text of warnings) progress(`wrangler: ${text}`);
  const lacking = secretStates(secrets, keys, process.env).filter(({ state }) => state !== "set");
  const columns: readonly Column<(typeof checked)[number]>[] = [
    { title: "region", value: ({ region }) => region },
    { title: "hubs", value: ({ hubs }) => hubs, align: "right" },
    { title: "would upload", value: ({ upload }) => upload },
  ];
  const body = {
    federation: federation.name,
    dry_run: true,
    regions: checked,
    sites: site,
    gateway,
    obstacles,
    secrets_missing: lacking.map(({ name }) => name),
  };
  print(options.json, body, () =>
    [
      ...(checked.length > 0 ? [table(columns, checked)] : []),
      ...(site
        ? [`site script ${site.script} would upload ${site.upload}`, ...site.hosts.map((host) => `  ${host}`)]
        : []),
      ...(gateway ? [`gateway ${gateway.script} would upload ${gateway.upload}`] : []),
      ...obstacles.map((obstacle) => wrapped(`missing: ${obstacle}`, "  ")),
      ...lacking.map(({ name, state }) =>
        wrapped(`${state}: ${name} in the environment, for regions that are new`, "  "),
      ),
    ].join("\n"),
  );
}

/** Surveys the regions. Fails before deploying anything if a required secret is missing or too short. */
async function lookAround(
  { federation, secrets, keys }: Deployable,
  asking: Pick<SurveyOptions, "wrangler" | "wanted" | "token" | "unattached">,
  { region, canary, renewSecrets }: DeployOptions,
): Promise<RegionStep[]> {
  step("checking what is deployed");
  const steps = await survey(federation, { ...asking, secrets, only: region ?? null, canary: canary ?? null });
  endSteps();
  const needed = new Set(steps.flatMap(({ missingSecrets }) => missingSecrets));
  const states = secretStates([...needed, ...(renewSecrets ? secrets : [])], keys, process.env);
  refuseShortKeys(states);
  const lacking = [...needed].filter((name) => !process.env[name]);
  if (lacking.length === 0) return steps;
  const without = steps.filter(({ missingSecrets }) => missingSecrets.some((name) => lacking.includes(name)));
  const known = without.length < federation.regions.length ? "the value that the other regions have" : "…";
  throw usageError(
    [
      `${without.map(({ id }) => id).join(", ")} ${without.length === 1 ? "lacks" : "lack"} secrets that the environment does not have either:`,
      ...lacking.map((name) => `  export ${name}=${known}`),
    ].join("\n"),
  );
}

function stepTable(steps: readonly RegionStep[], renewed: readonly string[]): string {
  const said = { new: "new", update: "update", current: "runs this already" };
  return table(
    [
      { title: "region", value: ({ id }) => id },
      { title: "hubs", value: ({ hubs }) => hubs.length, align: "right" },
      { title: "change", value: ({ change }) => said[change] },
      {
        title: "secrets to set",
        value: ({ missingSecrets }) => [...new Set([...missingSecrets, ...renewed])].join(", ") || "-",
      },
    ],
    steps,
  );
}

function priceLine(federation: Federation, sites: DeployableSites | null): string {
  const profile = federation.settings.profile ?? "responsive";
  const { monthly } = expectedBill(federation, profile, trafficWith(sites, { rps: 0, scrapeInterval: 0 }));
  return `price: about ${monthly.toFixed(2)} USD a month without traffic, including the Workers Paid plan. mpreg plan ${sites ? "--site-rps" : "--rps"} N adds traffic`;
}

interface Changes extends Clearance {
  readonly gateway: GatewayStep | null;
  readonly steps: readonly RegionStep[];
  readonly declaration: Declaration | null;
  readonly site: SiteStep | null;
}

async function confirmSteps(changes: Changes, build: string, options: DeployOptions): Promise<void> {
  const { newSubdomain, gateway, steps, declaration, site, claims, isPaid } = changes;
  if (isPaid === false && !options.yes && (gateway || steps.length > 0 || site)) throw smallPlanRefusal();
  if (newSubdomain) progress(`subdomain: ${newSubdomain}.workers.dev will be registered for the whole account`);
  if (gateway) progress(gatewayChange(gateway));
  await confirmHosts(site, claims, options);
  const regions = steps.length === 1 ? "1 region" : `${steps.length} regions, one at a time`;
  const parts = [
    ...(gateway ? ["the gateway"] : []),
    ...(steps.length > 0 ? [`build ${build} to ${regions}`] : []),
    ...(declaration ? [SITES_FILE] : []),
    ...(site ? ["the site script"] : []),
  ];
  if (parts.length > 0 && !options.yes) await confirm(`Deploy ${parts.join(", and then ")}?`, "--yes");
}
