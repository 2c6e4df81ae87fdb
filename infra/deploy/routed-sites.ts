/** Creates what `host_header` needs on Cloudflare: a DNS record for each copy, a script for checks, and proxied hosts. */
import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Federation, sharedScriptOf } from "../../hub-core/base/config/index.ts";
import { bareKey } from "../../hub-core/base/input/shared-key.ts";
import { addressOf } from "../../hub-core/base/network/endpoint-address.ts";
import { exampleOf } from "../../hub-core/services/declaration/service-hosts.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { endpointsIn } from "../../lib/proxy/fed-endpoints.ts";
import { hasProxiedPort, NO_OVERRIDES, type Overrides } from "../../lib/proxy/overrides.ts";
import { relayHostOf } from "../../lib/proxy/relays.ts";
import { type Account, type Zone, zoneOf } from "./account.ts";
import {
  type Domain,
  domainsOf,
  NOWHERE,
  recordsNamed,
  recordsReaching,
  recordsToProxy,
  routesOf,
  type ZoneRecord,
} from "./claims.ts";
import { AccountProblem } from "./cloudflare-api.ts";
import { PEER_KEY } from "./deployable.ts";
import { isWildcardHost, needsRecord, type RoutedService } from "./deployable-sites.ts";
import { awaitName } from "./new-names.ts";
import { type CopyRecord, eventually, overridesHost, type Proof, unproved, unprovedOf } from "./override-proof.ts";
import { endingPreviousKeys } from "./previous-keys.ts";
import { secretValues } from "./secrets.ts";
import { CHECKS, hasRoutes, renderChecksConfig } from "./site-script.ts";
import { feedOf, type SiteStep, SitesNotReady } from "./site-step.ts";
import { wrangler } from "./wrangler.ts";
import { fixedNameProblem } from "./zone-settings.ts";

export interface Routing {
  readonly account: Account;
  readonly federation: Federation;
  readonly step: SiteStep;
  readonly routed: readonly RoutedService[];
  readonly withinMs: number;
  readonly warn: (line: string) => void;
}

/** `running` has the endpoints in the catalog, which include those of agents. */
type Service = RoutedService & { readonly running: readonly string[] };

/** Users report that a change of a route or a domain takes effect within seconds. */
const TAKES_EFFECT_MS = 10_000;
const commentOf = (script: string): string => `created for ${script}`;
const peerKeys = (): string[] => Object.values(secretValues([PEER_KEY], process.env)).map(bareKey);

/** The records that may be deleted. A host's working records may have our comment too, because hubs keep attributes. */
export async function ownRecords(account: Account, zone: Zone, script: string): Promise<ZoneRecord[]> {
  const all = await account.api.list<ZoneRecord>(`/zones/${zone.id}/dns_records`, {
    "comment.exact": commentOf(script),
  });
  const own: ZoneRecord[] = [];
  for (const record of all.filter(({ comment }) => comment === commentOf(script))) {
    const { name, content } = record;
    const repeatsWildcard = async (): Promise<boolean> =>
      !isWildcardHost(name) &&
      (await recordsReaching(account, zone, name.replace(/^[^.]+/, "*"))).some((each) => each.content === content);
    if (/^mpreg-[\da-f]+\./.test(name) || content === NOWHERE.content || (await repeatsWildcard())) own.push(record);
  }
  return own;
}

