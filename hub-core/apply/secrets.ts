/** Hides the secrets of a declaration, and fills them in again where the caller may send them. */

import type { Caller } from "../base/caller.ts";
import { checkedUrls } from "../base/checks/endpoints.ts";
import { eachOf, type Key, type Keys, mappingIn, type Values } from "../base/config/keys/key.ts";
import type { ErrorCode, StatusOf } from "../base/error-codes.ts";
import type { CatalogView } from "../base/machine/catalog-view.ts";
import { tunnelUrl } from "../base/network/endpoint-address.ts";
import { answered, type Refusal, type Reply, refused } from "../base/problem.ts";
import { DEFAULT_NAMESPACE } from "../base/types.ts";
import type { ClusterRegistration, Registry } from "../catalog/registry/index.ts";
import { clustersServing } from "../catalog/view/service-health.ts";
import {
  type Declaration,
  type DeclaredCluster,
  type DeclaredService,
  KEPT_SECRET,
} from "../services/declaration/declaration.ts";
import { sentHost } from "../services/declaration/host-header.ts";
import { TOP_LEVEL } from "../services/declaration/keys.ts";
import { healthCheckOf } from "../services/declaration/registrations.ts";
import { servicesOf } from "../services/declaration/service-hosts.ts";
import type { Declarations } from "../services/store/declarations.ts";
import type { Recipient } from "./answers.ts";

interface Secret {
  readonly value: unknown;
  /** Names the secret by its service, cluster or receiver, so it stays the same when a file is reordered. */
  readonly place: string;
  readonly sentTo: Key["sentTo"];
  /** The mappings around it, from the innermost one. */
  readonly holders: readonly [Values, ...Values[]];
}

export function withoutSecrets(declaration: Declaration, marker = KEPT_SECRET): Declaration {
  return replaceSecrets(declaration, () => marker);
}

/** Fills in the values for which `wanted` has `KEPT_SECRET`. */
export function withStoredSecrets(wanted: Declaration, stored: Declaration, caller?: Caller): Reply<Declaration> {
  const known = secretsIn(stored);
  const kept = [...secretsIn(wanted).values()].flatMap(({ value, place }) => (value === KEPT_SECRET ? [place] : []));
  const unknown = kept.filter((place) => !known.has(place));
  if (unknown.length > 0)
    return refusal(
      422,
      "secret_unknown",
      unknown,
      `is ${KEPT_SECRET}, but no value is stored for it`,
      "Write the value, or a variable",
    );
  const filled = replaceSecrets(wanted, ({ value, place }) =>
    value === KEPT_SECRET ? known.get(place)?.value : value,
  );
  if (mayReadSecrets(caller)) return answered(filled);
  const next = secretsIn(filled);
  const moved = kept.filter((place) =>
    hasNew(addressesOf(next.get(place) as Secret), addressesOf(known.get(place) as Secret)),
  );
  return withheld(moved, "Write the value or a variable instead, or use an admin's token") ?? answered(filled);
}

/**
 * An earlier version brings its own addresses. But its headers also reach the present clusters: the registered ones, and
 * the declared ones until hubs have removed them.
 */
export function withEarlierSecrets(
  earlier: Declaration,
  present: Declaration,
  catalog: CatalogView,
  caller?: Caller,
): Reply<Declaration> {
  if (mayReadSecrets(caller)) return answered(earlier);
  const known = secretsIn(present);
  const moved = [...secretsIn(earlier).values()].flatMap(({ value, place, sentTo, holders }) => {
    if (sentTo !== "the service's clusters" || known.get(place)?.value === value) return [];
    const { name, clusters } = holders[0] as DeclaredService;
    const declared = present.services.find((service) => service.name === name)?.clusters ?? [];
    const records = Array.from(catalog.clustersOffering(name), ({ record }) => record);
    const reached = urlsOf([...declared, ...records.filter(({ namespace }) => namespace === present.namespace)]);
    return hasNew(clusters.length > 0 || caller?.isNoAgent ? reached : urlsOf(declared), urlsOf(clusters))
      ? [place]
      : [];
  });
  return (
    withheld(moved, "Remove the clusters that the earlier version lacks, or use an admin's token") ?? answered(earlier)
  );
}

