/** The DNS records through which a Worker on Cloudflare reaches an endpoint under the host of a site. */
import { HostTable, hostName } from "../../hub-core/services/declaration/hosts.ts";

/** Cloudflare silently ignores an invalid `resolveOverride`, so this has only what `deploy` has proved. */
export interface Overrides {
  /** The zone of each host that is attached as a route for the sake of `host_header`, or has `delivery: dns`. */
  readonly zones: Readonly<Record<string, string>>;
  /** The names of the records, by zone and by the endpoint's host. */
  readonly records: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** The attached host that checks use instead of one that has not moved yet. */
  readonly substitutes: Readonly<Record<string, string>>;
  /** The hosts with `delivery: dns`. Only their checks pass a Worker. */
  readonly direct?: readonly string[];
}

export const NO_OVERRIDES: Overrides = { zones: {}, records: {}, substitutes: {} };
/** The prefix of the numbered variables that hold the JSON. */
export const OVERRIDES = "MPREG_OVERRIDES_";

/** The ports that Cloudflare forwards for a proxied DNS record (fundamentals/reference/network-ports). */
const PROXIED_PORTS: Readonly<Record<string, readonly string[]>> = {
  "http:": ["", "8080", "8880", "2052", "2082", "2086", "2095"],
  "https:": ["", "2053", "2083", "2087", "2096", "8443"],
};

export function hasProxiedPort({ protocol, port }: URL): boolean {
  return PROXIED_PORTS[protocol]?.includes(port) ?? false;
}

export const isInZone = (host: string, zone: string): boolean => `.${host}`.endsWith(`.${zone}`);

export function joinedVariable(variables: object, prefix: string): string {
  let joined = "";
  for (let i = 0; prefix + i in variables; i++) joined += Reflect.get(variables, prefix + i);
  return joined;
}

export function overridesIn(variables: object): Overrides {
  return { ...NO_OVERRIDES, ...JSON.parse(joinedVariable(variables, OVERRIDES) || "{}") };
}

const parsed = new WeakMap<object, Overrides & { readonly table: HostTable<string> }>();

export function overridesOf(env: object): Overrides & { readonly table: HostTable<string> } {
  let found = parsed.get(env);
  if (!found) {
    const overrides = overridesIn(env);
    found = { ...overrides, table: new HostTable(Object.entries(overrides.zones)) };
    parsed.set(env, found);
  }
  return found;
}

/** How a Worker in `zone` fetches an endpoint's `url` under `host`. Null if that would reach another server. */
export function overridden(
  { records }: Overrides,
  zone: string,
  url: string,
  host: string,
): { readonly url: string; readonly resolveOverride: string } | null {
  const to = new URL(url);
  const resolveOverride = records[zone]?.[to.hostname];
  to.hostname = hostName(host);
  const isValid = typeof resolveOverride === "string" && hasProxiedPort(to) && isInZone(to.hostname, zone);
  return isValid ? { url: to.href, resolveOverride } : null;
}
