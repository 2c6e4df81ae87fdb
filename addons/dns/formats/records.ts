/** The records that answer a question. */
import { type FixedName, nameOfAddress } from "./names.ts";

/** TTL of DNS records. It is short, because clients notice a failover only when their cached record expires. */
export const TTL_S = 2;
export const RCODE = { ok: 0, formErr: 1, servFail: 2, nxDomain: 3, notImp: 4, refused: 5, badVers: 16 } as const;
const MAX_TXT_BYTES = 255;

export interface Question {
  readonly name: string;
  readonly type: string;
}

/** One address of a healthy cluster, as `GET /api/dns` returns it. */
export interface DnsEndpoint {
  readonly cluster_id: string;
  readonly region: string;
  readonly version: string | null;
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** 1 for the clusters that routing uses now. Higher numbers are fallbacks. */
  readonly priority: number;
  readonly weight: number;
  /** Set for a backup or a last resort that routing does not use now. */
  readonly reserve?: true | undefined;
  /** Set for the active cluster of a `single_active` service. */
  readonly epoch?: number | undefined;
}

type Srv = Readonly<{ priority: number; weight: number; port: number; target: string }>;
type Soa = Readonly<
  Record<"mname" | "rname", string> & Record<"serial" | "refresh" | "retry" | "expire" | "minimum", number>
>;

export type ResourceRecord = { readonly name: string; readonly ttl: number } & (
  | { readonly type: "A" | "AAAA" | "CNAME"; readonly data: string }
  | { readonly type: "TXT"; readonly data: readonly string[] }
  | { readonly type: "SRV"; readonly data: Srv }
  | { readonly type: "SOA"; readonly data: Soa }
);

export interface Resolution {
  readonly rcode: number;
  readonly answers: readonly ResourceRecord[];
  readonly authorities: readonly ResourceRecord[];
  readonly additionals: readonly ResourceRecord[];
}

export interface ServiceData {
  readonly zone: string;
  readonly endpoints: readonly DnsEndpoint[];
  /** Addresses of the endpoints' host names. Null at an edge, which has no resolver and answers with a CNAME. */
  readonly hosts: ReadonlyMap<string, readonly string[]> | null;
  readonly ttl: number;
}

export function failure(rcode: number): Resolution {
  return { rcode, answers: [], authorities: [], additionals: [] };
}

export function fixedRecords(question: Question, name: FixedName): Resolution {
  switch (name.kind) {
    case "foreign":
      return failure(RCODE.refused);
    case "unknown":
      return inZone(name.zone, [], RCODE.nxDomain);
    case "parent":
      return inZone(name.zone, []);
    case "apex":
      return inZone(name.zone, question.type === "SOA" ? [soaOf(name.zone)] : []);
    case "address":
      return inZone(name.zone, addressRecords(question, [name.address], TTL_S));
  }
}

/** Answers an address query for an external host name that one of our SRV records points to. */
export function hostRecords(question: Question, addresses: readonly string[]): Resolution {
  const rcode = addresses.length === 0 ? RCODE.nxDomain : RCODE.ok;
  return { rcode, answers: addressRecords(question, addresses, TTL_S), authorities: [], additionals: [] };
}

/** True if the question needs other clusters than those that routing has chosen. */
export function lacksIpv4({ type }: Question, endpoints: readonly DnsEndpoint[]): boolean {
  return type === "A" && endpoints.length > 0 && endpoints.every(({ host }) => host.includes(":"));
}