/** Returns the overrides for the site script. Nothing here changes where visitors go. */
export async function proveOverrides(routing: Routing): Promise<Overrides> {
  const { account, step } = routing;
  if (!step.attach) return step.overrides;
  const { direct } = step;
  const served = [...step.hosts];
  // Another provider may have the zone of a host with delivery by DNS.
  for (const host of direct) if (await zoneOf(account, host)) served.push(host);
  const delivery = direct.length > 0 && { direct };
  for (const service of routing.routed)
    if (direct.includes(service.checkHost) && !served.includes(service.checkHost))
      refuseUnchecked(service, "is in no zone of this account");
  const routed = routing.routed
    .map((service) => ({ ...service, hosts: service.hosts.filter((host) => served.includes(host)) }))
    .filter(({ hosts }) => hosts.length > 0);
  if (routed.length === 0) return { ...NO_OVERRIDES, ...delivery };
  const zones: Record<string, string> = {};
  const found = new Map<string, { zone: Zone; relayHost: string }>();
  const checkHosts = routed.map(({ checkHost }) => checkHost);
  for (const host of new Set([...checkHosts, ...routed.flatMap(({ hosts }) => hosts)])) {
    const zone = await zoneOf(account, host);
    if (!zone) throw new SitesNotReady(`${host} is in no zone that the token may read`);
    if (served.includes(host)) zones[host] = zone.name;
    if (!found.has(zone.name)) found.set(zone.name, { zone, relayHost: relayHostOf(host) });
  }
  const relays = [
    ...new Set([...checkHosts.map(relayHostOf), ...[...found.values()].map(({ relayHost }) => relayHost)]),
  ];
  const attached = (await domainsOf(account)).map(({ hostname }) => hostname);
  await uploadChecks(routing, step.overrides, relays);
  await Promise.all(relays.map((host) => attached.includes(host) || awaitName(account, host, routing.withinMs)));
  const services = await withRunning(routed, routing.federation);
  const records: Record<string, Record<string, string>> = {};
  for (const [name, { zone, relayHost }] of found) {
    const inZone = services.filter(({ hosts }) => hosts.some((host) => zones[host] === name));
    records[name] = await provedRecords(routing, zone, relayHost, inZone);
    // A host without a record has no visitors, and its checks need a proxied one.
    for (const host of step.takenOver.filter((each) => zones[each] === name && !isWildcardHost(each)))
      if ((await recordsReaching(account, zone, host)).length === 0)
        await create(routing, zone, { ...NOWHERE, name: host });
    for (const host of step.handedOver.filter((each) => zones[each] === name)) await ensureRecord(routing, zone, host);
    for (const service of inZone.filter(({ checkHost }) => direct.includes(checkHost) && zones[checkHost] === name)) {
      if (await isCheckedInZone(routing, zone, relayHost, service)) continue;
      refuseUnchecked(service, "is not proxied, and Cloudflare ignores resolveOverride for it");
      delete zones[service.checkHost];
    }
  }
  const waiting = routed.filter(({ checkHost }) => !(checkHost in zones) && !direct.includes(checkHost));
  const substitutes = waiting.map(({ checkHost, hosts: [host = ""] }) => [checkHost, exampleOf(host)]);
  return { zones, records, substitutes: Object.fromEntries(substitutes), ...delivery };
}

/** The hubs' records inherit `proxied` from the host's own, so a new host and one below a wildcard need some first. */
async function ensureRecord({ account }: Routing, zone: Zone, name: string): Promise<void> {
  const records = await recordsReaching(account, zone, name);
  if (records.some((record) => record.name === name)) return;
  for (const { type, content, proxied, ttl } of records.length > 0 ? records : [{ ...NOWHERE, proxied: true, ttl: 1 }])
    await account.api.call("POST", `/zones/${zone.id}/dns_records`, { name, type, content, proxied, ttl });
}

async function isCheckedInZone(routing: Routing, zone: Zone, relayHost: string, service: Service): Promise<boolean> {
  const host = exampleOf(service.checkHost);
  if ((await recordsReaching(routing.account, zone, host)).some(({ proxied }) => proxied)) return true;
  const copies = service.endpoints.map((url) => ({ url, name: recordName(routing, zone, endpointOf(url).host) }));
  return overridesHost(host, copies, await proofIn(routing, zone, relayHost, true));
}

function refuseUnchecked({ checkHost, needRelay: [url] }: RoutedService, reason: string): void {
  if (url === undefined) return;
  const { origin, host } = endpointOf(url);
  throw new SitesNotReady(
    `hubs cannot check ${origin}, because ${checkHost} ${reason}. Give the host a proxied record, or give each cluster a check without TLS, such as check: "http://${host}/health"`,
  );
}

function recordName({ step }: Routing, zone: Zone, host: string): string {
  return `mpreg-${createHash("sha256").update(`${step.script.name} ${host}`).digest("hex").slice(0, 16)}.${zone.name}`;
}

