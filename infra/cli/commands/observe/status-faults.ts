/** Why a region or a hub is not healthy, and which databases were damaged, as `mpreg status` shows it. */

import { askNode, runningNodes } from "../../../../addons/servers/node/node-access.ts";
import type { Cluster, Health, HubStatus, ListedHub } from "../../../../client/answers.ts";
import type { NamedService } from "../../../../hub-core/base/service-name.ts";
import { serviceName } from "../../../../hub-core/base/service-name.ts";
import { call, type Target } from "../../../base/api.ts";
import { counted } from "../../../base/plural.ts";
import { firstOf, someOf, wrapped } from "../../table.ts";
import type { TargetOptions } from "../../target.ts";
import { sickLines } from "../catalog/cluster-text.ts";

/** A 503 of `GET /health` carries either the health or a problem, so every field may be missing. */
export type ReportedHealth = Partial<Health>;

/** The first detail of each failing check. Hubs list faults before informational notes. */
export function faultsOf({ checks }: ReportedHealth): string[] {
  const ill = Object.values(checks ?? {}).filter(({ status }) => status === "degraded" || status === "unhealthy");
  return [...new Set(ill.flatMap(({ details }) => details.split("; ").slice(0, 1)))];
}

export function faultLines(
  regions: readonly { readonly region: string; readonly faults: readonly string[] }[],
): string[] {
  const lines = regions.flatMap(({ region, faults }) => faults.map((fault) => `${region}: ${fault}`));
  return section("not healthy", lines);
}

/** The health of the hub that answers at the target. A hub that could not join is in no other hub's tables. */
export async function answeringHub(target: Target): Promise<ReportedHealth | null> {
  const answer = await call(target, ({ health }) => health.$get()).catch(() => null);
  const health = answer?.body as ReportedHealth | null | undefined;
  return health?.checks ? health : null;
}

/** The health of the other nodes in the state directory, because a hub that could not join reports the reason itself. */
export async function otherNodes({ stateDir, token }: TargetOptions, target: Target): Promise<ReportedHealth[]> {
  const others = (await runningNodes(stateDir)).filter(({ url }) => url !== target.url);
  const answers = await Promise.all(others.map((node) => askNode<ReportedHealth>(node, "/health", token)));
  return answers.filter((health) => health !== null);
}

export function hubFaultLines(hubs: readonly ReportedHealth[]): string[] {
  const lines = hubs.flatMap((health) => faultsOf(health).map((fault) => `${health.node_id}: ${fault}`));
  return section("not healthy", lines);
}

/** Leaves out the causes that `shown` already has. */
export function blockedGroupLines(groups: HubStatus["consensus"], shown: readonly string[]): string[] {
  const lines = Object.entries(groups).flatMap(([group, { cannot_write: cause }]) =>
    cause ? `${group}: ${cause}` : [],
  );
  return section(
    "cannot write",
    lines.filter((line) => !shown.some((fault) => fault.startsWith(line))),
  );
}

type Shedding = HubStatus["shedding"];

const REQUESTS_OF: Readonly<Record<Shedding[number]["priority"], string>> = {
  peer: "calls of other hubs",
  urgent: "heartbeats, renewals or commands",
  read: "routes or reads",
  write: "writes",
  listing: "listings",
};

export function sheddingOf(statuses: readonly HubStatus[]): Shedding {
  const all = statuses.flatMap(({ shedding }) => shedding);
  return [...new Map(all.map((shed) => [`${shed.hub_id} ${shed.refused_by} ${shed.priority}`, shed])).values()];
}

export function sheddingLines(shedding: Shedding): string[] {
  const lines = shedding.map(
    ({ hub_id, refused_by, priority, requests, since_at }) =>
      `${hub_id}: the ${refused_by} has refused ${REQUESTS_OF[priority] ?? priority} since ${since_at}, ${requests} in all`,
  );
  return section("shedding load", lines);
}

interface NearlyFull {
  readonly limit: string;
  readonly used: number;
  readonly max: number;
  readonly remedy: string;
}

const NEARLY_FULL = 0.8;
/** The limits at which the federation refuses registrations. */
const REMEDIES = {
  catalog_space: "Remove clusters, or shorten their metadata and endpoints.",
  cluster_slots: "Remove clusters, raise limits.max_clusters or add hubs.",
  unconfirmed_removals: 'Start the failed hubs, or run "mpreg hubs remove" for one that is gone for good.',
};

