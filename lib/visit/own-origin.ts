/** The redirects and cookies of a service that has the visitor's origin to itself, and therefore needs no isolation. */

import { isSafe } from "../proxy/decisions.ts";
import { endpointOf } from "../proxy/endpoint.ts";
import { hasLostBytes } from "../proxy/header-bytes.ts";
import { ORIGIN_HEADER } from "../proxy/upstream-request.ts";
import type { AnswerHeaders, Mapping } from "./messages.ts";
import { named, originFor, rescope } from "./prefixed.ts";
import type { Visit } from "./visit.ts";

/** `alt-svc` names ports of the cluster, which no other origin has. */
const OF_THE_CLUSTER = ["alt-svc"];
/** Matches the URLs in the headers other than `Location` that clients follow. The realm of `Digest` is part of its hash. */
const FOLLOWED_URLS = {
  link: /(?<=<)[^<>]+(?=>)/g,
  "content-location": /.+/g,
  refresh: /(?<=^[\d.]+[;, ]+(url ?= ?)?['"]?)https?:[^'"]+/gi,
  "www-authenticate": /(?<=\bbearer realm=")[^"]+/gi,
};

/** Brings a redirect back to the visitor's host, prefix and scheme. */
export function repairedRedirect(given: string, { endpoint, visit, service }: Mapping): string | null {
  const location = withoutUsualPort(given, endpoint, visit);
  const moved = atSite(location, endpoint, visit, service.prefix) ?? keptSecure(location, visit);
  return moved === given ? null : moved;
}

/** Also removes the endpoint's path from a redirect that does not name the endpoint, as `atOwnOrigin` does for cookies. */
export function redirectToRoot(given: string, { endpoint, visit }: Mapping): string | null {
  const location = withoutUsualPort(given, endpoint, visit);
  const moved =
    atSite(location, endpoint, visit, "") ??
    keptSecure(relocatedToRoot(location, endpointOf(endpoint).base, visit), visit);
  return moved === given ? null : moved;
}

/** An application may combine the scheme in `x-forwarded-proto` with the default port of its own connection. */
function withoutUsualPort(given: string, endpoint: string, { authority }: Visit): string {
  const { host, origin } = endpointOf(endpoint);
  const [whole = "", scheme, name = "", port] =
    /^(https?:\/\/)([^/?#]+):(80|443)(?=$|[/?#])/.exec(given.toLowerCase()) ?? [];
  const isUsual = name === authority ? port === "80" : name === host && (port === "80" || origin.endsWith(host));
  return isUsual && !hasLostBytes(given) ? scheme + name + given.slice(whole.length) : given;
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
  const named = location.replace(/^(?:https?:)?(\/\/[^/?#]*)/i, (_, name) => name.toLowerCase());
  const onLoopback = endpointOf(endpoint).isAtNode
    ? ["127.0.0.1", "localhost"].map((name) => own.replace(/^\/\/[^/:]+/, `//${name}`))
    : [];
  const base = [own, withOwnPort, ...onLoopback].find(
    (each) => named.startsWith(each) && /^($|[/?#])/.test(named.slice(each.length)),
  );
  // An endpoint on another machine may have the site's port, and the location is then already the site's.
  if (base === undefined || base === `//${authority}`) return null;
  const rest = named.slice(base.length);
  return hasLostBytes(rest) ? null : atVisitor(prefix + rest, location, endpoint, visit);
}

/** An https endpoint names its own scheme in any redirect. Only one to the same page asks the visitor to use https. */
function atVisitor(page: string, location: string, endpoint: string, visit: Visit): string {
  const rooted = page.replace(/^\/?/, "/");
  const isSamePage = rooted.replace(/#.*/, "") === visit.path + visit.search;
  const asksForHttps = /^https:/i.test(location) && (isSamePage || !endpoint.startsWith("https:"));
  return `${asksForHttps ? "https" : visit.scheme}://${visit.authority}${rooted}`;
}

/** Apache and Tomcat ignore `x-forwarded-proto`, so their redirects would make the visitor send cookies and passwords unencrypted. */
function keptSecure(location: string, { scheme, authority, method, path, search }: Visit): string {
  const plain = `http://${authority}`;
  // A page that insists on http would redirect for ever.
  const insists = isSafe(method) && (location.slice(plain.length) || "/") === path + search;
  const isDowngrade = scheme === "https" && `${location}/`.startsWith(`${plain}/`);
  return isDowngrade && !insists && !hasLostBytes(location) ? location.replace(":", "s:") : location;
}

/** Removes the endpoint's own address and path from a redirect. A browser resolves all others correctly. */
function relocatedToRoot(location: string, endpoint: string, visit: Visit): string {
  const origin = new URL(`${visit.scheme}://${visit.authority}`);
  if (!/^(https?:|\/)/i.test(location) || !URL.canParse(location, origin.href)) return location;
  const target = new URL(location, origin);
  const isPublic = target.host === origin.host;
  const isCluster =
    target.host === new URL(endpoint).host ||
    originFor(target, { endpoint, under: "", publicHost: origin.host }) === "";
  const path = atRoot(target.pathname, endpoint);
  if (isPublic ? path === target.pathname : !isCluster) return location;
  const page = path + target.search + target.hash;
  // Without an origin, a path that begins with two slashes would name another host.
  return isPublic ? target.origin + page : atVisitor(page, location, endpoint, visit);
}

/** Removes what belongs to the endpoint from the headers and the cookies. */
export function atOwnOrigin(headers: AnswerHeaders, { visit, endpoint }: Mapping): void {
  rescope(headers, OF_THE_CLUSTER, (cookies) => cookiesAtRoot(cookies, endpointOf(endpoint).base));
  for (const [name, urls] of Object.entries(FOLLOWED_URLS)) {
    const given = headers.get(name);
    const moved = given?.replace(urls, (url) => linkAtVisitor(url, endpoint, visit));
    if (moved && moved !== given && !hasLostBytes(moved)) headers.set(name, moved);
  }
  // A cache must not show this page, which has no sandbox, at the edge's own origin.
  if (visit.mayPassCache) headers.append("vary", ORIGIN_HEADER);
}

/** A client would take its credentials past the Worker, to an address that it may not even reach. */
function linkAtVisitor(url: string, endpoint: string, visit: Visit): string {
  return atSite(withoutUsualPort(url, endpoint, visit), endpoint, visit, "") ?? url;
}

/** Removes the endpoint's own path and host from cookies. Returns null if none has them, which keeps every byte. */
function cookiesAtRoot(cookies: readonly string[], endpoint: string): string[] | null {
  const { hostname } = new URL(endpoint);
  const moved = (attribute: string, at: number): string | [] => {
    if (at === 0) return attribute;
    const value = attribute.slice(attribute.indexOf("=") + 1).trim();
    if (named("domain")(attribute)) return value.replace(/^\./, "").toLowerCase() === hostname ? [] : attribute;
    const path = named("path")(attribute) ? atRoot(value, endpoint) : value;
    return path === value ? attribute : ` Path=${path}`;
  };
  const changed = cookies.map((cookie) => cookie.split(";").flatMap(moved).join(";"));
  return changed.some((cookie, at) => cookie !== cookies[at]) ? changed : null;
}

function atRoot(path: string, endpoint: string): string {
  const base = new URL(endpoint).pathname.replace(/\/+$/, "");
  return base !== "" && `${path}/`.startsWith(`${base}/`) ? path.slice(base.length) || "/" : path;
}
