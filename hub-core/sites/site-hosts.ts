/** The facts about sites with which an edge and the supervisor of a machine send visitors to the site processes. */
import type { Coordinates } from "../base/types.ts";

/** Answers with `SiteHosts` to the token of the site feed. */
export const SITE_HOSTS_PATH = "/peer/sites/hosts";

/** A supervisor describes its public entrance here, with the same token. */
export const ENTRANCE_PATH = "/peer/sites/entrance";

/** On the socket between an edge and the site processes, workerd carries `request.cf` and the URL's scheme in these headers. */
export const CF_HEADER = "x-mpreg-cf";
export const SCHEME_HEADER = "x-mpreg-scheme";

/** An edge that site processes can follow. */
export interface SiteRegion {
  readonly id: string;
  readonly url: string;
  readonly coordinates: Coordinates;
}

/** The hosts of each namespace, as its sites declare them. */
export type HostsByNamespace = Readonly<Record<string, readonly string[]>>;

export interface SiteHosts {
  readonly hosts: HostsByNamespace;
  /** The other hubs that the answering hub knows. */
  readonly hubs: readonly SiteRegion[];
  /** False while the hub may still lack something. */
  readonly synced: boolean;
}

/**
 * A hub that lost its disk must not expose the API on a site's host. So a host is removed only by a hub that has caught up
 * and knows its namespace. An emptied namespace stays known. Returns `known` itself if nothing changes.
 */
export function hostsAfter(
  known: HostsByNamespace,
  { hosts, synced }: Pick<SiteHosts, "hosts" | "synced">,
): HostsByNamespace {
  const next = new Map(Object.entries(known));
  let isChanged = false;
  for (const [namespace, declared] of Object.entries(hosts)) {
    const before = next.get(namespace) ?? [];
    const after = synced ? declared : [...new Set([...before, ...declared])];
    isChanged ||= after.length !== before.length || after.some((host, i) => host !== before[i]);
    next.set(namespace, after);
  }
  return isChanged ? Object.fromEntries(next) : known;
}

export function allHosts(hosts: HostsByNamespace): string[] {
  return Object.values(hosts).flat();
}
