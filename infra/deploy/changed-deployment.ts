/**
 * Finds the hubs whose data a deployment would leave behind. A hub's Durable Object is found by its region's script, the
 * jurisdiction and the hub's id, so an edit of any of them would deploy an empty hub.
 */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Health, ListedHub, RegistryStatus } from "../../client/answers.ts";
import { fetchAsMpreg } from "../../client/user-agent.ts";
import type { Splits } from "../../hub-core/base/config/hub-config.ts";
import { type Federation, withoutPlaceholders } from "../../hub-core/base/config/index.ts";
import type { ActiveList, ActiveService } from "../../hub-core/services/active/answers.ts";
import type { Declaration } from "../../hub-core/services/declaration/declaration.ts";
import { servicesOf } from "../../hub-core/services/declaration/service-hosts.ts";
import { counted } from "../base/plural.ts";
import type { RegionAddress } from "../base/rollout/region-health.ts";
import { UnusablePath, writeJson } from "../base/runtime/files.ts";
import { type Deployable, readDeployable } from "./deployable.ts";

type DeployedHub = Pick<ListedHub, "hub_id" | "region" | "tier"> & Partial<Pick<ListedHub, "state" | "clusters">>;

export interface Deployed {
  /** The federation file that was last deployed from this state directory. */
  readonly previous: Federation | null;
  /** The hubs that the running federation lists. Null if no region answered. */
  readonly listed: readonly DeployedHub[] | null;
  /** The jurisdiction that each running region reports, or `none`. Null if its edge has not answered. */
  readonly jurisdictions?: ReadonlyMap<string, string | null>;
  /** The regions whose edge has answered, even if only to demand a token. */
  readonly answering?: readonly string[];
  /** The software versions that the running regions report. */
  readonly versions?: readonly string[];
  /** The running `single_active` services. */
  readonly active?: readonly ActiveService[];
  /** True if a running service has `request_headers`. */
  readonly hasRequestHeaders?: boolean;
  /** True if a running site leaves the use of the cache to the default. */
  readonly hasDefaultCache?: boolean;
  /** True if a running service has a declared check and no site. */
  readonly hasCheckWithoutSite?: boolean;
  /** True if a canary has stopped a version, or a split leaves some clusters without a share, or may do so. */
  readonly withholds?: boolean;
  /** True if the services could not be read, so that the fields above may miss some. */
  readonly isIncomplete?: boolean;
}

export interface Asking extends Pick<Deployed, "previous">, Pick<RegionAddress, "token"> {
  /** The regions that are known to have no script. */
  readonly undeployed?: readonly string[];
}

const CALL_TIMEOUT_MS = 10_000;

const recordOf = (stateDir: string, name: string): string => join(stateDir, "deploy", name, "federation.json");

export function recordDeployment({ federation, bundled }: Deployable, stateDir: string): Promise<void> {
  return writeJson(recordOf(stateDir, federation.name), bundled);
}

export async function previousDeployment(federation: Federation, stateDir: string): Promise<Federation | null> {
  const names = await readdir(join(stateDir, "deploy")).catch(() => []);
  const read = await Promise.all(names.map((each) => readDeployable(recordOf(stateDir, each)).catch(() => null)));
  const recorded = read.flatMap((each) => each?.federation ?? []);
  return predecessorOf(federation, recorded);
}

/** Returns the federation of the same name, or else one that has the address of one of its regions. */
function predecessorOf({ name, regions }: Federation, recorded: readonly Federation[]): Federation | null {
  const urls = regions.flatMap(({ url }) => url ?? []);
  const sharesUrl = (other: Federation): boolean => other.regions.some(({ url }) => urls.includes(url ?? ""));
  return recorded.find((other) => other.name === name) ?? recorded.find(sharesUrl) ?? null;
}

/**
 * Returns the losses of a federation that is about to replace the one in the wrangler file. After an upload from
 * another machine, the replaced file is the only trace of what runs. In that case it becomes the record.
 */
export async function lossesOfRewrite(
  next: Federation,
  replaced: Deployable | null,
  stateDir: string,
): Promise<string[]> {
  const previous = await previousDeployment(next, stateDir);
  if (previous) return lossesOf(next, { previous, listed: null });
  if (replaced === null || replaced.obstacles.length > 0) return [];
  const losses = lossesOf(next, { previous: predecessorOf(next, [replaced.federation]), listed: null });
  if (losses.length > 0) await recordDeployment(replaced, stateDir);
  return losses;
}

