/** Finds the requests that would reach a service's copies under another `Host` after an apply. */
import { isHttp } from "../base/network/endpoint-address.ts";
import { sentHost } from "../services/declaration/host-header.ts";
import type { HomePage } from "./home-pages.ts";
import type { Version as DeclaredVersion } from "./risks.ts";

/** One request at each copy, as it is sent now and as it would be. */
export interface HostChange {
  readonly service: string;
  /** The hosts that depend on the request. */
  readonly hosts: readonly string[];
  readonly isCheck: boolean;
  readonly before: readonly HomePage[];
  readonly after: readonly HomePage[];
}

interface Version extends DeclaredVersion {
  readonly pages: readonly HomePage[];
}

const MAX_HOSTS = 5;

/** A further host harms nobody if the copies refuse it, unless the checks would use it. */
export function hostChangesOf(present: Version, wanted: Version): HostChange[] {
  const changes = [...Map.groupBy(wanted.pages, ({ service }) => service)].flatMap(([service, after]) => {
    const before = present.pages.filter((page) => page.service === service);
    if (!before[0] || !after[0]) return [];
    const old = before[0];
    const next = after[0];
    if (old.site === next.site && old.host_header === next.host_header) return [];
    const hosts = hostsBeside(next, wanted);
    const kept = hostsBeside(old, present).filter((host) => hosts.includes(host));
    const isReplaced = !wanted.declaration.sites.some((site) => site.service && site.hosts.includes(old.site));
    const at = (site: string, pages: readonly HomePage[]): HomePage[] => pages.map((page) => ({ ...page, site }));
    const visit = { service, isCheck: false };
    return [
      ...kept.map((host) => ({ ...visit, hosts: [host], before: at(host, before), after: at(host, after) })),
      ...(isReplaced ? [{ ...visit, hosts: [next.site], before, after }] : []),
      { service, isCheck: true, hosts, before: checksAt(before, present), after: checksAt(after, wanted) },
    ];
  });
  return changes.filter(({ before: [old], after }) => old && after.some((page) => differs(old, page)));
}

/** A production server need not know a local planet's name. */
function hostsBeside({ site }: HomePage, { declaration }: Version): string[] {
  const all = declaration.sites.find(({ hosts }) => hosts.includes(site))?.hosts ?? [];
  return all.filter((host) => site.endsWith(".localhost") || !host.endsWith(".localhost")).slice(0, MAX_HOSTS);
}

/** An application may not know a name that was guessed from a wildcard. */
function differs(old: HomePage, { host_header, endpoint, site }: HomePage): boolean {
  if (host_header === undefined && site.startsWith("*.")) return false;
  return sentHost(host_header, endpoint, site).host !== sentHost(old.host_header, endpoint, old.site).host;
}

/** The checks that take their `Host` from the site. */
function checksAt(pages: readonly HomePage[], { records }: Version): HomePage[] {
  return pages.flatMap((page) => {
    const { healthCheck, checkOptions } = records.find(({ clusterId }) => clusterId === page.cluster_id) ?? {};
    if (!healthCheck || checkOptions?.host || !isHttp(healthCheck.url)) return [];
    const { origin, pathname, search } = new URL(healthCheck.url);
    if (new URL(page.endpoint).origin !== origin) return [];
    return { ...page, endpoint: origin, path: pathname + search, stripped: "" };
  });
}