async function proofIn(routing: Routing, zone: Zone, relayHost: string, needsNowhere: boolean): Promise<Proof> {
  const { account, federation, withinMs } = routing;
  const nowhere = recordName(routing, zone, "");
  if (needsNowhere && (await recordsNamed(account, zone.id, nowhere)).length === 0)
    await create(routing, zone, { ...NOWHERE, name: nowhere });
  return {
    relayHost,
    nowhere,
    edges: federation.regions.flatMap(({ url }) => url ?? []),
    withinMs,
    peerKeys: peerKeys(),
  };
}

async function withRunning(routed: readonly RoutedService[], federation: Federation): Promise<Service[]> {
  const endpointsOf = endpointsIn(await feedOf(federation, peerKeys()));
  return routed.map((service) => {
    const urls = endpointsOf(service.namespace, service.name);
    return {
      ...service,
      running: urls.filter((url) => needsRecord(url, service.rule, federation) && hasProxiedPort(new URL(url))),
    };
  });
}

async function provedRecords(
  routing: Routing,
  zone: Zone,
  relayHost: string,
  services: readonly Service[],
): Promise<Record<string, string>> {
  const { account, step, warn } = routing;
  const nameOf = (host: string): string => recordName(routing, zone, host);
  const wanted = new Map<string, CopyRecord>();
  for (const { rule, running, endpoints } of services) {
    const urls = [...running, ...endpoints];
    const problem = rule !== "site" && urls.length > 0 && (await fixedNameProblem(account, rule, zone));
    if (problem) throw new SitesNotReady(problem);
    for (const url of urls) wanted.set(endpointOf(url).host, { url, name: nameOf(endpointOf(url).host) });
  }
  const present = (await ownRecords(account, zone, step.script.name)).map(({ name }) => name);
  const proved = Object.values(step.overrides.records[zone.name] ?? {});
  const fresh = [...wanted.values()].filter(({ name }) => !present.includes(name) || !proved.includes(name));
  const proof = await proofIn(routing, zone, relayHost, fresh.length > 0);
  for (const { name, url } of fresh.filter((record) => !present.includes(record.name))) {
    const { host: content } = addressOf(url);
    await create(routing, zone, { name, content, type: { 4: "A", 6: "AAAA" }[isIP(content)] ?? "CNAME" });
  }
  const failed = await unprovedOf(fresh, proof);
  if (failed.length > 0) {
    const finding = `no request with resolveOverride reached ${failed.map(({ url }) => endpointOf(url).origin).join(", ")}`;
    const isDeclared = failed.some(({ url }) => services.some(({ endpoints }) => endpoints.includes(url)));
    if (isDeclared || failed.length === wanted.size)
      throw unproved(`${finding}. Either no server accepts Cloudflare there, or Cloudflare ignores the override`);
    warn(`warning: ${finding}, so no visitor is sent there`);
  }
  return Object.fromEntries(
    [...wanted].filter(([, record]) => !failed.includes(record)).map(([host, { name }]) => [host, name]),
  );
}

async function create(
  { account, step }: Routing,
  zone: Zone,
  record: Pick<ZoneRecord, "name" | "type" | "content">,
): Promise<void> {
  await account.api.call("POST", `/zones/${zone.id}/dns_records`, {
    ...record,
    ttl: 1,
    proxied: true,
    comment: commentOf(step.script.name),
  });
}

/** Makes checks take the way that visitors take with these overrides. */
export async function updateChecks(routing: Routing, overrides: Overrides): Promise<void> {
  const { attach, overrides: before } = routing.step;
  if (attach ? JSON.stringify(overrides) !== JSON.stringify(before) : hasRoutes(before))
    await uploadChecks(routing, overrides, []);
}

export async function uploadChecks(
  { federation, step }: Routing,
  overrides: Overrides,
  hosts: readonly string[],
): Promise<void> {
  const { script, setsKey } = step;
  // The key is uploaded only if the regions accept it.
  const keys =
    setsKey || hosts.length > 0
      ? await feedOf(federation, peerKeys()).then(() => secretValues([PEER_KEY], process.env))
      : {};
  const config = join(dirname(script.tool.config), "checks.toml");
  await writeFile(config, renderChecksConfig(script, sharedScriptOf("checks", federation.name), hosts, overrides));
  const tool = { ...script.tool, config };
  await wrangler(tool, CHECKS, ["deploy"], setsKey ? await endingPreviousKeys(tool, CHECKS, keys) : keys);
}