/** Asks the running federation for its hubs, their jurisdictions and versions, and its active clusters. */
export async function deployedNow(
  federation: Federation,
  { previous: recorded, token, undeployed = [] }: Asking,
): Promise<Deployed> {
  const ask = (regions: Federation["regions"] = []): Promise<readonly DeployedHub[] | null> =>
    Promise.any(regions.flatMap(({ id, url }) => (url && !undeployed.includes(id) ? listedAt(url, token) : []))).catch(
      () => null,
    );
  const reported = federation.regions.map(async ({ id, url }) => ({
    id,
    url,
    ...(url && !undeployed.includes(id) && (await reportAt(url, token))),
  }));
  // A region that was taken out of the file is asked last, because it may not know that it was removed.
  // No token may go to a placeholder address, which an old record can have.
  const listed = (await ask(federation.regions)) ?? (recorded && (await ask(withoutPlaceholders(recorded).regions)));
  const hubs = recorded?.hubs.filter(({ region }) => !undeployed.includes(region)) ?? [];
  const reports = await Promise.all(reported);
  const running = reports.find(({ version }) => version !== undefined);
  return {
    previous: recorded && hubs.length > 0 ? { ...recorded, hubs } : null,
    listed,
    jurisdictions: new Map(reports.map(({ id, jurisdiction = null }) => [id, jurisdiction])),
    answering: reports.flatMap(({ id, hasAnswered }) => (hasAnswered ? id : [])),
    versions: reports.flatMap(({ version }) => version ?? []),
    ...(running?.url && (await servicesAt(running.url, token))),
  };
}

async function servicesAt(url: string, token: RegionAddress["token"]): Promise<Partial<Deployed>> {
  const [declarations, active, withholds] = await Promise.all([
    declarationsAt(url, token).catch(() => null),
    activeAt(url, token).catch(() => null),
    // Only an admin may read the splits, and most deployments ask as a viewer.
    withholdsAt(url, token).catch(() => true),
  ]);
  return {
    active: active ?? [],
    hasRequestHeaders: declarations?.some(hasRequestHeaders) ?? false,
    hasDefaultCache: declarations?.some(hasDefaultCache) ?? false,
    hasCheckWithoutSite: declarations?.some(hasCheckWithoutSite) ?? false,
    withholds,
    isIncomplete: declarations === null || active === null,
  };
}

async function read<T>(url: string, token: RegionAddress["token"]): Promise<Partial<T>> {
  const response = await get(url, token);
  const body = (await response.json()) as Partial<T>;
  if (!response.ok) throw new Error(`${url} answered ${response.status}`);
  return body;
}

async function get(url: string, token: RegionAddress["token"]): Promise<Response> {
  return fetchAsMpreg(url, {
    headers: token ? { authorization: `Bearer ${await token()}` } : {},
    signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
  });
}

/** True only if the region answers, and refuses the token. */
export async function rejects(url: string, token: RegionAddress["token"]): Promise<boolean> {
  const response = token && (await get(`${url}/api/registry/status`, token).catch(() => null));
  await response?.arrayBuffer().catch(() => null);
  return response?.status === 401;
}

async function reportAt(
  url: string,
  token: RegionAddress["token"],
): Promise<{
  readonly jurisdiction: string | null;
  readonly version: string | undefined;
  readonly hasAnswered: boolean;
}> {
  const response = await get(`${url}/health`, token).catch(() => null);
  const health = (await response?.json().catch(() => null)) as Partial<Health> | null | undefined;
  const jurisdiction = response?.headers.get("x-mpreg-jurisdiction") ?? null;
  return { jurisdiction, version: health?.version, hasAnswered: jurisdiction !== null || response?.status === 401 };
}

async function activeAt(url: string, token: RegionAddress["token"]): Promise<readonly ActiveService[]> {
  const { services = [] } = await read<ActiveList>(`${url}/api/active`, token);
  return services;
}

async function declarationsAt(url: string, token: RegionAddress["token"]): Promise<Declaration[]> {
  const { services = [] } = await read<{ services: { namespace: string }[] }>(`${url}/api/sites?clusters=count`, token);
  const found: Declaration[] = [];
  for (const namespace of new Set(services.map((each) => each.namespace))) {
    const exported = `${url}/api/sites/export?${new URLSearchParams({ namespace })}`;
    const { declaration } = await read<{ declaration: Declaration }>(exported, token);
    if (declaration) found.push(declaration);
  }
  return found;
}

function hasRequestHeaders({ services }: Declaration): boolean {
  return services.some(({ request_headers = {} }) => Object.keys(request_headers).length > 0);
}

export function hasDefaultCache({ sites = [], services }: Declaration): boolean {
  const proxied = sites.filter(({ delivery }) => delivery !== "dns").flatMap(servicesOf);
  return services.some(({ name, cache }) => cache === undefined && proxied.includes(name));
}

export function hasCheckWithoutSite({ sites = [], services }: Declaration): boolean {
  const served = sites.flatMap(servicesOf);
  return services.some(
    ({ name, check, clusters = [] }) => !served.includes(name) && clusters.some((cluster) => cluster.check ?? check),
  );
}

