/** Finds values of a declaration that are valid alone but not together. The paths also fit the sites file. */

import { nearestOf } from "../../base/config/edit-distance.ts";
import { checkContradictions } from "../../base/config/keys/health-check.ts";
import type { Contradiction } from "../../base/config/read-file.ts";
import type { Path } from "../../base/config/schema-walk.ts";
import type { Declaration, DeclaredService, Site } from "./declaration.ts";
import { dnsContradictions } from "./dns.ts";
import { HostTable, hostName, sitesByHost } from "./hosts.ts";
import { isSigningSecret, receiverContradictions, SIGNING_SECRET_EXPECTED } from "./receivers.ts";
import { servicesOf } from "./service-hosts.ts";

/** Browsers give up after this many. */
const MAX_REDIRECTS = 20;

type Named = readonly [name: string, path: Path];

export function declarationContradictions(declaration: Omit<Declaration, "pages">): Contradiction[] {
  const { sites, services, notifications = [] } = declaration;
  const receivers = notifications.map(({ name }, i): Named => [name, ["notifications", i, "name"]]);
  const hosts = sites.flatMap(({ hosts }, i) => hosts.map((host, j): Named => [host, ["sites", i, "hosts", j]]));
  const names = services.map(({ name }, i): Named => [name, ["services", i, "name"]]);
  const ids = services.flatMap(({ clusters }, i) =>
    clusters.map(({ id }, j): Named => [id, ["services", i, "clusters", j, "id"]]),
  );
  const known = new Set(services.map(({ name }) => name));
  return [
    ...repeated("host", hosts, "a host belongs to one site"),
    ...repeated("service", names, "list all its clusters in one entry"),
    ...repeated("cluster", ids, "give it another id, also if one server runs both services"),
    ...sites.flatMap((site, i) => siteContradictions(site, ["sites", i], known)),
    ...sites.flatMap((site, i) => outsideContradictions(site, ["sites", i, "outside_check"])),
    ...services.flatMap((service, i) => serviceContradictions(service, ["services", i])),
    ...services.flatMap((service, i) => failoverContradictions(service, ["services", i])),
    ...redirectContradictions(sites),
    ...services.flatMap((service, i) => cookieContradictions(service, ["services", i, "affinity_cookie"], sites)),
    ...dnsContradictions(declaration),
    ...repeated("receiver", receivers, "give it another name"),
    ...notifications.flatMap(receiverContradictions),
  ];
}

function repeated(kind: string, all: readonly Named[], advice: string): Contradiction[] {
  const seen = new Set<string>();
  return all.flatMap(([name, path]) => {
    const isRepeated = seen.has(name);
    seen.add(name);
    const message = `the ${kind} ${name} is declared twice: ${advice}`;
    return isRepeated ? [{ path, expected: `each ${kind} once`, message }] : [];
  });
}

function siteContradictions({ service, paths }: Site, at: Path, known: ReadonlySet<string>): Contradiction[] {
  const prefixes = paths.map(({ prefix }, i): Named => [prefix, [...at, "paths", i, "prefix"]]);
  const used: Named[] = [
    ...(service === undefined ? [] : [[service, [...at, "service"]] as const]),
    ...paths.map(({ service }, i): Named => [service, [...at, "paths", i, "service"]]),
  ];
  const unknown = used
    .filter(([name]) => !known.has(name))
    .map(([name, path]) => ({
      path,
      expected: "the name of a declared service",
      message: `the service ${name} is not declared: add it to services, also if agents register its clusters`,
      nearest: () => nearestOf(name, [...known]),
    }));
  return [...repeated("prefix", prefixes, "a prefix leads to one service"), ...unknown];
}

