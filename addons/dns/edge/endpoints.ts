/** The endpoints behind a DNS name, ranked by the same router as `GET /api/route`. */

import { usableEndpoints } from "../../../hub-core/base/checks/endpoints.ts";
import type { Splits } from "../../../hub-core/base/config/index.ts";
import type { CatalogView } from "../../../hub-core/base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../../hub-core/base/namespaces.ts";
import { addressOf, type EndpointAddress, isDirect } from "../../../hub-core/base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE, type Millis } from "../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../hub-core/base/wire/catalog.ts";
import {
  armsOf,
  askedOf,
  type Candidate,
  ELIGIBLE,
  findObstacles,
  onItsSide,
  type Position,
  partOf,
  type RouteQuestion,
  type Router,
  rankOf,
  rowOf,
} from "../../../hub-core/catalog/routing/index.ts";
import { randomUuid } from "../../../lib/http/random-ids.ts";
import { nearestFirst } from "../../../workers/edge/handlers/integrations/datacenter.ts";
import { canonical, type DnsEndpoint, isDomainName, type ServiceName } from "../formats/index.ts";

/** The SRV records of this many addresses fit into one message. */
const MAX_ENDPOINTS = 1_000;
/** The sum of the weights of one priority. Large, because HAProxy divides SRV weights by 256. */
const TOTAL_WEIGHT = 10_000;

interface Routing {
  readonly router: Router;
  readonly splits: Splits;
  /** When the mirror was last known to be current. */
  readonly heardAt?: Millis;
}

/** The restrictions of a look-up that its name does not state. */
interface Needs {
  /** The region in which a name under `.consul` stays while it can. */
  readonly home?: string | undefined;
  readonly needsIpv4?: boolean;
}

export interface Client {
  readonly position: Position;
  /** The client's IP address. It is hashed so that a traffic split always gives the client the same service version. */
  readonly address: string | null;
  /** The namespace to search if the DNS name does not specify one. */
  readonly namespace: string | null;
  /** The namespaces of the client's token. */
  readonly within?: Namespaces | undefined;
}

/** Translates a name, which is in lower case, into its namespace's spelling. Null if that has no such service. */
function spelledOut(
  name: ServiceName,
  client: Client,
  catalog: CatalogView,
): Pick<RouteQuestion, "service" | "namespace" | "tags"> | null {
  const { subject } = name;
  // The longest match wins: `billing.api` is a service, or else the tag `billing` of the service `api`.
  const services = [...catalog.services()]
    .filter((each) => `.${subject}`.endsWith(`.${each.toLowerCase()}`))
    .sort((a, b) => b.length - a.length || (a < b ? 1 : -1));
  for (const service of services) {
    const tag = subject.slice(0, -service.length - 1);
    // Most names have only one reading, and a service can have thousands of clusters.
    if (services.length === 1 && tag === "" && name.namespace === null)
      return { service, namespace: client.namespace, tags: [] };
    const records = Array.from((catalog.forRouting ?? catalog).clustersOffering(service), ({ record }) => record);
    const visible = records.map((record) => record.namespace).filter((each) => covers(client.within ?? null, each));
    const namespace = name.namespace === null ? client.namespace : spelled(name.namespace, visible);
    const own = records.filter((record) => record.namespace === (namespace ?? DEFAULT_NAMESPACE));
    if (own.length === 0) continue;
    if (tag === "") return { service, namespace, tags: [] };
    const offered = own.flatMap((record) => offerOf(record, service)?.tags ?? []);
    return { service, namespace, tags: [spelled(tag, offered)] };
  }
  return null;
}

function spelled(label: string, names: readonly string[]): string {
  return names.includes(label) ? label : (names.find((each) => each.toLowerCase() === label) ?? label);
}

export function questionFor(name: ServiceName, client: Client, catalog: CatalogView): RouteQuestion | null {
  const named = spelledOut(name, client, catalog);
  if (named === null) return null;
  return {
    ...named,
    position: client.position,
    part: partOf(named.service, client.address),
    region: name.region,
    limit: 1,
    strategy: "best",
    decisionId: randomUuid(),
    version: null,
    jurisdiction: null,
    exclude: [],
    sticky: null,
    maxAgeMs: null,
    explain: false,
  };
}

