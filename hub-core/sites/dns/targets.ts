/** Finds the hosts whose records the hubs keep, the addresses that each may name, and how those are checked. */
import { checkedUrls } from "../../base/checks/endpoints.ts";
import { checkOptionsOf } from "../../base/checks/options.ts";
import { mayServeInWindow } from "../../base/checks/window.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { hash32 } from "../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { isGone } from "../../base/wire/catalog.ts";
import type { Declaration, DeclaredService, DnsSettings } from "../../services/declaration/declaration.ts";
import { hasRecords, isInZone } from "../../services/declaration/dns.ts";
import { recordValue, targetOf } from "../../services/declaration/dns-values.ts";
import { healthCheckOf } from "../../services/declaration/registrations.ts";
import { exampleOf } from "../../services/declaration/service-hosts.ts";
import type { DnsCandidate } from "./decision.ts";
import type { Probe } from "./probes.ts";
import { type Entrance, type HostReport, MAX_VALUES } from "./records.ts";

export interface Target extends Omit<DnsCandidate, "findings"> {
  readonly probe: Probe;
  /** When time alone changes `drain`. */
  readonly changesAt?: Millis | undefined;
}

export interface KeptHost {
  readonly namespace: string;
  readonly host: string;
  readonly service: string;
  readonly settings: DnsSettings;
  readonly fallback: string | null;
  /** Null if the records name the nodes. */
  readonly clusters: readonly Target[] | null;
  /** The origin that is requested at each node. */
  readonly url: string;
}

export const DRAINED = "is drained";

/** Time for the change itself, so that the TTL has passed when a maintenance window begins. */
const CHANGE_WITHIN_MS: DurationMs = 10_000;

export function keptHostsOf({ namespace, dns, sites, services }: Declaration, hasNodes: boolean): KeptHost[] {
  if (!dns) return [];
  return sites.flatMap(({ hosts, delivery, fallback = "", service = "", outside_check: given }) => {
    const direct = delivery === "dns" && services.find(({ name }) => name === service);
    if (!direct && !hasNodes) return [];
    const names = hosts.filter((host) => isInZone(host, dns) && hasRecords(host));
    const shared = {
      namespace,
      service,
      settings: dns,
      fallback: recordValue(fallback),
      clusters: direct ? clustersOf(direct) : null,
    };
    // A node may have no certificate for a name that is guessed from a wildcard.
    const named = (host: string): string => [host, ...names].find((each) => !each.startsWith("*")) ?? exampleOf(host);
    const origin = typeof given === "string" ? new URL(given).origin : null;
    return names.map((host) => ({ ...shared, host, url: origin ?? `https://${named(host)}` }));
  });
}

/** It differs when other records are meant, and stays the same when only a secret is replaced. */
export function providerOf({ settings: { provider, server, url = "" } }: KeptHost): string {
  return `${provider} ${server ?? URL.parse(url)?.host}`;
}

function clustersOf(service: DeclaredService): Target[] {
  return service.clusters.flatMap(({ id: clusterId, endpoints, priority = 0, check = service.check }) => {
    if (!check) return [];
    const urls = endpoints.map(({ url }) => url);
    const { url: first, interval_ms: everyMs, timeout_ms: timeoutMs } = healthCheckOf(check, urls);
    const checked = [...checkedUrls(first, urls).keys()];
    return Array.from(new Set(urls.flatMap((url) => targetOf(url) ?? [])), (value): Target => {
      const url = checked.find((each) => targetOf(each) === value) ?? first;
      const request = { clusterId, options: checkOptionsOf(check) };
      const probe = { id: hash32(`${clusterId} ${url}`), url, everyMs, timeoutMs, request };
      return { value, server: clusterId, priority, drain: null, probe };
    });
  });
}

export function withDrain(
  target: Target,
  { targets }: HostReport,
  catalog: CatalogView,
  ttlMs: DurationMs,
  now: Millis,
): Target {
  const record = catalog.cluster(target.server)?.record;
  if (!record) return { ...target, drain: targets.find(({ server }) => server === target.server)?.drain ?? null };
  const { draining, maintenance } = record;
  if (draining) return { ...target, drain: DRAINED };
  if (!maintenance || now >= maintenance.endsAt) return target;
  const leavesAt = maintenance.startsAt - ttlMs - CHANGE_WITHIN_MS;
  return now < leavesAt
    ? { ...target, changesAt: leavesAt }
    : {
        ...target,
        drain: "has a maintenance window",
        isLastResort: mayServeInWindow(record),
        changesAt: maintenance.endsAt,
      };
}

export function lacksCertificate({ host, url }: KeptHost, entrances: ReadonlyMap<HubId, Entrance>): boolean {
  return url.startsWith("https:") && ![...entrances.values()].some(({ ready }) => ready.includes(hash32(host)));
}

/** A node that is down can neither share its certificate nor pass a challenge on. */
export function runningAmong(nodes: Iterable<[HubId, Entrance]>, catalog: CatalogView): Map<HubId, Entrance> {
  return new Map([...nodes].filter(([server]) => !isGone(catalog.hub(server)?.state ?? "left")));
}

export function nodesOf(
  kept: KeptHost,
  entrances: ReadonlyMap<HubId, Entrance>,
  { catalog, self }: { readonly catalog: CatalogView; readonly self: HubId },
  report: HostReport,
): Target[] {
  const away = report.targets.flatMap(({ server, value, drain }): [HubId, Entrance][] =>
    entrances.has(server) || !catalog.hub(server)
      ? []
      : [[server, { addresses: [value], ready: [], leaving: drain !== null }]],
  );
  const nodes = [...entrances, ...away].sort(([a], [b]) => (a < b ? -1 : 1));
  const running = runningAmong(nodes, catalog);
  const named = nodes.filter(([, { addresses }]) => addresses.some((each) => report.published?.values.includes(each)));
  const isNamed = named.length > 0 && named.every(([server]) => running.has(server));
  // An authority issues a certificate only after DNS leads to running nodes. A wildcard never gets one that way.
  const isPlain = (!isNamed || kept.host.startsWith("*")) && lacksCertificate(kept, running);
  const targets = nodes.flatMap(([server, { addresses, ready, leaving }]) => {
    const hub = catalog.hub(server);
    const planned = leaving ? "is being stopped" : hub?.record?.draining ? DRAINED : null;
    const drain = !hub || hub.state === "left" ? "has stopped or was removed" : planned;
    const isReady = ready.includes(hash32(kept.host));
    // A node whose hub is gone may still serve with its certificate, and then comes first.
    const takesAnyAnswer = isPlain && !isReady;
    const url = takesAnyAnswer ? `http://${new URL(kept.url).hostname}` : kept.url;
    const isVouchedFor = server === self && (takesAnyAnswer || isReady);
    return addresses.map((address): Target => {
      const probe = {
        id: hash32(`${address} ${url}`),
        url,
        isReady,
        request: { address, takesAnyAnswer, isVouchedFor },
      };
      return { value: address, server, priority: Number(takesAnyAnswer), drain, probe };
    });
  });
  return targets.slice(0, MAX_VALUES);
}
