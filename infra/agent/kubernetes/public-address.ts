/** The URLs at which clients outside Kubernetes reach a Service. */
import { urlOf } from "../../../hub-core/common/endpoint-address.ts";
import { MAX_ENDPOINTS, type Settings } from "./annotations.ts";
import {
  type Gateway,
  type Ingress,
  type IngressBackend,
  keyOf,
  type LoadBalanced,
  type Reference,
  type Route,
  type Service,
} from "./objects.ts";

export interface Entrances {
  readonly ingresses: Iterable<Ingress>;
  readonly httpRoutes: Iterable<Route>;
  readonly grpcRoutes: Iterable<Route>;
  readonly gateways: ReadonlyMap<string, Gateway>;
}

/** A rule of an Ingress or a route that leads to a port of a Service. */
interface Exposure {
  readonly service: string;
  readonly port: string | number | undefined;
  readonly origin: string;
  readonly path: string;
}

export class PublicAddresses {
  readonly #exposures: ReadonlyMap<string, readonly Exposure[]>;

  constructor({ ingresses, httpRoutes, grpcRoutes, gateways }: Entrances) {
    const exposures = [
      ...[...ingresses].flatMap(ingressExposures),
      ...[...httpRoutes].flatMap((route) => routeExposures(route, "http", gateways)),
      ...[...grpcRoutes].flatMap((route) => routeExposures(route, "grpc", gateways)),
    ];
    // Skip rules with a wildcard host or a path pattern, because they yield no concrete URL.
    const literal = exposures.filter(({ origin, path }) => !origin.includes("*") && /^(\/[\w.~/-]*)?$/.test(path));
    this.#exposures = Map.groupBy(literal, ({ service }) => service);
  }

  /** Returns the Service's public URLs. They are sorted, so that the same objects always give the same registration. */
  of(service: Service, settings: Settings): string[] {
    const { endpoint = [], scheme, port } = settings;
    const direct = [...balancerHosts(service), ...(service.spec.externalIPs ?? [])].map((host) =>
      originOf(scheme, host, port.port),
    );
    const urls = [endpoint, direct].find(({ length }) => length > 0) ?? this.#routed(service, settings);
    return [...new Set(urls)].sort().slice(0, MAX_ENDPOINTS);
  }

  #routed({ metadata }: Service, { port }: Settings): string[] {
    const all = (this.#exposures.get(keyOf(metadata)) ?? []).filter(
      (each) => each.port === port.port || each.port === port.name,
    );
    // Next to a TLS listener, the plain one usually only redirects.
    const secure = all.filter(({ origin }) => /^(https|grpcs):/.test(origin));
    return Array.from(
      Map.groupBy(secure.length > 0 ? secure : all, ({ origin }) => origin),
      ([origin, rules]) => {
        // If a host routes several paths to the Service, register only the host. The paths are different parts of the
        // service, not interchangeable endpoints.
        const paths = new Set(rules.map(({ path }) => path.replace(/\/+$/, "")));
        return paths.size === 1 ? `${origin}${[...paths][0]}` : origin;
      },
    );
  }
}

function ingressExposures(ingress: Ingress): Exposure[] {
  const { rules = [], tls = [], defaultBackend } = ingress.spec;
  const expose = (host: string | undefined, path: string, { service }: IngressBackend): Exposure[] => {
    if (service === undefined) return [];
    const isSecure =
      host !== undefined && tls.some(({ hosts = [host] }) => hosts.some((pattern) => covers(pattern, host)));
    return (host === undefined ? balancerHosts(ingress) : [host]).map((each) => ({
      service: keyOf({ namespace: ingress.metadata.namespace, name: service.name }),
      port: service.port.number ?? service.port.name,
      origin: isSecure ? originOf("https", each, 443) : originOf("http", each, 80),
      path: path.replace(/\/\*$/, "/"),
    }));
  };
  return [
    ...rules.flatMap(({ host, http }) =>
      (http?.paths ?? []).flatMap(({ path = "", backend }) => expose(host, path, backend)),
    ),
    ...(defaultBackend ? expose(undefined, "", defaultBackend) : []),
  ];
}

function routeExposures(route: Route, scheme: "http" | "grpc", gateways: Entrances["gateways"]): Exposure[] {
  const { namespace } = route.metadata;
  const origins = (route.status?.parents ?? []).flatMap(({ parentRef, conditions = [] }) => {
    const gateway = gateways.get(keyOf({ namespace, ...parentRef }));
    const isAccepted = conditions.some(({ type, status }) => type === "Accepted" && status === "True");
    const isGateway = (parentRef.kind ?? "Gateway") === "Gateway";
    return gateway && isGateway && isAccepted
      ? listenerOrigins(gateway, parentRef, route.spec.hostnames ?? [], scheme)
      : [];
  });
  return (route.spec.rules ?? []).flatMap(({ matches = [{}], backendRefs = [] }) =>
    backendRefs
      // Accept only Services in the route's own namespace. Otherwise a route in any namespace could attract their
      // clients.
      .filter((backend) => (backend.kind ?? "Service") === "Service" && (backend.namespace ?? namespace) === namespace)
      .flatMap(({ name, port }) =>
        origins.flatMap((origin) =>
          matches.map(({ path }) => ({ service: keyOf({ namespace, name }), port, origin, path: path?.value ?? "" })),
        ),
      ),
  );
}

function listenerOrigins(
  { spec, status }: Gateway,
  parent: Reference,
  hostnames: readonly string[],
  scheme: string,
): string[] {
  const addresses = (status?.addresses ?? []).map(({ value }) => value);
  const hostsAt = (pattern: string | undefined): readonly string[] => {
    if (pattern === undefined) return hostnames.length > 0 ? hostnames : addresses;
    if (hostnames.length === 0 || hostnames.some((each) => covers(each, pattern))) return [pattern];
    return hostnames.filter((host) => covers(pattern, host));
  };
  return spec.listeners
    .filter(({ name, port }) => (parent.sectionName ?? name) === name && (parent.port ?? port) === port)
    .filter(({ protocol }) => protocol === "HTTP" || protocol === "HTTPS")
    .flatMap(({ protocol, port, hostname }) =>
      hostsAt(hostname).map((host) => originOf(protocol === "HTTPS" ? `${scheme}s` : scheme, host, port)),
    );
}

/** Names come first, because Cloudflare's proxy cannot fetch a bare IP address. */
function balancerHosts({ status }: LoadBalanced): string[] {
  return (status?.loadBalancer?.ingress ?? []).flatMap(({ hostname, ip }) => hostname ?? ip ?? []);
}

function covers(pattern: string, host: string): boolean {
  return pattern.startsWith("*.") ? host.endsWith(pattern.slice(1)) : pattern === host;
}

function originOf(scheme: string, host: string, port: number): string {
  const url = urlOf({ scheme, host, port });
  const isDefaultPort = (scheme === "http" && port === 80) || (scheme === "https" && port === 443);
  return isDefaultPort ? url.slice(0, url.lastIndexOf(":")) : url;
}