export function rankedEndpoints(
  name: ServiceName,
  asked: RouteQuestion,
  routing: Routing,
  now: Millis,
  { home, needsIpv4 = false }: Needs = {},
): DnsEndpoint[] {
  const { splits, router, heardAt = now } = routing;
  const { service, tags, active } = asked;
  const anywhere = askedOf({ ...asked, family: needsIpv4 ? "ipv4" : "any" }, heardAt, now);
  const basis = router.basis(anywhere, now);
  if (basis === null) return [];
  const { table, verdicts } = basis;
  let { region = null } = asked;
  if (name.zone === "consul" && !name.isNearestOnly && region === null) {
    const canUse = (row: number): boolean => verdicts.byTraits[table.traitsOf[row] as number] === ELIGIBLE;
    const arms = armsOf(splits, table.name.namespace, service) ?? [];
    const fits = (row: number): boolean => tags.every((tag) => table.candidates[row]?.offered.tags.includes(tag));
    const clients = { arms, active, now, canUse, fits, areSelective: tags.length > 0 };
    const obstacles = findObstacles(table.candidates, clients);
    const serving = table.candidates.filter((_, row) => obstacles[row] === null);
    region = chooseRegion(serving, home, asked.position);
  }
  const question = onItsSide({ ...anywhere, region }, splits);
  const shares = router.shares(question, now).sort((a, b) => b.part - a.part);
  const used = new Set(shares.map(({ to }) => to));
  const fallbacks = (name.isNearestOnly ? [] : router.levels(question, MAX_ENDPOINTS, now))
    .map((level) => level.filter(({ to }) => !used.has(to)))
    .filter((level) => level.length > 0);
  const clusters = [shares, ...fallbacks].flatMap((level, index) =>
    byWeight(level, ({ part }) => part).map(([{ to }, share]) => ({ id: to, share, priority: index + 1 })),
  );
  const find = (id: string): Candidate => table.candidates[rowOf(table, id) as number] as Candidate;
  const bestRank = shares.reduce((least, { to }) => Math.min(least, rankOf(find(to))), Infinity);
  const endpoints = clusters.slice(0, MAX_ENDPOINTS).flatMap(({ id, share, priority }) => {
    const candidate = find(id);
    const { record } = candidate.cluster;
    const cluster = {
      cluster_id: id,
      region: record.region,
      version: candidate.offered.version,
      ...(priority > 1 && rankOf(candidate) > bestRank && { reserve: true as const }),
    };
    const addresses = listAddresses(record, service, needsIpv4);
    const usable = preferring(addresses, ({ scheme }) => scheme === name.scheme);
    return byWeight(usable, ({ weight }) => weight).map(([{ url, host, port }, part]) => {
      const weight = Math.max(1, Math.round(TOTAL_WEIGHT * share * part));
      return { ...cluster, url, host: canonical(host), port, priority, weight };
    });
  });
  return endpoints.slice(0, MAX_ENDPOINTS);
}

/** As in Consul's HTTP API here, another region than the client's own is used only if that has no cluster to offer. */
function chooseRegion(serving: readonly Candidate[], home: string | undefined, from: Position): string | null {
  const records = serving.map(({ cluster }) => cluster.record);
  const local = records.find(({ region }) => region.toLowerCase() === home?.toLowerCase());
  return (local ?? nearestFirst(records, from, ({ coordinates }) => coordinates)[0])?.region.toLowerCase() ?? null;
}

type Address = ClusterRecord["endpoints"][number] & EndpointAddress;

function listAddresses(record: ClusterRecord, service: string, needsIpv4: boolean): Address[] {
  return usableEndpoints(record, service)
    .filter(({ url }) => isDirect(url, needsIpv4))
    .map((endpoint) => ({ ...endpoint, ...addressOf(endpoint.url) }))
    .filter(({ host }) => isDomainName(host));
}

/** Pairs each item with its fraction of the total. As in routing, items of weight 0 are used only when there is no other. */
function byWeight<T>(items: readonly T[], weightOf: (item: T) => number): [T, number][] {
  const used = preferring(items, (item) => weightOf(item) > 0);
  const total = used.reduce((sum, item) => sum + weightOf(item), 0);
  return used.map((item) => [item, total === 0 ? 1 / used.length : weightOf(item) / total]);
}

function preferring<T>(items: readonly T[], isPreferred: (item: T) => boolean): readonly T[] {
  return items.some(isPreferred) ? items.filter(isPreferred) : items;
}

function offerOf({ services }: ClusterRecord, service: string): ClusterRecord["services"][number] | undefined {
  return services.find(({ name }) => name === service);
}
