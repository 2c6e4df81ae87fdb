/** The changes to a request and to a response, as the rules name them. */

import type { HeaderEditor, HeaderReader, HeaderSource } from "../http/request-head.ts";
import { REQUEST_ID_HEADER } from "../http/request-id.ts";
import type { Outcome } from "../proxy/failover.ts";
import type { Answer } from "../proxy/transport.ts";
import { ATTEMPTS_HEADER, hopByHopOf, VIA_ENTRY } from "../proxy/upstream-request.ts";
import { withoutAffinity } from "./affinity.ts";
import type { VisitRules } from "./rules.ts";
import type { VisitSource } from "./source.ts";
import type { Visit, VisitedService } from "./visit.ts";

/** Present only if the cluster was chosen from a copy of the catalog that is not in sync. */
const DATA_AGE_HEADER = "x-mpreg-data-age-ms";
/** Headers that applications believe, because they expect a proxy to set them. */
const OF_PROXIES = /^(x-forwarded-|x-mpreg-|(x-real-ip|x-client-ip|true-client-ip|cf-connecting-ip)$)/;
/** Other headers with which a client could spoof the original host or URL. */
const OTHER_FORWARDED = /^(forwarded|x-forwarded-(?!(for|host|proto)$).*|x-original-(host|url)|x-rewrite-url|x-host)$/;

/** Changes a copy of the visitor's headers into those for the cluster. */
export type RequestEdit = (headers: HeaderEditor) => void;

/** How often the request has passed a proxy that counts hops in the header `loopMark`, including this one. */
export function hopsOf({ headers }: Visit, { loopMark }: Pick<VisitRules, "loopMark">): number {
  return 1 + Math.max(0, Number(headers.get(loopMark)) || 0);
}

/** Changes `headers`, which is a copy of the visitor's, into those for the cluster. It does not add the secrets. */
export function rewriteRequest(headers: HeaderEditor, visit: Visit, service: VisitedService, rules: VisitRules): void {
  const { headers: given, address } = visit;
  const hopByHop = hopByHopOf(given);
  const trustsProxy = rules.forgedHeaders === "forwardedOnCloudflare" && visit.mayFollowProxy;
  for (const name of given.names)
    if (hopByHop.includes(name) || isInternal(name, rules) || (!trustsProxy && isForged(name, service, rules)))
      headers.delete(name);
  if (visit.hasOwnToken) headers.delete("authorization");
  if (rules.affinity === "cookie") removeAffinity(headers, given.get("cookie"));

  const passed = (name: string): string | null => (hopByHop.includes(name) ? null : given.get(name));
  if (!trustsProxy || passed("x-forwarded-host") === null) headers.set("x-forwarded-host", visit.authority);
  if (!trustsProxy || passed("x-forwarded-proto") === null) headers.set("x-forwarded-proto", visit.scheme);
  if (address !== null) {
    const list = rules.forwardedFor(address, passed("x-forwarded-for"));
    if (list !== null) headers.set("x-forwarded-for", list);
    // Cloudflare appends to that list on the way to a proxied host, so no position in it is reliable. Within a zone, it
    // fills `cf-connecting-ip` from `x-real-ip`.
    for (const name of rules.addressHeaders) headers.set(name, address);
    if (rules.keepsCfHeaders && service.isPrivate) headers.set("cf-connecting-ip", address);
  } else if (!trustsProxy) headers.delete("x-forwarded-for");
  if (rules.sendsPrefix && service.prefix !== "") headers.set("x-forwarded-prefix", service.prefix);
  headers.set(REQUEST_ID_HEADER, visit.id);
  if (rules.loopMark === "via") headers.append("via", VIA_ENTRY);
  else headers.set(rules.loopMark, String(hopsOf(visit, rules)));
}

export function onlyVisitor(address: string): string {
  return address;
}

/** Earlier entries are client-controlled. The last one is the address that this proxy saw. */
export function appendVisitor(address: string, earlier: string | null): string | null {
  if (earlier === null) return address;
  return earlier.split(",").at(-1)?.trim() === address ? null : `${earlier}, ${address}`;
}

function isInternal(name: string, { keepsHost, keepsCfHeaders }: VisitRules): boolean {
  if (name.startsWith("cf-")) return !keepsCfHeaders || name === "cf-connecting-ip";
  return name.startsWith("x-mpreg-") || (!keepsHost && name === "host");
}

