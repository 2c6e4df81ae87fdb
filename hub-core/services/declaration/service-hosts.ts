/** The host under which visitors reach each service, so that its checks can arrive as their requests do. */
import type { HttpCheck } from "../../base/checks/outcome.ts";
import { isHttp, tunnelUrl } from "../../base/network/endpoint-address.ts";
import type { ServiceRules, Site } from "./declaration.ts";
import { sentHost } from "./host-header.ts";

export interface ServiceHost {
  readonly service: string;
  /** One host of a site that uses the service. It is a wildcard only if there is no other. */
  readonly site: string;
  readonly host_header?: string | undefined;
  /** The service's own authority, as PEM. */
  readonly ca?: string | undefined;
  /** True if a site with `delivery: dns` uses the service. */
  readonly direct?: boolean | undefined;
}

interface Declared {
  readonly sites: readonly Pick<Site, "hosts" | "service" | "paths" | "delivery">[];
  readonly services: readonly ServiceRules[];
}

interface Checked {
  readonly endpoints: readonly { readonly url: string }[];
  readonly services: readonly { readonly name: string }[];
  /** True if the endpoints are the local ends of a tunnel. */
  readonly isTunnelled?: boolean;
}

export type ServiceHosts = ReadonlyMap<string, ServiceHost>;

const known = new WeakMap<Declared, ServiceHosts>();
const rankOf = (host: string): number => Number(host.startsWith("*.")) + 2 * Number(host.endsWith(".localhost"));

export function servicesOf({ service, paths }: Declared["sites"][number]): string[] {
  return [...(service ? [service] : []), ...paths.map((path) => path.service)];
}

export function serviceHostsOf(declared: Declared): ServiceHosts {
  const before = known.get(declared);
  if (before) return before;
  const best = new Map<string, string>();
  for (const site of declared.sites) {
    const host = site.hosts.reduce((a, b) => (rankOf(b) < rankOf(a) ? b : a));
    for (const name of servicesOf(site)) {
      const other = best.get(name);
      if (other === undefined || rankOf(host) < rankOf(other)) best.set(name, host);
    }
  }
  const direct = new Set(declared.sites.filter(({ delivery }) => delivery === "dns").map(({ service }) => service));
  const hosts = new Map<string, ServiceHost>();
  for (const { name: service, host_header, ca } of declared.services) {
    const site = best.get(service);
    // Visitors who connect to a server themselves send the site's host.
    const rule = direct.has(service) ? { host_header: "site", direct: true } : { host_header };
    if (site !== undefined) hosts.set(service, { service, site, ...rule, ca });
  }
  known.set(declared, hosts);
  return hosts;
}

/** A name that a visitor could use. */
export const exampleOf = (site: string): string => site.replace("*", "www");

export function asVisitor<C extends HttpCheck>(check: C, cluster: Checked, hosts: ServiceHosts): C {
  const visitor = visitorOf(check.url, check.options?.host ?? undefined, cluster, hosts);
  return visitor ? { ...check, visitor } : check;
}

/** Undefined unless the checked URL is at an endpoint of a site. The check's own `host` wins over the site's. */
export function visitorOf(
  checked: string,
  host: string | undefined,
  cluster: Checked,
  hosts: ServiceHosts,
): HttpCheck["visitor"] {
  const service = cluster.services.map(({ name }) => hosts.get(name)).find(Boolean);
  if (!service || !isHttp(checked)) return undefined;
  const { origin, hostname } = new URL(checked);
  const { site, host_header: rule, ca, direct } = service;
  // A DNS record leads to every port of a server.
  const isChecked = (url: URL): boolean => (direct ? url.hostname === hostname : url.origin === origin);
  if (!cluster.endpoints.some(({ url }) => isHttp(url) && isChecked(new URL(url)))) return undefined;
  // An application may not know a name that was guessed from a wildcard.
  const name = host ?? (rule === undefined && site.startsWith("*.") ? null : exampleOf(site));
  return { ...sentHost(rule, cluster.isTunnelled ? tunnelUrl(0) : origin, name), site, ca, ...(direct && { direct }) };
}
