/** The URLs at which clients outside Kubernetes reach a Service. */
import { MAX_ENDPOINTS, type Settings } from "./annotations.ts";
import { type Address, type Exposure, originOf, preferring } from "./exposure.ts";
import { routeExposures } from "./gateway.ts";
import { ingressExposures } from "./ingress.ts";
import { balancerAddresses, isInternal, schemeGuess } from "./load-balancer.ts";
import { type Gateway, type Ingress, type KubernetesObject, keyOf, type Route, type Service } from "./objects.ts";

export interface Entrances {
  readonly ingresses: Iterable<Ingress>;
  readonly httpRoutes: Iterable<Route>;
  readonly grpcRoutes: Iterable<Route>;
  readonly gateways: ReadonlyMap<string, Gateway>;
}

export class PublicAddresses {
  readonly #exposures: ReadonlyMap<string, readonly Exposure[]>;

  constructor({ ingresses, httpRoutes, grpcRoutes, gateways }: Entrances) {
    const exposures = [
      ...undeleted(ingresses).flatMap(ingressExposures),
      ...undeleted(httpRoutes).flatMap((route) => routeExposures(route, "HTTPRoute", gateways)),
      ...undeleted(grpcRoutes).flatMap((route) => routeExposures(route, "GRPCRoute", gateways)),
    ];
    // Skip rules with a wildcard host or a path pattern, because they yield no concrete URL.
    const literal = exposures.filter(({ url, path }) => !url.includes("*") && /^(\/[\w.~/-]*)?$/.test(path));
    this.#exposures = Map.groupBy(literal, ({ service }) => service);
  }

  /** Returns the Service's public addresses. They are sorted, so that the same objects always give the same registration. */
  of(service: Service, settings: Settings): Address[] {
    const written = (settings.endpoint ?? []).map((url) => ({ url }));
    const derived = [balancerAddresses(service, settings), this.#routed(service, settings)];
    const sources = [
      written,
      ...(isInternal(service) ? derived.toReversed() : derived),
      externalName(service, settings),
    ];
    const addresses: readonly Address[] = sources.find(({ length }) => length > 0) ?? [];
    const distinct = new Map(addresses.map((address) => [address.url, address]));
    return [...distinct.values()].sort((a, b) => (a.url < b.url ? -1 : 1)).slice(0, MAX_ENDPOINTS);
  }

  #routed({ metadata }: Service, { port }: Settings): Address[] {
    const all = (this.#exposures.get(keyOf(metadata)) ?? []).filter(
      (each) => each.port === port.port || each.port === port.name,
    );
    // Next to a TLS listener, the plain one usually only redirects.
    const secure = preferring(all, ({ url }) => /^(https|grpcs):/.test(url));
    const addresses = Array.from(
      Map.groupBy(secure, ({ url }) => url),
      ([origin, rules]) => addressAt(origin, rules),
    );
    return [...preferring(addresses, ({ guess }) => guess === undefined)];
  }
}

/** Several paths are different parts of the service, not interchangeable endpoints. So only one of them is registered. */
function addressAt(origin: string, rules: readonly Exposure[]): Address {
  const pathOf = ({ path }: Exposure): string => path.replace(/\/+$/, "");
  const whole = rules.filter((rule) => rules.every((other) => `${pathOf(other)}/`.startsWith(`${pathOf(rule)}/`)));
  const [best] = preferring(whole, ({ guess }) => guess === undefined);
  if (best) return { url: `${origin}${pathOf(best)}`, guess: best.guess };
  return { url: origin, guess: "only some paths of this host lead to the Service" };
}

function externalName({ spec }: Service, settings: Settings): Address[] {
  const host = spec.type === "ExternalName" ? spec.externalName?.replace(/\.$/, "") : undefined;
  // Another Service of this Kubernetes cluster has no meaning outside it.
  if (host === undefined || /\.svc(\.|$)/.test(host)) return [];
  return [{ url: originOf(settings.scheme, host, settings.port.port), guess: schemeGuess(settings) }];
}

/** A finalizer keeps a deleted object until its load balancer is gone. */
function undeleted<T extends KubernetesObject>(objects: Iterable<T>): T[] {
  return [...objects].filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}
