/** Every change that the site Worker makes to a request or a response. */

import type { HeaderEditor } from "../../lib/http/request-head.ts";
import { REQUEST_ID_HEADER } from "../../lib/http/request-id.ts";
import { isSafe } from "../../lib/proxy/decisions.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { hasLostBytes } from "../../lib/proxy/header-bytes.ts";
import type { Answer } from "../../lib/proxy/transport.ts";
import { hopByHopOf, OTHER_FORWARDED } from "../../lib/proxy/upstream-request.ts";
import { withoutAffinity } from "./affinity.ts";
import type { Visit } from "./visit.ts";
import type { Visitor } from "./visitor.ts";

/** Counts how often a request has passed a site Worker. `Via` would make nginx stop compressing its responses. */
export const HOPS_HEADER = "x-mpreg-hops";
/** Headers that applications believe, because they expect a proxy to set them. */
const OF_PROXIES = /^(x-forwarded-|x-mpreg-|(x-real-ip|x-client-ip|true-client-ip|cf-connecting-ip)$)/;

/** Within a zone, Cloudflare fills `cf-connecting-ip` from `x-real-ip`. */
const ADDRESS_HEADERS = ["x-forwarded-for", "x-real-ip"];

interface Additions {
  /** The service's `request_headers`. */
  readonly secrets: Readonly<Record<string, string>>;
  /** The prefix that was removed from the path. */
  readonly stripped: string | null;
  readonly hops: number;
  /** True if no copy can be behind Cloudflare, which refuses `cf-connecting-ip` from outside. */
  readonly isPrivate: boolean;
}

/** `headers` is a copy of the visitor's. */
export function clusterHeaders(
  headers: HeaderEditor,
  visit: Visit,
  { secrets, stripped, hops, isPrivate }: Additions,
): void {
  const { headers: given, address } = visit;
  const hopByHop = hopByHopOf(given);
  for (const name of given.names) {
    // CGI and its descendants, such as PHP, cannot tell an underscore from a hyphen.
    const read = name.includes("_") ? name.replaceAll("_", "-") : name;
    const isOurs = OF_PROXIES.test(read) || OTHER_FORWARDED.test(read) || Object.hasOwn(secrets, read);
    if (isOurs || hopByHop.includes(name)) headers.delete(name);
  }
  const cookies = given.get("cookie");
  const theirs = cookies && withoutAffinity(cookies);
  if (theirs === "") headers.delete("cookie");
  else if (theirs !== null && theirs !== cookies) headers.set("cookie", theirs);
  headers.set("x-forwarded-host", visit.authority);
  headers.set("x-forwarded-proto", visit.scheme);
  if (address !== null) for (const name of ADDRESS_HEADERS) headers.set(name, address);
  if (address !== null && isPrivate) headers.set("cf-connecting-ip", address);
  if (stripped !== null) headers.set("x-forwarded-prefix", stripped);
  headers.set(REQUEST_ID_HEADER, visit.id);
  headers.set(HOPS_HEADER, String(hops));
  for (const name in secrets) headers.set(name, secrets[name] as string);
}

interface Changes {
  /** The endpoint that answered. */
  readonly endpoint: string;
  readonly stripped: string | null;
  /** A new affinity cookie. */
  readonly cookie: string | null;
}

/** Returns the cluster's own response if nothing changes, which is the usual case and the fastest. */
export function visitorAnswer<A extends Answer>(
  answer: A,
  visitor: Visitor<A>,
  { endpoint, stripped, cookie }: Changes,
): A {
  const { visit } = visitor;
  const { status } = answer;
  const location = status === 201 || (status >= 300 && status < 400) ? answer.headers.get("location") : null;
  const moved = location && corrected(location, endpoint, visit, stripped ?? "");
  if (!moved && cookie === null) return answer;
  const ours = visitor.editable(answer);
  if (moved) ours.headers.set("location", moved);
  // A response that begins a session is personal, whatever lifetime the web server has given it.
  if (cookie !== null && (ours.headers.get("set-cookie") || !isShared(ours.headers.get("cache-control"))))
    ours.headers.append("set-cookie", cookie);
  return ours;
}

/** An application may combine the scheme in `x-forwarded-proto` with the default port of its own plain connection. */
function corrected(given: string, endpoint: string, visit: Visit, prefix: string): string | null {
  const location = given.replace(/^(https?:\/\/([^/?#]+)):80(?=$|[/?#])/, (whole, origin, name) =>
    (name === visit.authority || name === endpointOf(endpoint).host) && !hasLostBytes(given) ? origin : whole,
  );
  return (
    atSite(location, endpoint, visit, prefix) ?? keptSecure(location, visit) ?? (location === given ? null : location)
  );
}

/**
 * An application that gets its endpoint's name as `Host` may redirect to that name, which would take the visitor past the
 * site. One that gets the site's `Host` may add its own port, as nginx does. Returns such a location at the site, and null
 * for any other.
 */
function atSite(location: string, endpoint: string, visit: Visit, prefix: string): string | null {
  const { authority, host } = visit;
  // The application may combine `Host` with the scheme in `x-forwarded-proto`.
  const own = endpointOf(endpoint).base.replace(/^https?:/, "");
  const withOwnPort = own.replace(/^\/\/[^/]+(?=:\d+($|\/))/, () => `//${host}`);
  const named = location.replace(/^https?:/, "");
  const onLoopback = endpointOf(endpoint).isAtNode
    ? ["127.0.0.1", "localhost"].map((name) => own.replace(/^\/\/[^/:]+/, `//${name}`))
    : [];
  const base = [own, withOwnPort, ...onLoopback].find(
    (each) => named.startsWith(each) && /^($|[/?#])/.test(named.slice(each.length)),
  );
  // An endpoint on another machine may have the site's port, and the location is then already the site's.
  if (base === undefined || base === `//${authority}`) return null;
  const rest = named.slice(base.length);
  // An https endpoint names its own scheme in any redirect. Only one to the same page asks the visitor to use https.
  const isSamePage = (prefix + rest || "/") === visit.path + visit.search;
  const scheme =
    location.startsWith("https:") && (isSamePage || !endpoint.startsWith("https:")) ? "https" : visit.scheme;
  return hasLostBytes(rest) ? null : `${scheme}://${authority}${prefix}${rest}`;
}

/** Apache and Tomcat ignore `x-forwarded-proto`, so their redirects would make the visitor send cookies and passwords unencrypted. */
function keptSecure(location: string, { scheme, authority, method, path, search }: Visit): string | null {
  const plain = `http://${authority}`;
  // A page that insists on http would redirect for ever.
  const insists = isSafe(method) && (location.slice(plain.length) || "/") === path + search;
  const isDowngrade = scheme === "https" && `${location}/`.startsWith(`${plain}/`);
  return isDowngrade && !insists && !hasLostBytes(location) ? location.replace(":", "s:") : null;
}

/** Whether a cache may give the response to other visitors. They would get its cookies too (RFC 9111 §7.3). */
function isShared(cacheControl: string | null): boolean {
  if (cacheControl === null || /\b(private|no-store|no-cache)\b/i.test(cacheControl)) return false;
  return /\b(s-maxage|max-age)="?0*[1-9]/i.test(cacheControl);
}