/**
 * The registered clusters that would get a header which their service does not have yet. Any operator could register them
 * until now, and their records do not show who did.
 */
export function newRecipients(wanted: Declaration, present: Declaration, catalog: CatalogView): Recipient[] {
  const known = new Map(present.services.map(({ name, request_headers }) => [name, request_headers]));
  const declared = new Set(wanted.services.flatMap(({ clusters }) => clusters.map(({ id }) => id)));
  const offers = wanted.services
    .filter(({ name, request_headers }) =>
      Object.keys(request_headers).some((header) => !Object.hasOwn(known.get(name) ?? {}, header)),
    )
    .flatMap(({ name }) => clustersServing(catalog, wanted.namespace, name).map(({ record }) => ({ name, record })))
    .filter(({ record }) => !record.declaredIn && !declared.has(record.clusterId));
  return Array.from(
    Map.groupBy(offers, ({ record }) => record),
    ([{ clusterId, endpoints }, own]) => ({
      cluster_id: clusterId,
      services: own.map(({ name }) => name),
      endpoints: endpoints.map(({ url }) => url),
    }),
  );
}

/**
 * A registered cluster gets the headers of its services. A service without declared clusters exists for such clusters,
 * and the issuer of a token that names services has chosen them.
 */
export function withheldFrom(
  cluster: ClusterRegistration,
  declarations: Declarations,
  { catalog, declared }: Pick<Registry, "catalog" | "declared">,
  caller?: Caller,
): Refusal | null {
  const { clusterId, namespace = DEFAULT_NAMESPACE } = cluster;
  const record = catalog.cluster(clusterId)?.record;
  const services = declarations.of(namespace)?.declaration.services ?? [];
  // A registration with the id of a declared cluster passes here, because the registry refuses it with a better message.
  const isDeclared = services.some(({ clusters }) => clusters.some(({ id }) => id === clusterId));
  if (isDeclared || mayReadSecrets(caller) || caller?.services) return null;
  // An agent removes its cluster when it stops, and must be able to return.
  if (declared.isReturning(cluster)) return null;
  const moved = services.flatMap(({ name, clusters, request_headers }) => {
    const offers = (one: Pick<DeclaredService, "name">): boolean => one.name === name;
    const isOpen = clusters.length === 0 && !caller?.isNoAgent;
    if (isOpen || Object.keys(request_headers).length === 0 || !cluster.services.some(offers)) return [];
    const reached = record?.namespace === namespace && record.services.some(offers) ? [...clusters, record] : clusters;
    return hasNew(urlsOf([cluster]), urlsOf(reached)) ? [`services[${name}].request_headers`] : [];
  });
  const flags = `--cluster ${clusterId} --service ${cluster.services.map(({ name }) => name)} --namespace ${namespace}`;
  return withheld(moved, `Use the token that mpreg token issue --role agent ${flags} prints`);
}

/**
 * A tunnel is a new address under an old name. It can be opened before its cluster is registered, so all services of the
 * namespace count. Gateways close an open tunnel at the code `forbidden`.
 */
export function withheldFromTunnel(namespace: string, declarations: Declarations, caller?: Caller): Refusal | null {
  if (!caller?.isNoAgent || mayReadSecrets(caller)) return null;
  const services = declarations.of(namespace)?.declaration.services ?? [];
  const service = services.find(({ request_headers }) => Object.keys(request_headers).length > 0);
  if (!service) return null;
  const detail = `A tunnel could get the request_headers of ${service.name}, which this token may not read. Use a token with the role agent.`;
  return refused(403, "forbidden", detail);
}

/** Such a caller can take a backup. A request without a caller comes from a holder of the peer key. */
function mayReadSecrets(caller: Caller | undefined): boolean {
  return !caller || (caller.role === "admin" && !caller.namespaces);
}

