/** Reads sites files for a deployment: their hosts, and what would not work on Cloudflare. */
import { type Federation, PLACEHOLDER, scriptOf, sharedScriptOf } from "../../hub-core/base/config/index.ts";
import { isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import { overlap } from "../../hub-core/base/network/network-addresses.ts";
import { type Declaration, singleActiveIn } from "../../hub-core/services/declaration/declaration.ts";
import { HostTable, hostName } from "../../hub-core/services/declaration/hosts.ts";
import { mailServerOf } from "../../hub-core/services/declaration/mail-server.ts";
import { healthCheckOf } from "../../hub-core/services/declaration/registrations.ts";
import { serviceHostsOf, servicesOf } from "../../hub-core/services/declaration/service-hosts.ts";
import { parseSitesFile } from "../../hub-core/services/files/sites-file.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { hasProxiedPort } from "../../lib/proxy/overrides.ts";
import { readText } from "../base/runtime/files.ts";
import { pagesBeside } from "../base/runtime/sites-file.ts";
import { InvalidTopology } from "../local/topology.ts";

export interface DeployableSites {
  readonly script: string;
  readonly declarations: readonly Declaration[];
  /** The hosts of the site script, sorted and without duplicates. */
  readonly hosts: readonly string[];
  /** The hosts with `delivery: dns`. */
  readonly direct: readonly string[];
  /** The hosts of the declared clusters' endpoints. */
  readonly clusterHosts: readonly string[];
  readonly routed: readonly RoutedService[];
  readonly hasSingleActive: boolean;
  /** Problems that must be fixed before deploying. */
  readonly obstacles: readonly string[];
  readonly warnings: readonly string[];
}

/** A service whose copies get another `Host` than their own. */
export interface RoutedService {
  readonly namespace: string;
  readonly name: string;
  /** Its `host_header`. */
  readonly rule: string;
  /** True if one of its sites has `delivery: dns`. */
  readonly isDirect: boolean;
  /** Those of `endpoints` whose checks need TLS under the site's name, which no socket offers. */
  readonly needRelay: readonly string[];
  readonly hosts: readonly string[];
  /** The one of `hosts` that its checks send. */
  readonly checkHost: string;
  /** The declared endpoints that need a DNS record. */
  readonly endpoints: readonly string[];
  /** In ms, for each of those that has a check. Null means the default. */
  readonly checkIntervals: readonly (number | null)[];
}

/** Cloudflare answers 524 if a response has not begun by then. */
const LONGEST_TIMEOUT_MS = 125_000;
const CUSTOM_DOMAINS_PER_ZONE = 100;
const SECRET_PATH = /\.(request_)?headers\b|^dns\.token$/;
const UNSET_VARIABLE = /^the environment variable (\w+)$/;

export function isWildcardHost(host: string): boolean {
  return host.startsWith("*.");
}

/** The addresses at which these hosts can be visited. A wildcard has none. */
export function addressesOf(hosts: readonly string[]): string[] {
  return hosts.filter((host) => !isWildcardHost(host)).map((host) => `https://${host}`);
}

/** Throws `InvalidTopology`. */
export async function readDeployableSites(
  files: readonly string[],
  federation: Federation,
  folderNamespace?: string,
): Promise<DeployableSites> {
  return deployableSites(await Promise.all(files.map((file) => readWithoutSecrets(file, folderNamespace))), federation);
}

/** A deployment uploads no secret of a sites file, so the variables in header values and `dns.token` need not be set. */
async function readWithoutSecrets(file: string, folderNamespace: string | undefined): Promise<Declaration> {
  const text = await readText(file);
  const env = { ...process.env };
  // Errors are reported in batches, so a file with many secrets takes several passes.
  for (;;) {
    const parsed = parseSitesFile(text, env, pagesBeside(file), { folderNamespace });
    if (parsed.ok) return parsed.value.declaration;
    const unset = parsed.errors
      .flatMap(({ path, expected }) => (SECRET_PATH.test(path) && UNSET_VARIABLE.exec(expected)?.[1]) || [])
      .filter((name) => !env[name]);
    if (unset.length === 0) throw new InvalidTopology(file, parsed.errors);
    for (const name of unset) env[name] = "unused";
  }
}

export function deployableSites(declarations: readonly Declaration[], federation: Federation): DeployableSites {
  const script = sharedScriptOf("sites", federation.name);
  const hosts = hostsWith("proxy", declarations);
  const direct = hostsWith("dns", declarations);
  const claimed = new HostTable(hosts.map((host) => [host, host]));
  const obstacles = hosts.flatMap(hostObstacles);
  for (const host of direct) {
    obstacles.push(...hostObstacles(host));
    const wider = claimed.find(host);
    if (wider) obstacles.push(`the same delivery for ${host} and ${wider}, whose route would get the requests of both`);
  }
  for (const { id, url } of federation.regions) {
    const host = url === null ? undefined : claimed.find(hostName(new URL(url).host));
    if (host) obstacles.push(`another url for region ${id}: the site ${host} would receive the requests for ${url}`);
    if (scriptOf(id) === script) obstacles.push(`another id for region ${id}: ${script} is the site script's name`);
  }
  const gateway = federation.gateway?.url;
  const taking = gateway && claimed.find(hostName(new URL(gateway).host));
  if (taking) obstacles.push(`another tunnel_url: the site ${taking} would receive the requests for ${gateway}`);
  const clusters = declarations.flatMap(({ services }) => services.flatMap((service) => service.clusters));
  const routed = declarations.flatMap((declaration) => routedServices(declaration, federation));
  const recorded = new Set(routed.flatMap(({ endpoints }) => endpoints));
  for (const url of [...recorded].map((each) => new URL(each)).filter((each) => !hasProxiedPort(each)))
    obstacles.push(
      `a port that Cloudflare forwards, such as ${url.protocol === "https:" ? "443 or 8443" : "80 or 8080"}, for ${url.origin}. Any port works through a tunnel, or with a host name and host_header: endpoint`,
    );
  const warnings = clusters.flatMap(({ id, endpoints }) =>
    endpoints.flatMap(({ url }) => {
      if (recorded.has(url) || isInPrivateNetwork(url, federation)) return [];
      const problem = endpointProblem(url, claimed);
      return problem === null ? [] : [`cluster ${id}: ${problem}`];
    }),
  );
  for (const { name, timeout_ms } of declarations.flatMap(({ services }) => services))
    if (timeout_ms > LONGEST_TIMEOUT_MS)
      warnings.push(
        `service ${name}: Cloudflare waits about ${LONGEST_TIMEOUT_MS / 1_000} s for a response, whatever timeout says`,
      );
  for (const { name, isDirect, endpoints } of routed)
    if (!isDirect && endpoints.some((url) => url.startsWith("http:")))
      warnings.push(
        `service ${name}: Cloudflare may set x-forwarded-proto: http for an http:// copy, also for https visitors. Use https:// or a tunnel`,
      );
  warnings.push(...declarations.flatMap(socketWarnings));
  const domains = hosts.filter((host) => !isWildcardHost(host) && !isRouted(host, { routed })).length;
  if (domains > CUSTOM_DOMAINS_PER_ZONE)
    warnings.push(
      `the sites need ${domains} custom domains, and one zone can have ${CUSTOM_DOMAINS_PER_ZONE}. Use a wildcard host for the names of one zone`,
    );
  const clusterHosts = [
    ...new Set(clusters.flatMap(({ endpoints }) => endpoints.map(({ url }) => endpointOf(url).host))),
  ];
  const hasSingleActive = declarations.flatMap(singleActiveIn).length > 0;
  return {
    script,
    declarations,
    hosts,
    direct,
    clusterHosts,
    routed,
    hasSingleActive,
    obstacles,
    warnings: [...new Set(warnings)],
  };
}

/** A Worker's sockets reach no private address, none of Cloudflare's, and no port 25 (workers/runtime-apis/tcp-sockets). */
function socketWarnings({ notifications = [], dns }: Declaration): string[] {
  const mail = notifications.flatMap(({ url = "" }) => mailServerOf(url) ?? []);
  return [...mail.map(({ host, port }) => `${host}:${port}`), ...(dns?.server ? [dns.server] : [])]
    .filter(
      (server) =>
        /:25$|\.mx\.cloudflare\.net:/.test(server) ||
        (URL.canParse(`http://${server}`) && !endpointOf(`http://${server}`).isPublic),
    )
    .map((server) => `hubs may not reach ${server}, because Cloudflare blocks private addresses, its own, and port 25`);
}

function hostsWith(delivery: "proxy" | "dns", declarations: readonly Declaration[]): string[] {
  const chosen = declarations.flatMap(({ sites }) => sites.filter((site) => (site.delivery ?? "proxy") === delivery));
  return [...new Set(chosen.flatMap((site) => publicHosts(site.hosts)))].sort();
}

function routedServices(declaration: Declaration, federation: Federation): RoutedService[] {
  const { namespace, sites, services } = declaration;
  return services.flatMap(({ name, check: common, clusters }) => {
    const { site: checkHost, host_header: rule = "endpoint", direct } = serviceHostsOf(declaration).get(name) ?? {};
    if (rule === "endpoint" || checkHost === undefined) return [];
    const hosts = sites.flatMap((site) => (servicesOf(site).includes(name) ? publicHosts(site.hosts) : []));
    const urls = clusters.flatMap(({ endpoints }) => endpoints.map(({ url }) => url));
    return {
      namespace,
      name,
      rule,
      isDirect: direct === true,
      needRelay: clusters.flatMap(({ check = common, endpoints }) => {
        const own = endpoints.map(({ url }) => url);
        const isSecure = check && healthCheckOf(check, own).url.startsWith("https:");
        return own.filter((url) => isSecure && endpointOf(url).isBare && needsRecord(url, rule, federation));
      }),
      hosts,
      checkHost,
      endpoints: urls.filter((url) => needsRecord(url, rule, federation)),
      checkIntervals: clusters.flatMap(({ check = common, endpoints }) =>
        endpoints
          .filter(({ url }) => check && needsRecord(url, rule, federation))
          .map(() => check?.interval_ms ?? null),
      ),
    };
  });
}

export function isRouted(host: string, sites: Pick<DeployableSites, "routed"> | null): boolean {
  return sites?.routed.some(({ hosts }) => hosts.includes(host)) ?? false;
}

export function needsRecord(url: string, rule: string, federation: Federation): boolean {
  if (!isHttp(url) || isInPrivateNetwork(url, federation)) return false;
  return endpointOf(url).isPublic && endpointOf(url).host !== hostName(rule);
}

function isInPrivateNetwork(url: string, { privateNetworks = [] }: Federation): boolean {
  return privateNetworks.some(({ addresses }) => addresses.some((address) => overlap(address, endpointOf(url).host)));
}

/** Next to other hosts, a name below `localhost` is for `mpreg start`. Alone it stays, and becomes an obstacle. */
export function publicHosts(hosts: readonly string[]): readonly string[] {
  const others = hosts.filter((host) => !host.endsWith(".localhost"));
  return others.length > 0 ? others : hosts;
}

function hostObstacles(host: string): string[] {
  const name = host.replace("*.", "");
  const isUsable = endpointOf(`https://${name}`).isPublic && !PLACEHOLDER.test(name) && !/\.workers\.dev$/.test(host);
  return isUsable ? [] : [`a host in one of your Cloudflare zones instead of ${host}`];
}

/** `claimed` has the hosts of the sites. Messages omit the URL's path and query, which may contain a secret. */
function endpointProblem(url: string, claimed: HostTable<string>): string | null {
  const { host, isPublic, isBare } = endpointOf(url);
  const { port } = new URL(url);
  if (!isPublic)
    return `Cloudflare cannot reach the private address ${host}. Register the cluster through an agent with tunnel: true, list the address under private_networks, or give it a public host name`;
  if (isBare)
    return `a Worker cannot fetch the IP address ${host}. Set host_header: site, so that deploy gives it a DNS record`;
  const site = claimed.find(hostName(host));
  if (site !== undefined && !isWildcardHost(site))
    return `${host} is the host of a site, so requests would return to the site script. Give the cluster a name of its own`;
  if (site !== undefined)
    return `${host} matches the site ${site}. Its DNS record must not be proxied, or requests return to the site script`;
  if (hasProxiedPort(new URL(url))) return null;
  return `the DNS record of ${host} must not be proxied, because Cloudflare would then ignore the port ${port}${url.startsWith("https:") ? ". Outside the site's zone, its certificate must then be from a public authority" : ""}`;
}
