/**
 * Finds what a deployment would take over. Without a terminal, wrangler takes the custom domains of other Workers
 * without asking, and tries the same with DNS records.
 */
import { join } from "node:path";
import { readJson, writeJson } from "../base/runtime/files.ts";
import { type Account, type Zone, zoneOf } from "./account.ts";
import { FORBIDDEN, unless } from "./cloudflare-api.ts";
import { isWildcardHost } from "./deployable-sites.ts";

export interface Attachment {
  readonly host: string;
  readonly script: string;
  /** True if the host gets a route for the sake of `host_header`. */
  readonly isRouted?: boolean;
  /** True if the host gets no Worker, because the hubs keep its records. */
  readonly isDirect?: boolean;
}

export interface ZoneRecord {
  readonly id: string;
  readonly type: string;
  readonly name: string;
  readonly content: string;
  readonly ttl: number;
  readonly proxied: boolean;
  readonly modified_on?: string;
  readonly comment?: string | null;
  readonly tags?: readonly string[];
}

export interface Domain {
  readonly id: string;
  readonly hostname: string;
  readonly service: string;
}

export interface Route {
  readonly id: string;
  readonly pattern: string;
  readonly script?: string;
}

/** A host that its script does not have yet. */
export interface Claim extends Attachment {
  /** Null if the account has no zone for the host. */
  readonly zone: Zone | null;
  /** Another Worker that has the host. */
  readonly worker: string | null;
  /** A route of another Worker that would keep the visitors, because routes run before custom domains. */
  readonly rival?: Route | undefined;
  /** The records through which visitors reach the host now, which may be wildcards. Null if they cannot be read. */
  readonly records: readonly ZoneRecord[] | null;
}

/** Packets to this address are discarded (RFC 6666). */
export const NOWHERE = { type: "AAAA", content: "100::" };
/** A custom domain leaves all other types alone, such as MX and TXT. */
const ADDRESS_TYPES = ["A", "AAAA", "CNAME"];

export async function claimsOf(account: Account, wanted: readonly Attachment[]): Promise<Claim[]> {
  const domains = wanted.length === 0 ? [] : await domainsOf(account);
  const claims: Claim[] = [];
  for (const { host, script, isRouted = false, isDirect } of wanted) {
    const domain = domains.find(({ hostname }) => hostname === host);
    if (domain?.service === script && !isRouted) continue;
    const zone = await zoneOf(account, host);
    if (isDirect) {
      const records = zone && (await unless(FORBIDDEN, recordsReaching(account, zone, host)));
      claims.push({ host, script, isRouted, isDirect, zone, worker: domain?.service ?? null, records });
      continue;
    }
    const routes = (zone && (await unless(FORBIDDEN, routesOf(account, zone)))) ?? [];
    const exact = routes.find(({ pattern }) => pattern === `${host}/*`);
    const isWildcard = isWildcardHost(host);
    if (isWildcard && exact?.script === script) continue;
    const records = zone && (await unless(FORBIDDEN, recordsReaching(account, zone, host)));
    if (isRouted && exact?.script === script && !domain && records?.some(({ proxied }) => proxied)) continue;
    const worker = (isWildcard ? exact?.script : domain?.service) ?? null;
    const first = exact ?? (isRouted ? undefined : routeFor(host, routes));
    const rival = !isWildcard && first?.script && first.script !== script ? first : undefined;
    claims.push({ host, script, isRouted, zone, worker, records, rival });
  }
  return claims;
}

/** The most specific route that gets every path of the host. */
function routeFor(host: string, routes: readonly Route[]): Route | undefined {
  const covers = ({ pattern }: Route): boolean => {
    const [, star, name] = /^(?:https:\/\/)?(\*?)([^/]*)\/\*$/.exec(pattern) ?? [];
    return name !== undefined && (star ? host.endsWith(name) : host === name);
  };
  return routes.filter(covers).sort((a, b) => b.pattern.length - a.pattern.length)[0];
}

/** False only if it is known that nobody is served at the host. */
export function mayBeInUse({ worker, records }: Claim): boolean {
  return worker !== null || records === null || records.length > 0;
}

export function domainsOf({ api, path }: Account): Promise<Domain[]> {
  return api.list<Domain>(`${path}/workers/domains`);
}

export function routesOf({ api }: Account, zone: Zone): Promise<Route[]> {
  return api.list<Route>(`/zones/${zone.id}/workers/routes`);
}

export async function recordsNamed({ api }: Account, zoneId: string, name: string): Promise<ZoneRecord[]> {
  const all = await api.list<ZoneRecord>(`/zones/${zoneId}/dns_records`, { "name.exact": name });
  // These records may be deleted, so the filter of the API is not trusted alone.
  return all.filter((record) => record.name === name && ADDRESS_TYPES.includes(record.type));
}

export async function recordsReaching(account: Account, zone: Zone, host: string): Promise<ZoneRecord[]> {
  const labels = host.split(".");
  const wildcards = labels.map((_, i) => ["*", ...labels.slice(i + 1)].join("."));
  for (const name of new Set([host, ...wildcards.filter((each) => each.endsWith(`.${zone.name}`))])) {
    const records = await recordsNamed(account, zone.id, name);
    if (records.length > 0) return records;
  }
  return [];
}

export function recordText({ type, name, content, proxied }: ZoneRecord): string {
  return `${name} ${type} ${content}${proxied ? " (proxied)" : ""}`;
}

/** The records that custom domains have replaced or routes have made proxied, by host. */
export type Replaced = Readonly<Record<string, { readonly zone: string; readonly records: readonly ZoneRecord[] }>>;

export function replacedFile(stateDir: string, federation: string): string {
  return join(stateDir, "deploy", federation, "replaced-records.json");
}

/** The user's records that are in the way of a custom domain. Cloudflare itself replaces that of another Worker's domain. */
export function recordsInTheWay({ host, worker, records, isRouted }: Claim): ZoneRecord[] {
  if (isRouted) return [];
  return worker === null && !isWildcardHost(host) ? (records ?? []).filter(({ name }) => name === host) : [];
}

/** A route gets only the requests of a proxied record. */
export function recordsToProxy({ host, records }: Pick<Claim, "host" | "records">): ZoneRecord[] {
  return isWildcardHost(host) ? [] : (records ?? []).filter(({ name, proxied }) => name === host && !proxied);
}

export async function saveReplaced(claims: readonly Claim[], file: string): Promise<void> {
  const entries = claims.flatMap((claim) => {
    const records = claim.isRouted ? recordsToProxy(claim) : recordsInTheWay(claim);
    // The placeholder behind a route must not displace the records that were saved before it.
    return claim.zone && !claim.isDirect && records.some(({ content }) => content !== NOWHERE.content)
      ? [[claim.host, { zone: claim.zone.id, records }] as const]
      : [];
  });
  if (entries.length > 0)
    await writeJson(file, { ...(await readJson<Replaced>(file)), ...Object.fromEntries(entries) });
}

/** Once the hubs have kept a host's records, the older ones may name a dead server, and must not be restored. */
export async function forgetReplaced(hosts: readonly string[], file: string): Promise<void> {
  const saved = Object.entries((await readJson<Replaced>(file)) ?? {});
  const kept = saved.filter(([host]) => !hosts.includes(host));
  if (kept.length < saved.length) await writeJson(file, Object.fromEntries(kept));
}