/** Whole URLs count, because one host can serve several owners under different paths. */
function addressesOf({ sentTo, holders }: Secret): string[] {
  const [holder, above] = holders;
  // A platform that several owners share chooses among them by the `Host`.
  const names = holders.flatMap(({ host_header: name = "site" }) =>
    name === "site" || name === "endpoint" ? [] : [`host ${name}`],
  );
  switch (sentTo) {
    case "its own URL":
      return [];
    case "the service's clusters": {
      const { clusters, public: isPublic } = holder as DeclaredService;
      return [
        ...(clusters.length > 0 ? urlsOf(clusters) : ["registered clusters"]),
        ...(isPublic ? ["/proxy"] : []),
        ...names,
        ...siteHostsSentTo(clusters.length > 0 ? urlsOf(clusters) : [tunnelUrl(0)], holders),
      ];
    }
    case "the checked URLs": {
      const owner = above as DeclaredService | DeclaredCluster;
      const checked = "clusters" in owner ? owner.clusters.filter(({ check }) => !check) : [owner];
      return checked
        .flatMap((cluster) => {
          const { url, host = "" } = healthCheckOf(holder, urlsOf([cluster]));
          return Array.from(checkedUrls(url, urlsOf([cluster])).keys(), (each) => `${new URL(each).href} ${host}`);
        })
        .concat(names, holder.host ? [] : siteHostsSentTo(urlsOf(checked), holders));
    }
    case undefined:
      return [
        JSON.stringify(
          Object.entries(holder)
            .filter(([name]) => !name.endsWith("_ms"))
            .sort(),
        ),
      ];
  }
}

/** The hosts of the sites that use the secret's service, if one of the endpoints gets them as `Host`. */
function siteHostsSentTo(endpoints: readonly string[], holders: Secret["holders"]): string[] {
  const { name, host_header } = holders.at(-2) as DeclaredService;
  if (!endpoints.some((url) => sentHost(host_header, url, "site").host === "site")) return [];
  const { sites } = holders.at(-1) as Declaration;
  return sites.flatMap((site) => (servicesOf(site).includes(name) ? site.hosts.map((host) => `host ${host}`) : []));
}

function urlsOf(clusters: readonly Pick<DeclaredCluster, "endpoints">[]): string[] {
  return clusters.flatMap(({ endpoints }) => endpoints.map(({ url }) => URL.parse(url)?.href ?? url));
}

function hasNew(addresses: readonly string[], known: readonly string[]): boolean {
  return new Set([...known, ...addresses]).size > new Set(known).size;
}

/** It names no address, because that can be a secret too. */
function withheld(places: readonly string[], advice: string): Refusal | null {
  const message = "is a stored secret that this token may not read, and it would go to a new address";
  return places.length === 0 ? null : refusal(403, "secret_withheld", places, message, advice);
}

function refusal<Code extends ErrorCode>(
  status: StatusOf<Code>,
  code: Code,
  places: readonly string[],
  message: string,
  advice: string,
): Refusal {
  const errors = places.map((path) => ({ path, message }));
  return refused(status, code, `${places[0]} ${message}. ${advice}.`, { errors });
}

function secretsIn(declaration: Declaration): Map<string, Secret> {
  const found = new Map<string, Secret>();
  replaceSecrets(declaration, (secret) => found.set(secret.place, secret));
  return found;
}

function replaceSecrets(declaration: Declaration, replacement: (secret: Secret) => unknown): Declaration {
  const within = (keys: Keys, holders: Secret["holders"], prefix: string): Values =>
    mapValues(holders[0], (value, name) => {
      const key = keys[name];
      const place = prefix + name;
      const replace = (value: unknown, place: string): unknown =>
        replacement({ value, place, sentTo: key?.sentTo, holders });
      // A key that only a newer build knows may be a secret.
      if (!key || (key.isSecret && typeof value === "string")) return replace(value, place);
      if (key.isSecret) return mapValues(value as Values, (each, header) => replace(each, `${place}.${header}`));
      const below = mappingIn(key.schema)?.keys;
      if (!below) return value;
      const ids = Object.keys(below).filter((id) => below[id]?.identifies);
      const list = ids.some((id) => below[id]?.identifies === "in the file") ? name : place;
      return eachOf(value, (entry, index) => {
        const id = ids.map((each) => entry[each]).join(", ") || index;
        return within(below, [entry, ...holders], id === undefined ? `${place}.` : `${list}[${id}].`);
      });
    });
  return within(TOP_LEVEL, [declaration], "") as Declaration;
}

function mapValues(values: Values, convert: (value: unknown, name: string) => unknown): Values {
  const present = Object.entries(values).filter(([, value]) => value !== undefined);
  return Object.fromEntries(present.map(([name, value]) => [name, convert(value, name)]));
}