/** Takes each limit from the hub that is nearest to it, because the sides of a partition have different figures. */
export function nearlyFull(statuses: readonly Pick<HubStatus, "limits">[]): NearlyFull[] {
  return Object.entries(REMEDIES).flatMap(([limit, remedy]) => {
    const [fullest] = statuses
      .flatMap(({ limits }) => limits?.[limit] ?? [])
      .sort((a, b) => b.used / b.max - a.used / a.max);
    return fullest && fullest.used / fullest.max >= NEARLY_FULL ? [{ limit, ...fullest, remedy }] : [];
  });
}

export function nearlyFullLines(limits: readonly NearlyFull[]): string[] {
  const lines = limits.map(({ limit, used, max, remedy }) => {
    const inMiB = (bytes: number): string => (bytes / 1_048_576).toFixed(1);
    const use = limit === "catalog_space" ? `${inMiB(used)} of ${inMiB(max)} MiB` : `${used} of ${max}`;
    return `${limit}: ${Math.round((100 * used) / max)} % used (${use}). ${remedy}`;
  });
  const isFull = limits.some(({ used, max }) => used >= max);
  const state = isFull
    ? "full, and only smaller namespaces can use its reserve"
    : "nearly full, and refuses registrations at its limit";
  return section(`warning: the catalog is ${state}`, lines);
}

type StoredCopy = NonNullable<HubStatus["stored_copy"]> & { readonly region: string };

/** One for each region. */
export function storedCopies(statuses: readonly Pick<HubStatus, "region" | "stored_copy">[]): StoredCopy[] {
  const all = statuses.flatMap(({ region, stored_copy }) => (stored_copy ? { region, ...stored_copy } : []));
  return [...new Map(all.map((copy) => [copy.region, copy])).values()];
}

export function storedCopyLines(copies: readonly StoredCopy[]): string[] {
  const lines = copies.flatMap(({ region, services, flags, left_out_services, left_out_flags }) =>
    [
      left_out_services.length > 0 && `services with too many clusters to fit: ${someOf(left_out_services)}`,
      services && `all but ${counted(services.used, "service")}, because the catalog is too large to store whole`,
      left_out_flags.length > 0 && `flags whose values are too long: ${someOf(left_out_flags)}`,
      flags.used >= flags.max && `all but the ${flags.max} most used flags`,
    ].flatMap((text) => (text ? `${region}: ${text}` : [])),
  );
  return section("left out of the edges' stored catalog (new isolates lack these while no hub answers)", lines);
}

interface ExpiringToken {
  readonly cluster_id: string;
  readonly expires_at: string;
}

/** The earliest first. */
export async function expiringTokens(target: Target): Promise<ExpiringToken[]> {
  const page = await call(target, ({ api }) => api.clusters.$get({ query: { agent_token: "expiring" } }));
  return (page.ok ? page.body.clusters : [])
    .flatMap(({ cluster_id, token_expires_at: expires_at }) => (expires_at ? [{ cluster_id, expires_at }] : []))
    .sort((a, b) => a.expires_at.localeCompare(b.expires_at));
}

export function tokenLines(tokens: readonly ExpiringToken[]): string[] {
  const lines = tokens.map(
    ({ cluster_id, expires_at }) =>
      `${cluster_id}: its token ${Date.parse(expires_at) > Date.now() ? "expires" : "expired"} at ${expires_at}`,
  );
  return section("agents that need a new token (mpreg token --role agent --cluster ID)", lines);
}

export async function sickClusters(target: Target): Promise<Cluster[]> {
  const page = await call(target, ({ api }) => api.clusters.$get({ query: { endpoints: "sick" } }));
  return page.ok ? [...page.body.clusters] : [];
}

export function sickClusterLines(clusters: readonly Cluster[]): string[] {
  const lines = clusters.flatMap((cluster) => sickLines(cluster).map((line) => `${cluster.cluster_id}: ${line}`));
  return section("sick endpoints", lines);
}

export function unservedLines(services: readonly NamedService[]): string[] {
  return section("services without a healthy cluster", services.map(serviceName));
}

/** The distance from which a hub's measurements no longer concern its declared place. */
const FAR_KM = 500;

export function placementLines(hubs: readonly ListedHub[]): string[] {
  const lines = hubs.flatMap(({ hub_id, data_centre: at }) =>
    at && at.distance_km > FAR_KM ? `${hub_id} runs in ${at.code}, ${at.distance_km} km from its coordinates` : [],
  );
  return section("hubs far from their declared place (their measurements count for where they run)", lines);
}

export function damagedLines(files: readonly string[]): string[] {
  return section("damaged databases, kept until you delete them", files);
}

const MOST_LINES = 10;

function section(title: string, lines: readonly string[]): string[] {
  const shown = firstOf(lines, MOST_LINES).map((line) => wrapped(line.replace(/\p{Cc}/gu, "?"), "  "));
  return shown.length === 0 ? [] : [[title, ...shown].join("\n")];
}
