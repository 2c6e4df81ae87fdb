/** Builds the report of `mpreg plan`: placement, use of limits and expected cost. */
import {
  type Bill,
  type Federation,
  type PrivateNetwork,
  scriptOf,
  sharedScriptOf,
} from "../../hub-core/base/config/index.ts";
import { ORDINARY } from "../../hub-core/services/files/cluster-shape.ts";
import { centerOf, inRollOutOrder } from "../base/rollout/roll-out.ts";
import { missesPerSecond, workerIsolates } from "./bill/cached-reads.ts";
import { checksOf } from "./bill/check-usage.ts";
import { expectedBill, type Traffic } from "./bill/expected-bill.ts";
import { type HubCalls, type HubShortage, hubCalls, hubShortages, isolatesOf } from "./bill/hub-calls.ts";
import type { BilledProfile } from "./bill/idle-work.ts";
import { ISOLATE_MODELS } from "./bill/isolate-models.ts";
import { paidPlanReasons } from "./bill/paid-plan.ts";
import type { Deployable } from "./deployable.ts";
import { type DeployableSites, deployableSites, isRouted, isWildcardHost } from "./deployable-sites.ts";
import { type ExpectedMemory, expectedMemory } from "./expected-memory.ts";
import { type Secret, secretStates } from "./secrets.ts";

export interface PlannedRegion {
  readonly region: string;
  readonly script: string;
  /** Null if the file has neither a URL for the region nor a workers_subdomain. */
  readonly url: string | null;
  readonly hubs: readonly string[];
  readonly location_hint: string | null;
  readonly jurisdiction: string | null;
}

export interface PlannedLimit {
  readonly limit: string;
  readonly used: number;
  readonly max: number;
  /** The hub or federation that is closest to the limit. */
  readonly of: string;
}

export interface PlannedSites extends Pick<DeployableSites, "script" | "warnings"> {
  readonly hosts: readonly { readonly host: string; readonly attached_as: "custom_domain" | "route" }[];
  readonly dns_hosts: readonly string[];
  /** The bill in USD if all sites had one delivery. */
  readonly monthly_by_delivery: { readonly proxy: number; readonly dns: number };
}

export interface Plan {
  readonly federation: string;
  readonly topology: string;
  readonly profile: string | null;
  readonly regions: readonly PlannedRegion[];
  /** Null without sites files. */
  readonly sites: PlannedSites | null;
  /** Null if the federation file does not ask for tunnels. */
  readonly gateway: { readonly script: string; readonly url: string | null } | null;
  readonly private_networks: readonly PrivateNetwork[];
  /** Region ids in rollout order. */
  readonly order: readonly string[];
  readonly secrets: readonly Secret[];
  readonly limits: readonly PlannedLimit[];
  /** The clusters that the limits, the memory and the bills assume. */
  readonly clusters: number;
  /** The encoded size of each cluster's record. */
  readonly cluster_bytes: number;
  readonly memory: readonly ExpectedMemory[];
  readonly obstacles: readonly string[];
  /** Client requests per second that the bills assume. They also assume `scrape_interval` (seconds, 0 for none). */
  readonly rps: number;
  readonly site_rps: number;
  readonly heartbeat_rps: number;
  /** True if clients call through a service binding. */
  readonly binding: boolean;
  /** `misses_per_second` are the reads that reach a hub. */
  readonly cached_reads: Readonly<
    Record<"rps" | "keys" | "max_age_ms" | "isolates" | "misses_per_second", number>
  > | null;
  readonly agents: number;
  /** The clusters behind tunnels that the bills assume. */
  readonly tunnels: number;
  /** True if the bills include the leases of `single_active` services, for all of `site_rps`. */
  readonly leases: boolean;
  readonly scrape_interval: number;
  /** Busy edge isolates in each region. */
  readonly isolates: number;
  readonly hub_calls: readonly HubCalls[];
  readonly hub_shortages: readonly HubShortage[];
  /** The limits of the free plan that the federation exceeds. */
  readonly paid_plan_reasons: readonly string[];
  /** These assume at least three isolates of five minutes in each data centre. */
  readonly bills: Readonly<Partial<Record<BilledProfile, Bill>>>;
  /** The same with one isolate of 30 minutes in each quiet data centre. */
  readonly bills_with_warm_isolates: Plan["bills"];
}

export interface Expectation extends Traffic {
  readonly profiles: readonly BilledProfile[];
}