function redirectContradictions(sites: readonly Site[]): Contradiction[] {
  const table = sitesByHost(sites);
  const nextOf = new Map(
    sites.map((site) => [site, table.find(hostName(URL.parse(site.redirect_to ?? "")?.host ?? ""))]),
  );
  return sites.flatMap((site, i) => {
    const { service, paths, when_down, redirect_to: url } = site;
    const needs = (expected: string): Contradiction => ({
      path: url === undefined ? ["sites", i] : ["sites", i, "redirect_to"],
      expected,
      message: `the site ${site.hosts[0]} needs ${expected}`,
    });
    if (url === undefined) return service === undefined ? needs("a service, or redirect_to") : [];
    if (service !== undefined || paths.length > 0 || when_down)
      return needs("no service, paths or when_down, because it redirects every request");
    if (/[?#]/.test(url)) return needs("a URL without ? and #, because the visitor's path and query are appended");
    let next = nextOf.get(site);
    for (let hops = 0; next && next !== site && hops < MAX_REDIRECTS; hops++) next = nextOf.get(next);
    return next === site ? needs("a URL that does not lead back to it. To redirect HTTP to HTTPS, use https_only") : [];
  });
}

function cookieContradictions(
  { name, affinity, affinity_cookie: cookie }: DeclaredService,
  path: Path,
  sites: readonly Site[],
): Contradiction[] {
  if (!cookie) return [];
  const needs = (expected: string): Contradiction[] => [
    { path, expected, message: `affinity_cookie needs ${expected}` },
  ];
  if (affinity !== "cookie") return needs("affinity: cookie");
  const hosts = sites.flatMap((site) => (servicesOf(site).includes(name) ? site.hosts : []));
  const fits = !cookie.domain || hosts.length === 0 || hosts.some((host) => `.${host}`.endsWith(`.${cookie.domain}`));
  return fits ? [] : needs(`a domain that contains a host of the service, such as ${hosts[0]}`);
}

function outsideContradictions({ hosts, outside_check: url }: Site, path: Path): Contradiction[] {
  if (typeof url !== "string" || !URL.canParse(url)) return [];
  const { hostname, origin, href } = new URL(url);
  const isOwn = new HostTable(hosts.map((host) => [host, true])).find(hostName(hostname));
  if (isOwn && /^[^*]{1,253}$/.test(hostname) && href === `${origin}/`) return [];
  const expected = "a URL with one of the site's hosts, and without a path";
  return [{ path, expected, message: `outside_check needs ${expected}. A service's check tests the application` }];
}

function serviceContradictions({ check, clusters }: DeclaredService, at: Path): Contradiction[] {
  const found = clusters.flatMap(({ check, endpoints }, i) =>
    check ? checkContradictions(check, [...at, "clusters", i, "check"], [endpoints]) : [],
  );
  if (!check) return found;
  const checked = clusters.filter((cluster) => !cluster.check).map(({ endpoints }) => endpoints);
  if (check.url !== undefined && checked.length > 1) {
    const message = "one URL cannot tell which of the service's clusters is down: give a path, such as /health";
    found.push({ path: [...at, "check"], expected: "a path", message });
  }
  return [...found, ...checkContradictions(check, [...at, "check"], checked)];
}

/**
 * Checks that the options of a service with `failover: single_active` fit together. No message contains a URL or a
 * secret.
 */
function failoverContradictions(service: DeclaredService, at: Path): Contradiction[] {
  const { name, failover, failover_after_ms, automatic_failover, promotion } = service;
  const found: Contradiction[] = [];
  const expect = (path: Path, expected: string): number =>
    found.push({ path: [...at, ...path], expected, message: `the service ${name} needs ${expected}` });
  if (failover !== "single_active" && (failover_after_ms ?? automatic_failover ?? promotion) !== undefined)
    expect([], "failover: single_active, because failover_after, automatic_failover and promotion belong to it");
  if (promotion?.type === "webhook") {
    if (promotion.url === undefined) expect(["promotion", "url"], "a url for its promotion");
    if (!isSigningSecret(promotion.secret)) expect(["promotion", "secret"], SIGNING_SECRET_EXPECTED);
  } else if ((promotion?.url ?? promotion?.secret) !== undefined)
    expect(["promotion", "type"], "the type webhook for a promotion with a url or a secret");
  return found;
}
