/** Finds what a DNS provider lacks, and what a site asks for that DNS cannot do. */
import type { Contradiction } from "../../base/config/read-file.ts";
import type { Path } from "../../base/config/schema-walk.ts";
import { type Declaration, type DeclaredService, type DnsSettings, LIMITS, type Site } from "./declaration.ts";
import { DNS_PROVIDERS } from "./dns-providers.ts";
import { recordValue, targetOf, typeOf } from "./dns-values.ts";

/** Every other key of a site needs a proxy. */
const SITE_KEYS: ReadonlySet<string> = new Set(["hosts", "service", "delivery", "fallback"]);

const wrong = (path: Path, expected: string, fault: string): Contradiction => ({
  path,
  expected,
  message: `${fault}, expected ${expected}`,
});

export function dnsContradictions({ dns, sites, services }: Omit<Declaration, "pages">): Contradiction[] {
  const isDirect = ({ name }: DeclaredService): boolean =>
    sites.some(({ delivery, service }) => delivery === "dns" && service === name);
  const hosts = sites.flatMap((site) => site.hosts);
  return [
    ...(dns ? providerContradictions(dns) : []),
    ...sites.flatMap((site, i) => siteContradictions(site, ["sites", i], dns)),
    ...sites.flatMap((site, i) => (dns ? apexContradictions(site, ["sites", i], dns, services) : [])),
    ...services.flatMap((each, i) =>
      dns && isDirect(each) ? serviceContradictions(each, ["services", i], hosts) : [],
    ),
  ];
}

export function isInZone(host: string, { zone }: DnsSettings): boolean {
  return zone === undefined || `.${host}`.endsWith(`.${recordValue(zone)}`);
}

export function hasRecords(host: string): boolean {
  return typeOf(host) === "CNAME" && !/(^|\.)localhost$/.test(host);
}

function providerContradictions(dns: DnsSettings): Contradiction[] {
  const { provider } = dns;
  const needed = DNS_PROVIDERS[provider].keys;
  const found = [...new Set(Object.values(DNS_PROVIDERS).flatMap(({ keys }) => keys))].flatMap((key) => {
    if (needed.includes(key)) return dns[key] ? [] : wrong(["dns"], needed.join(", "), `${provider} lacks ${key}`);
    const isSurplus = dns[key] !== undefined && key !== "zone";
    return isSurplus ? wrong(["dns", key], needed.join(", "), `${provider} does not use ${key}`) : [];
  });
  const mistake = DNS_PROVIDERS[provider].mistake(dns);
  if (mistake) found.push(wrong(mistake.key ? ["dns", mistake.key] : ["dns"], mistake.expected, mistake.fault));
  return found;
}

function siteContradictions(site: Site, at: Path, dns: DnsSettings | undefined): Contradiction[] {
  const { hosts, delivery, fallback } = site;
  const key = delivery === "dns" ? "delivery" : fallback && "fallback";
  if (!key) return [];
  if (!dns) return [wrong([...at, key], "the top-level key dns", `${key} needs a DNS provider`)];
  const found = hosts.flatMap((host, i) =>
    isInZone(host, dns) ? [] : wrong([...at, "hosts", i], `a host in ${dns.zone}`, `${host} is outside dns.zone`),
  );
  if (fallback && hosts.includes(recordValue(fallback) ?? ""))
    found.push(wrong([...at, "fallback"], "another server", "the fallback is the site itself"));
  if (delivery !== "dns") return found;
  const used = Object.entries(site).filter(([name, value]) => !SITE_KEYS.has(name) && value && String(value) !== "");
  return [...found, ...used.map(([name]) => needsProxy(at, name))];
}

/** The name server would refuse such a CNAME only when a failover needs it. Cloudflare flattens it. */
function apexContradictions(
  site: Site,
  at: Path,
  dns: DnsSettings,
  services: readonly DeclaredService[],
): Contradiction[] {
  const apex = recordValue(dns.zone ?? "") ?? "";
  if (!DNS_PROVIDERS[dns.provider].refusesApexAlias || !site.hosts.includes(apex)) return [];
  const { clusters = [] } = services.find(({ name }) => site.delivery === "dns" && name === site.service) ?? {};
  const targets = clusters.flatMap(({ endpoints }) => endpoints.map(({ url }) => targetOf(url)));
  const name = [recordValue(site.fallback ?? ""), ...targets].find((value) => value && typeOf(value) === "CNAME");
  return name
    ? [wrong(at, `an IP address instead of ${name}`, `${apex} is the zone itself and cannot be a CNAME`)]
    : [];
}

function serviceContradictions(service: DeclaredService, at: Path, hosts: readonly string[]): Contradiction[] {
  const { name, clusters, check } = service;
  const used = {
    affinity: service.affinity === "cookie",
    failover: service.failover === "single_active",
    request_headers: Object.keys(service.request_headers).length > 0,
    host_header: (service.host_header ?? "site") !== "site",
    cache: service.cache === false,
    passive_health: service.passive_health === true,
    last_resorts: service.last_resorts === true,
    retry_with_credentials: service.retry_with_credentials === true,
  };
  const found = Object.entries(used).flatMap(([key, isUsed]) => (isUsed ? needsProxy(at, key) : []));
  const count = clusters.flatMap(({ endpoints }) => endpoints).length;
  if (count === 0 || count > LIMITS.dnsEndpoints)
    found.push(wrong(at, `1 to ${LIMITS.dnsEndpoints} with delivery: dns`, `${name} declares ${count} endpoints`));
  for (const [i, cluster] of clusters.entries()) {
    const path = [...at, "clusters", i];
    if (!(cluster.check ?? check))
      found.push(
        wrong(path, "a check, because no request passes MPREG with delivery: dns", `${cluster.id} has no check`),
      );
    if (cluster.weight !== undefined) found.push(needsProxy(path, "weight"));
    for (const [j, { url, weight }] of cluster.endpoints.entries()) {
      if (weight !== undefined) found.push(needsProxy([...path, "endpoints", j], "weight"));
      const target = targetOf(url);
      if (target === null || hosts.includes(target))
        found.push(wrong([...path, "endpoints", j], "the server's own public address", `DNS cannot lead to ${url}`));
    }
  }
  return found;
}

function needsProxy(at: Path, key: string): Contradiction {
  const named = key === "failover" ? "failover: single_active" : key;
  const message = `${named} cannot work with delivery: dns, because no request passes MPREG: remove it, or use delivery: proxy`;
  return { path: [...at, key], expected: `no ${named}`, message };
}