export function serviceRecords(question: Question, service: ServiceData, random: () => number): Resolution {
  const { name, type } = question;
  const { zone, hosts, ttl } = service;
  const endpoints = inOrder(service.endpoints, random);
  const [best] = endpoints;
  if (best === undefined) return inZone(zone, [], RCODE.nxDomain);
  const addressesOf = (host: string): readonly string[] => (isAddress(host) ? [host] : (hosts?.get(host) ?? []));
  const targetOf = (host: string): string => (isAddress(host) ? nameOfAddress(host, zone) : host);
  // Only SRV records have priorities. Clients use all other records alike.
  const inUse = endpoints.filter(({ reserve }) => !reserve);
  switch (type) {
    case "SRV": {
      const answers = distinct(endpoints, ({ host, port }) => `${host} ${port}`).map(
        ({ priority, weight, port, host }): ResourceRecord => ({
          name,
          ttl,
          type,
          data: { priority, weight, port, target: targetOf(host) },
        }),
      );
      const additionals = distinct(endpoints, ({ host }) => host).flatMap(({ host }) =>
        addressRecords({ name: targetOf(host), type: "ANY" }, addressesOf(host), ttl),
      );
      return { ...inZone(zone, answers), additionals };
    }
    case "TXT":
      return inZone(
        zone,
        inUse.map((endpoint) => ({ name, ttl, type, data: attributesOf(endpoint) })),
      );
    case "A":
    case "AAAA":
    case "ANY": {
      if (hosts === null && !isAddress(best.host)) return inZone(zone, [{ name, ttl, type: "CNAME", data: best.host }]);
      // Clients prefer IPv6 but can do without it, so its absence must not lead them to a reserve.
      const isUsable = ({ host }: DnsEndpoint): boolean =>
        addressesOf(host).some((each) => type !== "A" || !each.includes(":"));
      const next = endpoints.find(isUsable);
      const named = next?.reserve ? endpoints.filter(({ priority }) => priority === next.priority) : inUse;
      return inZone(
        zone,
        addressRecords(
          question,
          named.flatMap(({ host }) => addressesOf(host)),
          ttl,
        ),
      );
    }
    default:
      return inZone(zone, []);
  }
}

/** Many clients use only the first record. Within a priority, each endpoint comes first in proportion to its weight. */
function inOrder(endpoints: readonly DnsEndpoint[], random: () => number): DnsEndpoint[] {
  return endpoints
    .map((endpoint) => ({ endpoint, draw: -Math.log(1 - random()) / endpoint.weight }))
    .sort((a, b) => a.endpoint.priority - b.endpoint.priority || a.draw - b.draw)
    .map(({ endpoint }) => endpoint);
}

function addressRecords({ name, type }: Question, addresses: readonly string[], ttl: number): ResourceRecord[] {
  return [...new Set(addresses)]
    .map((data): ResourceRecord => ({ name, ttl, type: data.includes(":") ? "AAAA" : "A", data }))
    .filter((record) => type === "ANY" || record.type === type);
}

/** `key=value` strings, as in RFC 6763 §6. Tags are left out, because they may hold a proxy's private settings. */
function attributesOf({ cluster_id, region, version, url, epoch }: DnsEndpoint): string[] {
  return Object.entries({
    cluster: cluster_id,
    region,
    version,
    url,
    epoch: epoch === undefined ? null : String(epoch),
  })
    .flatMap(([key, value]) => (value === null ? [] : [`${key}=${value}`]))
    .filter((text) => new TextEncoder().encode(text).length <= MAX_TXT_BYTES);
}

/** An empty answer carries the SOA record, which limits how long resolvers cache it (RFC 2308 §3). */
function inZone(zone: string, answers: readonly ResourceRecord[], rcode: number = RCODE.ok): Resolution {
  return { rcode, answers, authorities: answers.length === 0 ? [soaOf(zone)] : [], additionals: [] };
}

function soaOf(zone: string): ResourceRecord {
  // These SOA fields are arbitrary. They matter only for zone transfers, which we do not support.
  const transfers = { serial: 1, refresh: 3_600, retry: 600, expire: 86_400 };
  const data = { mname: `ns.${zone}`, rname: `hostmaster.${zone}`, ...transfers, minimum: TTL_S };
  return { name: zone, ttl: TTL_S, type: "SOA", data };
}

/** True if `host` is an IP address. The host must have been normalised by the URL parser. */
function isAddress(host: string): boolean {
  return /^[\d.]+$|:/.test(host);
}

/** Keeps the first item of each key. */
function distinct<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return Array.from(Map.groupBy(items, keyOf).values(), ([first]) => first as T);
}