/**
 * A Worker cannot reach an origin under the name of a custom domain, and nobody can edit its record. So the script's own
 * domains become routes while it still serves them as before.
 */
export async function routeOwnDomains(routing: Routing, { zones }: Overrides): Promise<void> {
  const { account, step, withinMs } = routing;
  const script = step.script.name;
  const own: [Zone, Domain][] = [];
  for (const domain of step.attach && Object.keys(zones).length > 0 ? await domainsOf(account) : []) {
    const zone = domain.service === script && domain.hostname in zones && (await zoneOf(account, domain.hostname));
    if (!zone) continue;
    const pattern = `${domain.hostname}/*`;
    if (!(await routesOf(account, zone)).some((route) => route.pattern === pattern && route.script === script))
      await account.api.call("POST", `/zones/${zone.id}/workers/routes`, { pattern, script });
    own.push([zone, domain]);
  }
  if (own.length > 0) await sleep(Math.min(withinMs, TAKES_EFFECT_MS));
  for (const [zone, domain] of own) await replaceDomain(routing, zone, domain);
}

/** Cloudflare refuses a record beside a custom domain. So the calls follow each other at once, and a failure is undone. */
async function replaceDomain(routing: Routing, zone: Zone, { id, hostname, service }: Domain): Promise<void> {
  const { api, path } = routing.account;
  let failure = "";
  const fail = ({ message }: Error): false => {
    failure ||= message;
    return false;
  };
  // A deletion whose answer was lost has removed the record too.
  await api.call("DELETE", `${path}/workers/domains/${id}`).catch(fail);
  const add = (): Promise<boolean> => create(routing, zone, { ...NOWHERE, name: hostname }).then(() => true, fail);
  if (await eventually(Math.min(routing.withinMs, TAKES_EFFECT_MS), add)) return;
  const outcome = await api.call("PUT", `${path}/workers/domains`, { hostname, service, zone_id: zone.id }).then(
    () => "It is still a custom domain",
    () => `It may have no address now. Add the proxied record ${hostname} ${NOWHERE.type} ${NOWHERE.content}`,
  );
  throw new AccountProblem(`${hostname} did not get a DNS record of its own: ${failure}\n${outcome}`);
}

/** Call once the site script has its routes. It leads the visitors to them, and deletes what is no longer used. */
export async function moveVisitors(routing: Routing, { zones, records, direct = [] }: Overrides): Promise<void> {
  const { account, step } = routing;
  const { api } = account;
  const all = step.attach ? { ...step.overrides.zones, ...zones } : {};
  for (const name of new Set(Object.values(all))) {
    const zone = await zoneOf(account, name);
    if (!zone) continue;
    const hosts = Object.keys(all).filter((host) => all[host] === name && !isWildcardHost(host));
    const domains = await domainsOf(account);
    for (const host of hosts.filter((each) => each in zones && !direct.includes(each))) {
      const domain = domains.find(({ hostname }) => hostname === host);
      if (domain) await replaceDomain(routing, zone, domain);
      else await makeProxied(routing, zone, host);
    }
    // wrangler leaves the last routes of a script.
    for (const { id, pattern, script } of await routesOf(account, zone))
      if (script === step.script.name && hosts.some((host) => !(host in zones) && pattern === `${host}/*`))
        await api.call("DELETE", `/zones/${zone.id}/workers/routes/${id}`);
    const used = [...Object.keys(zones), ...direct, ...Object.values(records[name] ?? {})];
    for (const record of await ownRecords(account, zone, step.script.name))
      if (!used.includes(record.name)) await api.call("DELETE", `/zones/${zone.id}/dns_records/${record.id}`);
  }
}

async function makeProxied(routing: Routing, zone: Zone, host: string): Promise<void> {
  const { account } = routing;
  const records = await recordsReaching(account, zone, host);
  if (records.some(({ name }) => name === host)) {
    for (const { id, name, type } of recordsToProxy({ host, records }))
      await account.api.call("PATCH", `/zones/${zone.id}/dns_records/${id}`, { name, type, proxied: true, ttl: 1 });
    return;
  }
  // A wildcard record also serves other names, so it stays as it is.
  for (const { type, content } of records.length > 0 ? records : [NOWHERE])
    await create(routing, zone, { name: host, type, content });
}
