/** Says which URLs are checked from outside, and by which hubs. */
import type { OutsideCheck } from "../../base/checks/outside.ts";
import type { HubView } from "../../base/machine/catalog-view.ts";
import { sentHost } from "../../base/network/host-header.ts";
import { TIERS } from "../../base/types.ts";
import { MAX_OUTSIDE_URLS } from "../../base/wire/incident-records.ts";
import { OUTSIDE_SINCE } from "../../base/wire/versions.ts";
import { bySeniority } from "../../catalog/view/seniority.ts";
import type { Declaration, Site } from "../declaration/declaration.ts";

export interface Target extends OutsideCheck {
  readonly namespace: string;
  /** Empty for a site that only redirects. */
  readonly service: string;
  /** The host, and the port unless it is the usual one. */
  readonly name: string;
}

/** Two regions can confirm a failure while a third is down. Each further one would only add to the bill. */
export const MAX_OBSERVERS = 3;
/** Names (RFC 2606) and addresses (RFC 5737, RFC 3849) of examples and tests. */
const RESERVED =
  /(^|\.)(example(\.(com|net|org))?|test|invalid|localhost)$|^(192\.0\.2|198\.51\.100|203\.0\.113|127\.\d+\.\d+)\.\d+$|^\[(2001:db8:|::1\])/;

/** Returns one hub for each observing region. The choice ignores start times, so that a restart does not move the duty. */
export function observersOf(hubs: Iterable<HubView>): HubView[] {
  const able = bySeniority(hubs, OUTSIDE_SINCE).sort(
    (a, b) => TIERS.indexOf(a.tier) - TIERS.indexOf(b.tier) || (a.hubId < b.hubId ? -1 : 1),
  );
  return [...Map.groupBy(able, ({ region }) => region).values()]
    .flatMap(([first]) => first ?? [])
    .slice(0, MAX_OBSERVERS);
}

export function urlsOf({
  hosts,
  delivery,
  outside_check: given,
}: Pick<Site, "hosts" | "delivery" | "outside_check">): string[] {
  // Only a site Worker answers the check.
  if (delivery === "dns") return [];
  if (typeof given === "string") return [new URL(given).origin];
  const named = given === false ? [] : hosts.filter((host) => !host.startsWith("*") && !RESERVED.test(host));
  return named.flatMap((host) => [`https://${host}`, `http://${host}`]);
}

export function nameOf(url: string): string {
  return url.slice(url.indexOf("//") + 2);
}

/** At the limit, namespaces and their sites take turns, so that a large one does not crowd out the others. */
export function targetsOf(declarations: readonly Declaration[]): ReadonlyMap<string, Target> {
  const all = inTurns(
    declarations.map((declaration) => {
      const { namespace, sites } = declaration;
      const ofSites = sites.map((site) => urlsOf(site).map((url) => ({ url, service: site.service ?? "" })));
      const own = [...inTurns(ofSites), ...endpointsOf(declaration)];
      return own.map((each): Target => ({ ...each, namespace, name: nameOf(each.url) }));
    }),
  );
  const targets = new Map<string, Target>();
  for (const target of all.slice(0, MAX_OUTSIDE_URLS))
    if (target.certificateOf === undefined || !targets.has(target.url)) targets.set(target.url, target);
  return targets;
}

function endpointsOf({ sites, services }: Declaration): Omit<Target, "namespace" | "name">[] {
  return services.flatMap(({ name: service, host_header, clusters }) => {
    const urls = clusters.flatMap(({ endpoints }) => endpoints.map(({ url }) => url));
    return urls.flatMap((url) => {
      if (!url.startsWith("https:")) return [];
      const { origin, hostname } = new URL(url);
      if (RESERVED.test(hostname) || hostname.length > 253) return [];
      const host = sites.find((site) => site.service === service)?.hosts.find((each) => !each.startsWith("*"));
      return { url: origin, service, certificateOf: sentHost(host_header, url, host ?? null).servername ?? hostname };
    });
  });
}

function inTurns<T>(lists: readonly (readonly T[])[]): T[] {
  const ranked = lists.flatMap((list) => list.map((item, rank) => ({ item, rank })));
  return ranked.sort((a, b) => a.rank - b.rank).map(({ item }) => item);
}
