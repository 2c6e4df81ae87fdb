/**
 * The redirects and cookies of a service below `/proxy/{service}`. All such services share an origin, so a response
 * loses everything that could affect the others.
 */
import { HeaderCopy } from "../http/request-head.ts";
import { endpointOf } from "../proxy/endpoint.ts";
import { hasLostBytes } from "../proxy/header-bytes.ts";
import { hopByHopOf } from "../proxy/upstream-request.ts";
import type { AnswerHeaders, Mapping } from "./messages.ts";

/** Browsers apply these headers to the whole origin, which all proxied services share. */
const OF_THE_ORIGIN = [
  "alt-svc",
  "clear-site-data",
  "nel",
  "report-to",
  "service-worker-allowed",
  "strict-transport-security",
];

const SANDBOX = "sandbox allow-scripts allow-forms allow-popups allow-modals allow-downloads";

interface Place {
  /** The cluster's base URL. `under` is the path prefix that it has at this proxy. */
  readonly endpoint: string;
  readonly under: string;
  /** The `x-forwarded-host` that the cluster received. */
  readonly publicHost?: string | null;
}

export function isolatedUnderPrefix(headers: AnswerHeaders, { visit, service, endpoint }: Mapping): void {
  const { prefix: under } = service;
  rescope(headers, OF_THE_ORIGIN, (cookies) =>
    cookiesUnder(cookies, { endpoint: endpointOf(endpoint).base, under, isBelow: visit.path.length > under.length }),
  );
  if (service.isSandboxed) headers.append("content-security-policy", SANDBOX);
}

export function redirectUnderPrefix(location: string, { service, endpoint, sent, answer }: Mapping): string | null {
  const place = {
    endpoint: endpointOf(endpoint).base,
    under: service.prefix,
    publicHost: sent.get("x-forwarded-host"),
  };
  const moved = relocated(location, answer.url ?? "", place);
  return moved === location ? null : moved;
}

/** Deletes the hop-by-hop headers and the `removed` ones, and replaces the cookies unless `scoped` returns null. */
export function rescope(
  headers: AnswerHeaders,
  removed: readonly string[],
  scoped: (cookies: readonly string[]) => string[] | null,
): void {
  const given = new HeaderCopy(headers);
  const hopByHop = hopByHopOf(given);
  for (const name of given.names) if (hopByHop.includes(name) || removed.includes(name)) headers.delete(name);
  const cookies = given.has("set-cookie") ? scoped(headers.getSetCookie()) : null;
  if (cookies) headers.delete("set-cookie");
  for (const cookie of cookies ?? []) headers.append("set-cookie", cookie);
}

export const named = (name: string) => (attribute: string) => attribute.split("=", 1)[0]?.trim().toLowerCase() === name;

/**
 * Scopes cookies to the service's path. Returns null to leave non-UTF-8 cookies untouched, which is safe if none sets
 * Domain or Path: browsers then default to the request's directory (RFC 6265 §5.1.4). `isBelow` is true if the path
 * continues with a slash after the prefix, as in `/proxy/shop/`.
 */
export function cookiesUnder(
  cookies: readonly string[],
  mapping: Place & { readonly isBelow: boolean },
): string[] | null {
  const isFree = (cookie: string): boolean =>
    !cookie.split(";").some((attribute, at) => at > 0 && (named("domain")(attribute) || named("path")(attribute)));
  if (mapping.isBelow && cookies.some(hasLostBytes) && cookies.every(isFree)) return null;
  return cookies.map((cookie) => cookieUnder(cookie, mapping));
}

/** Rewrites Path and drops Domain, so that the cookie is sent only to the service that set it. */
export function cookieUnder(cookie: string, place: Place): string {
  const [pair, ...attributes] = cookie.split(";");
  const kept = attributes.filter((attribute) => !named("domain")(attribute) && !named("path")(attribute));
  // The last Path attribute wins (RFC 6265 §5.3).
  const path = attributes.findLast(named("path"))?.split("=")[1]?.trim() ?? "";
  const within = withinService(path, place) ?? "";
  return [pair, ...kept, ` Path=${place.under}${within === "/" ? "" : within}`].join(";");
}

/** Rewrites a redirect within the cluster to its proxy path. Other redirects stay unchanged. */
export function relocated(location: string, asked: string, place: Place): string {
  if (!URL.canParse(location, asked || place.endpoint)) return location;
  const target = new URL(location, asked || place.endpoint);
  const origin = originFor(target, place);
  const within = withinService(target.pathname, place);
  return origin === null || within === null
    ? location
    : `${origin}${place.under}${within}${target.search}${target.hash}`;
}

/** The origin of the rewritten redirect, which is empty for a relative one. Null if the target is not the cluster. */
export function originFor(target: URL, { endpoint, publicHost }: Place): string | null {
  const own = new URL(endpoint);
  if (target.origin === own.origin) return "";
  // Each proxy may have appended a host, and applications use the first.
  const shown = `${target.protocol}//${publicHost?.split(",")[0]?.trim()}`;
  if (!publicHost || !/^https?:$/.test(target.protocol) || !URL.canParse(shown)) return null;
  const { host, hostname } = new URL(shown);
  // The origin stays, because the application may be redirecting to HTTPS. It may also name another service on purpose.
  if (target.host === host) return target.pathname.startsWith("/proxy/") ? null : target.origin;
  // Applications also combine their own port with the forwarded host or scheme.
  return own.port !== "" && target.port === own.port && [hostname, own.hostname].includes(target.hostname) ? "" : null;
}

/** The part of a cluster's path that follows the service's prefix at the edge. Null if it is outside the service. */
function withinService(path: string, { endpoint, under }: Place): string | null {
  // An application that knows its prefix has already added it, with or without `/hubs/{id}`.
  const starts = [under, under.replace(/^\/hubs\/[^/]+/, ""), new URL(endpoint).pathname.replace(/\/+$/, "")];
  const start = starts.find((each) => `${path}/`.startsWith(`${each}/`));
  return start === undefined ? null : path.slice(start.length);
}