export function planOf(
  { federation, file, secrets, keys, obstacles }: Deployable,
  env: Readonly<Record<string, string | undefined>>,
  { profiles, ...given }: Expectation,
  sites: DeployableSites | null = null,
): Plan {
  const expected = { ...given, isParsed: secrets.some((name) => !keys.includes(name)) };
  const traffic = trafficWith(sites, expected);
  const priceWith = (delivery: "proxy" | "dns"): number => {
    const changed = (sites?.declarations ?? []).map((each) => ({
      ...each,
      sites: each.sites.map((site) => ({ ...site, delivery })),
    }));
    const profile = federation.settings.profile ?? "responsive";
    return expectedBill(federation, profile, trafficWith(deployableSites(changed, federation), expected)).monthly;
  };
  const regions = federation.regions.map(({ id, url, locationHint, jurisdiction }) => ({
    region: id,
    script: scriptOf(id),
    url,
    hubs: hubsOf(federation, id),
    location_hint: locationHint,
    jurisdiction,
  }));
  const updates = regions.map(({ region: id, hubs }) => ({ id, hubs }));
  const { clusters = federation.clusters.length, like = ORDINARY, cachedReads = null } = expected;
  const isolates = isolatesOf(federation, traffic);
  const calls = hubCalls(federation, traffic);
  const billsOf = (assumed: Traffic): Plan["bills"] =>
    Object.fromEntries(profiles.map((profile) => [profile, expectedBill(federation, profile, assumed)]));
  return {
    federation: federation.name,
    topology: file,
    profile: federation.settings.profile,
    regions,
    sites: sites && {
      script: sites.script,
      hosts: sites.hosts.map((host) => ({
        host,
        attached_as: isWildcardHost(host) || isRouted(host, sites) ? "route" : "custom_domain",
      })),
      dns_hosts: sites.direct,
      monthly_by_delivery: { proxy: priceWith("proxy"), dns: priceWith("dns") },
      warnings: sites.warnings,
    },
    gateway: federation.gateway ? { script: sharedScriptOf("tunnels", federation.name), ...federation.gateway } : null,
    private_networks: federation.privateNetworks ?? [],
    order: inRollOutOrder(updates, centerOf(federation)).map(({ id }) => id),
    secrets: secretStates(secrets, keys, env),
    limits: limitsOf(federation, clusters),
    clusters,
    cluster_bytes: like.bytes,
    memory: expectedMemory(federation, clusters, like),
    obstacles: [...obstacles, ...(sites?.obstacles ?? [])],
    rps: traffic.rps,
    site_rps: expected.siteRps ?? 0,
    heartbeat_rps: traffic.heartbeatRps ?? 0,
    binding: traffic.isBound ?? false,
    cached_reads: cachedReads && {
      rps: cachedReads.rps,
      keys: cachedReads.keys,
      max_age_ms: cachedReads.maxAgeMs,
      isolates: workerIsolates(cachedReads),
      misses_per_second: missesPerSecond(cachedReads),
    },
    agents: traffic.agents ?? 0,
    tunnels: traffic.tunnels ?? 0,
    leases: traffic.hasLeases,
    scrape_interval: traffic.scrapeInterval,
    isolates,
    hub_calls: calls,
    hub_shortages: hubShortages(calls, isolates),
    paid_plan_reasons: paidPlanReasons(federation, traffic),
    bills_with_warm_isolates: billsOf({ ...traffic, isolateModel: ISOLATE_MODELS.warm }),
    bills: billsOf(traffic),
  };
}

/** If some sites have the delivery `proxy`, all visitors count as theirs. */
export function trafficWith(
  sites: DeployableSites | null,
  expected: Traffic,
): Traffic & { readonly hasLeases: boolean } {
  if (sites === null) return { ...expected, hasLeases: false };
  const isDirect = sites.hosts.length === 0 && sites.direct.length > 0;
  return {
    ...expected,
    ...checksOf(sites),
    hasLeases: sites.hasSingleActive && !isDirect,
    ...(isDirect && { siteRps: 0 }),
  };
}

export function hubsOf({ hubs }: Federation, region: string): string[] {
  return hubs.filter((hub) => hub.region === region).map(({ id }) => id);
}

function limitsOf({ hubs, settings, name }: Federation, clusters: number): PlannedLimit[] {
  const { maxRegionalHubs, maxChildHubs, maxClusters } = settings.limits;
  const childrenOf = (tier: string): { of: string; used: number } =>
    hubs
      .filter((hub) => hub.tier === tier)
      .map(({ id }) => ({ of: id, used: hubs.filter(({ parent }) => parent === id).length }))
      .reduce((most, next) => (next.used > most.used ? next : most), { of: "-", used: 0 });
  return [
    { limit: "max_regional_hubs", max: maxRegionalHubs, ...childrenOf("global") },
    { limit: "max_child_hubs", max: maxChildHubs, ...childrenOf("regional") },
    { limit: "max_clusters", max: hubs.length * maxClusters, of: `${name}, all hubs`, used: clusters },
  ];
}
