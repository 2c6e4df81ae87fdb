/** The addresses of an HTTPRoute or a GRPCRoute. */
import { type Address, EXACT_PATH, type Exposure, originOf, preferring } from "./exposure.ts";
import { type Condition, type Gateway, keyOf, type Listener, type Reference, type Route } from "./objects.ts";

type Kind = "HTTPRoute" | "GRPCRoute";

/** Traefik's listeners have the ports of its container, which its Helm chart publishes as 80 and 443. */
const TRAEFIK_PORTS: Readonly<Record<number, number>> = { 8000: 80, 8443: 443 };

export function routeExposures(route: Route, kind: Kind, gateways: ReadonlyMap<string, Gateway>): Exposure[] {
  const { namespace } = route.metadata;
  const origins = acceptedParents(route).flatMap((parent) => {
    const gateway = gateways.get(keyOf({ namespace, ...parent }));
    return gateway ? originsOf(gateway, parent, route, kind) : [];
  });
  return (route.spec.rules ?? []).flatMap(({ matches = [], backendRefs = [] }) => {
    const used = backendRefs.filter(({ weight }) => weight !== 0);
    // A client that has only the URL does not meet a condition on headers or the query.
    const paths = (matches.length > 0 ? matches : [{}])
      .filter(({ headers, queryParams }) => !headers?.length && !queryParams?.length)
      .map(({ path, method }) => {
        const guesses = [
          used.length > 1 && `the route ${route.metadata.name} divides its requests among several backends`,
          path?.type === "Exact" && EXACT_PATH,
          typeof method === "string" && `the rule matches only ${method}`,
        ];
        return { path: path?.value ?? "", guess: guesses.find(Boolean) };
      });
    // Accept only Services in the route's own namespace. Otherwise a route in any namespace could attract their clients.
    return used
      .filter((backend) => (backend.kind ?? "Service") === "Service" && (backend.namespace ?? namespace) === namespace)
      .flatMap(({ name, port }) =>
        origins.flatMap((origin) =>
          paths.map(({ path, guess }) => {
            return { service: keyOf({ namespace, name }), port, url: origin.url, path, guess: guess || origin.guess };
          }),
        ),
      );
  });
}

/** The status alone is not enough, because controllers leave a former parent in it. */
function acceptedParents({ metadata, spec, status }: Route): Reference[] {
  const identityOf = ({ kind = "Gateway", namespace = metadata.namespace, name }: Reference): string =>
    `${kind}/${namespace}/${name}`;
  // Some controllers report a parent without its listener.
  const isAbout = (reported: Reference, parent: Reference): boolean =>
    identityOf(reported) === identityOf(parent) &&
    [undefined, parent.sectionName].includes(reported.sectionName) &&
    [undefined, parent.port].includes(reported.port);
  return (spec.parentRefs ?? []).filter(
    (parent) =>
      (parent.kind ?? "Gateway") === "Gateway" &&
      status?.parents?.some(
        ({ parentRef, conditions }) => isAbout(parentRef, parent) && has(conditions, "Accepted", "True"),
      ),
  );
}

function originsOf(gateway: Gateway, parent: Reference, route: Route, kind: Kind): Address[] {
  const { metadata, spec, status } = gateway;
  const isNeighbour = metadata.namespace === route.metadata.namespace;
  const admits = ({ allowedRoutes: { namespaces, kinds = [] } = {} }: Listener): boolean =>
    (isNeighbour || (namespaces?.from ?? "Same") !== "Same") &&
    (kinds.length === 0 || kinds.some((allowed) => allowed.kind === kind));
  const works = ({ name }: Listener): boolean =>
    !has(status?.listeners?.find((listener) => listener.name === name)?.conditions, "Programmed", "False");
  const listeners = spec.listeners
    .filter(({ name, port }) => (parent.sectionName ?? name) === name && (parent.port ?? port) === port)
    .filter((listener) => ["HTTP", "HTTPS"].includes(listener.protocol) && admits(listener));
  return preferring(listeners, works).flatMap((listener) => {
    const scheme = `${kind === "GRPCRoute" ? "grpc" : "http"}${listener.protocol === "HTTPS" ? "s" : ""}`;
    const published = spec.gatewayClassName === "traefik" ? TRAEFIK_PORTS[listener.port] : undefined;
    const isSelective = listeners.length > 1 && listener.allowedRoutes?.namespaces?.from === "Selector";
    const guesses = [
      !works(listener) && `the listener ${listener.name} is not programmed`,
      published !== undefined && `Traefik usually publishes the port ${listener.port} as ${published}`,
      isSelective && `the listener ${listener.name} admits only some namespaces`,
    ];
    return hostsOf(listener, route.spec.hostnames ?? [], gateway).map((host) => ({
      url: originOf(scheme, host, published ?? listener.port),
      guess: guesses.find(Boolean) || undefined,
    }));
  });
}

function hostsOf({ hostname }: Listener, ofRoute: readonly string[], { status }: Gateway): readonly string[] {
  if (hostname === undefined) return ofRoute.length > 0 ? ofRoute : (status?.addresses ?? []).map(({ value }) => value);
  if (ofRoute.length === 0 || ofRoute.some((each) => covers(each, hostname))) return [hostname];
  return ofRoute.filter((host) => covers(hostname, host));
}

function covers(pattern: string, host: string): boolean {
  return pattern.startsWith("*.") ? host.endsWith(pattern.slice(1)) : pattern === host;
}

function has(conditions: readonly Condition[] | undefined, type: string, status: string): boolean {
  return conditions?.some((condition) => condition.type === type && condition.status === status) ?? false;
}