async function listedAt(url: string, token: RegionAddress["token"]): Promise<readonly DeployedHub[]> {
  const response = await get(`${url}/api/registry/status`, token);
  const { hubs = [] } = (await response.json()) as Partial<RegistryStatus>;
  if (hubs.length === 0) throw new Error(`${url} lists no hubs`);
  return hubs;
}

/** Returns one line for each change that would cut the federation off from stored data. */
export function lossesOf(federation: Federation, deployed: Deployed): string[] {
  const { previous, listed } = deployed;
  const hubsIn = (file: Federation): DeployedHub[] =>
    file.hubs.map(({ id, region, tier }) => ({ hub_id: id, region, tier }));
  const recorded = previous ? hubsIn(previous) : [];
  // Without a list or a record, the file's own hubs can still change their jurisdiction.
  const hubs = listed ?? hubsIn(previous ?? federation);
  const hasRegion = (region: string): boolean => federation.regions.some(({ id }) => id === region);
  // A hub that an earlier deployment left behind is still listed, and must not stop every later one. Such a hub has failed,
  // or runs on in the script of its region.
  const isGivenUp = ({ hub_id, state, region }: DeployedHub): boolean =>
    !recorded.some((hub) => hub.hub_id === hub_id) && (state === "failed" || (previous !== null && !hasRegion(region)));
  // The last hub of a region that shuts down keeps the region's strong keys.
  const hasHandedOver = ({ state, tier, region }: DeployedHub): boolean =>
    state === "left" &&
    (tier === "global" ||
      !hasRegion(region) ||
      hubs.some((other) => other.region === region && other.tier !== "global" && other.state !== "left"));
  const lines = hubs.flatMap((hub) => {
    const fate = isGivenUp(hub) || hasHandedOver(hub) ? null : fateOf(hub, federation, deployed);
    const clusters = hub.clusters ? `${counted(hub.clusters, "cluster")}, ` : "";
    return fate === null
      ? []
      : [`${hub.hub_id} (${hub.tier} hub in ${hub.region}) ${fate}: ${clusters}its keys and votes`];
  });
  if (previous === null || previous.name === federation.name) return lines;
  const renamed = `the federation ${previous.name} is now named ${federation.name}: hubs of different names refuse each other, so the regions are cut apart until all are deployed`;
  return [renamed, ...lines];
}

function fateOf(
  { hub_id, region, tier }: DeployedHub,
  next: Federation,
  { previous, jurisdictions }: Deployed,
): string | null {
  const named = next.hubs.find(({ id }) => id === hub_id);
  if (!named) return "is not in the file";
  if (named.region !== region || named.tier !== tier) return `is now a ${named.tier} hub in ${named.region}`;
  const [recorded, after] = [previous, next].map((file) => {
    const found = file?.regions.find(({ id }) => id === region);
    return found && (found.jurisdiction ?? "none");
  });
  const before = jurisdictions?.get(region) ?? recorded;
  if (before === undefined || before === after) return null;
  return `would start empty, because its jurisdiction changes from ${before} to ${after}`;
}

export function lossRefusal(losses: readonly string[], deployed: Deployed): UnusablePath {
  const advice = lossAdvice(losses, deployed, { toAsk: TO_ASK, toGoOn: "run mpreg deploy --leave-behind once" });
  return new UnusablePath(`nothing was deployed, because the federation file would leave data behind:\n${advice}`);
}

export function lossAdvice(
  losses: readonly string[],
  { listed }: Deployed,
  { toAsk, toGoOn }: Readonly<Record<"toAsk" | "toGoOn", string>>,
): string {
  return [
    ...losses.map((line) => `  ${line}`),
    ...(listed === null ? [`No region listed its hubs, so these may have been shut down. ${toAsk}`] : []),
    "To keep the data, undo these changes.",
    "To remove, rename or move a hub, first run mpreg shutdown HUB, which hands its data to the other hubs of its groups. For a whole region, run mpreg regions remove REGION.",
    `To go on without the data, ${toGoOn}. Groups that need the votes of these hubs then refuse writes.`,
  ].join("\n");
}

export const UNNOTICED = "no region listed its hubs, so a renamed or removed hub would go unnoticed.";
export const TO_ASK = "To let mpreg ask them, give --token or export the users' key.";

async function withholdsAt(url: string, token: RegionAddress["token"]): Promise<boolean> {
  const [{ canaries = [] }, { effective }] = await Promise.all([
    read<{ canaries: { state: string }[] }>(`${url}/api/canaries`, token),
    read<{ effective: { routing?: { splits?: Splits } } }>(`${url}/admin/config`, token),
  ]);
  return canaries.some(({ state }) => state === "stopped") || hasUnusedSide(effective?.routing?.splits ?? {});
}

/** True if an entry has a share of 0, or if the entries leave no share for other clusters. */
export function hasUnusedSide(splits: Splits): boolean {
  return Object.values(splits).some(
    (arms) => arms.some(({ share }) => share === 0) || arms.reduce((sum, { share }) => sum + share, 0) > 0.99995,
  );
}