function isForged(name: string, { secrets }: VisitedService, { forgedHeaders }: VisitRules): boolean {
  if (forgedHeaders !== "all") return OTHER_FORWARDED.test(name);
  // CGI and its descendants, such as PHP, cannot tell an underscore from a hyphen.
  const read = name.includes("_") ? name.replaceAll("_", "-") : name;
  return OF_PROXIES.test(read) || OTHER_FORWARDED.test(read) || Object.hasOwn(secrets, read);
}

function removeAffinity(headers: HeaderEditor, cookies: string | null): void {
  const theirs = cookies && withoutAffinity(cookies);
  if (theirs === "") headers.delete("cookie");
  else if (theirs !== null && theirs !== cookies) headers.set("cookie", theirs);
}

export type AnswerHeaders = HeaderEditor & HeaderSource & Pick<Headers, "getSetCookie">;
/** Changes the cluster's headers into the visitor's. */
export type AnswerEdit = (headers: AnswerHeaders) => void;

/** Relates an endpoint's addresses to the visitor's. */
export interface Mapping {
  readonly visit: Visit;
  readonly service: Pick<VisitedService, "prefix" | "isSandboxed">;
  /** The endpoint that answered. */
  readonly endpoint: string;
  /** The headers that it received. */
  readonly sent: HeaderReader;
  /** `url` is the URL that a relative `Location` refers to. */
  readonly answer: Pick<Answer, "status"> & { readonly url?: string };
}

/**
 * - `borrowed`: the file comes from another build than that of the visitor's cluster.
 * - `unsure`: the file is missing, but a build that has not answered may have it.
 */
export type SearchedFile = "borrowed" | "unsure";

interface Additions {
  readonly file?: SearchedFile | undefined;
  readonly location: string | null;
  /** A new affinity cookie. */
  readonly cookie?: string | null | undefined;
  readonly provenance?: Record<string, string> | undefined;
}

/** Returns null if nothing changes, which is the fastest case because the cluster's own response is passed on. */
export function answerEdit(rules: VisitRules, mapping: Mapping, additions: Additions): AnswerEdit | null {
  const { location, cookie, provenance, file } = additions;
  const moved = location && rules.redirects(location, mapping);
  if (!moved && !cookie && !provenance && !file && !rules.scope) return null;
  return (headers) => {
    // A build that does not know the visitor's session would replace its cookie.
    if (file === "borrowed") headers.delete("set-cookie");
    if (file === "unsure") forbidCaching(headers);
    rules.scope?.(headers, mapping);
    if (moved) headers.set("location", moved);
    // A response that begins a session is personal, whatever lifetime the web server has given it.
    if (cookie && (headers.get("set-cookie") || !isShared(headers.get("cache-control"))))
      headers.append("set-cookie", cookie);
    for (const name in provenance) headers.set(name, provenance[name] as string);
  };
}

function forbidCaching(headers: HeaderEditor): void {
  for (const name of ["cloudflare-cdn-cache-control", "cdn-cache-control", "surrogate-control"]) headers.delete(name);
  headers.set("cache-control", "no-store");
}

/** Whether a cache may give the response to other visitors. They would get its cookies too (RFC 9111 §7.3). */
function isShared(cacheControl: string | null): boolean {
  if (cacheControl === null || /\b(private|no-store|no-cache)\b/i.test(cacheControl)) return false;
  return /\b(s-maxage|max-age)="?0*[1-9]/i.test(cacheControl);
}

export function provenanceOf(outcome: Outcome, { decision, staleMs }: VisitSource): Record<string, string> {
  const { target, attempts, spilledFrom } = outcome;
  const stated: Record<string, string> = {
    "x-mpreg-cluster": target.cluster_id,
    [ATTEMPTS_HEADER]: String(attempts),
  };
  if (decision) stated["x-mpreg-decision"] = decision.decision_id;
  if (spilledFrom && spilledFrom !== target) stated["x-mpreg-spilled-from"] = spilledFrom.cluster_id;
  if (staleMs !== undefined) stated[DATA_AGE_HEADER] = String(Math.round(staleMs));
  return stated;
}
