/**
 * The cookie that keeps a visitor on one cluster of a service. Its value consists of two signatures, of the cluster's id
 * and of the endpoint. It reveals neither, and reading it is a look-up instead of a cryptographic operation. A third
 * signature follows. It covers only the server's address, so that it outlasts a rename.
 */
import { standingOf, usableEndpoints } from "../../hub-core/base/checks/endpoints.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import { isTunnel } from "../../hub-core/base/network/endpoint-address.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { Millis } from "../../hub-core/base/types.ts";
import { isWindowOpen } from "../../hub-core/catalog/routing/index.ts";
import type { ServiceRules } from "../../hub-core/services/declaration/declaration.ts";
import { hmac } from "../http/hmac.ts";
import type { Target } from "../proxy/candidates.ts";
import { mayFetch, type Reach } from "../proxy/endpoint.ts";
import { hasLostBytes } from "../proxy/header-bytes.ts";
import type { Answer } from "../proxy/transport.ts";
import type { ClusterStanding, HealthSource } from "./source.ts";
import type { Visit } from "./visit.ts";

/** 96 bits, in base64. */
const SIGNATURE_LENGTH = 16;
/** The affinity cookie of any service, and the team's pass. */
const OUR_COOKIE = /^\s*(__Host-|__Secure-)?mpreg-([0-9a-f]{8}|pass)=/;
const WITH_SERVER = /mpreg-\w{8}=[\w-]{48}/g;

type CookieReach = NonNullable<ServiceRules["affinity_cookie"]>;

export class Affinity {
  readonly #service: string;
  readonly #key: string;
  readonly #name: string;
  readonly #formerName: string;
  readonly #reach: CookieReach;
  readonly #isRenewed: boolean;
  /** By the cookie's value. A cluster's signature alone finds its first endpoint, for a cookie whose endpoint is gone. */
  #targets = new Map<string, Target>();
  /** By `nameOf`. */
  #values = new Map<string, string>();
  /** The version of the catalog that `#targets` is made from. */
  #version: number | string | undefined;

  /** `service` includes the namespace. */
  constructor(service: string, key: string, declared?: CookieReach) {
    const reach = declared ?? {};
    this.#service = service;
    this.#key = key;
    this.#reach = reach;
    this.#isRenewed = declared !== undefined;
    this.#formerName = cookieName(service);
    // A browser keeps cookies of different reach side by side, and the older would hide the newer under the same name.
    this.#name = cookieName(service + (reach.domain ?? "") + (reach.partitioned ? " partitioned" : ""));
  }

  /** The endpoint that a cookie's value names. It calls `endpoints` only if the catalog has a new `version`. */
  async pinned(value: string, version: number | string, endpoints: () => Target[]): Promise<Target | undefined> {
    if (this.#version !== version) await this.#learn(endpoints(), version);
    return this.#targets.get(value) ?? this.#targets.get(value.slice(0, SIGNATURE_LENGTH));
  }

  /** Signs the service's current endpoints. */
  async #learn(endpoints: readonly Target[], version: number | string): Promise<void> {
    const targets = new Map<string, Target>();
    const values = new Map<string, string>();
    for (const target of endpoints) {
      const value = this.#values.get(nameOf(target)) ?? (await this.#sign(target));
      const cluster = value.slice(0, SIGNATURE_LENGTH);
      if (!targets.has(cluster)) targets.set(cluster, target);
      targets.set(value.slice(0, -SIGNATURE_LENGTH), target).set(value.slice(-SIGNATURE_LENGTH), target);
      values.set(nameOf(target), value);
    }
    this.#targets = targets;
    this.#values = values;
    this.#version = version;
  }

  /** The value of this service's cookie. One from before `affinity_cookie` was set still counts. */
  valueIn(visit: Visit): string | undefined {
    const cookies = visit.headers.get("cookie") ?? "";
    const former = visit.scheme === "https" ? `__Host-${this.#formerName}` : this.#formerName;
    return valueNamed(this.#nameAt(visit), cookies) ?? valueNamed(former, cookies);
  }

  /** Whether a visitor who has stayed at the endpoint that `value` names gets the cookie again with `answer`. */
  needsRenewal(value: string, { headers }: Answer): boolean {
    // The value's own endpoint is gone, so that `pinned` has given another one of its cluster.
    if (!this.#targets.has(value)) return true;
    // A cookie with a lifetime is renewed with the application's own, so that it does not end before the session.
    return this.#isRenewed && Boolean(headers.get("set-cookie"));
  }

  /** The `Set-Cookie` header that keeps the visitor on `target`. */
  async cookieFor(target: Target, visit: Visit): Promise<string> {
    const value = this.#values.get(nameOf(target)) ?? (await this.#sign(target));
    // A login at another site may return with a POST, which must reach the cluster that began it. Browsers accept
    // `SameSite=None` only over HTTPS.
    const { domain, max_age_ms: ms, partitioned } = this.#reach;
    const scope =
      visit.scheme === "https" ? `Secure; SameSite=None${partitioned ? "; Partitioned" : ""}` : "SameSite=Lax";
    const reach =
      (this.#isInDomain(visit) ? `; Domain=${domain}` : "") + (ms ? `; Max-Age=${Math.ceil(ms / 1_000)}` : "");
    return `${this.#nameAt(visit)}=${value}; Path=/; HttpOnly; ${scope}${reach}`;
  }

  /** A service may also have hosts in other domains, where browsers would refuse the attribute. */
  #isInDomain({ host }: Visit): boolean {
    return this.#reach.domain !== undefined && `.${host}`.endsWith(`.${this.#reach.domain}`);
  }

  /** `__Host-` keeps other hosts of the domain from setting the cookie (RFC 6265bis §4.1.3.2). */
  #nameAt(visit: Visit): string {
    if (visit.scheme !== "https") return this.#name;
    return (this.#isInDomain(visit) ? "__Secure-" : "__Host-") + this.#name;
  }

  async #sign(target: Target): Promise<string> {
    const signed = [target.cluster_id, nameOf(target)].map((text) => hmac(this.#key, `${this.#service} ${text}`));
    signed.push(hmac(this.#key, isTunnel(target.url) ? nameOf(target) : target.url));
    return (await Promise.all(signed)).map((signature) => signature.slice(0, SIGNATURE_LENGTH)).join("");
  }
}

/** The cluster's usable endpoints, starting with the highest weight. */
export function targetsOf({ owner, record }: ClusterView, reach: Reach, endpoints = usableEndpoints(record)): Target[] {
  return endpoints
    .filter(({ url }) => mayFetch(url, reach))
    .sort((a, b) => b.weight - a.weight)
    .map(({ url }) => ({ cluster_id: record.clusterId, hub_id: owner, url }));
}

/** A draining cluster is usable only for the sessions that it holds. One in a window is usable only if it `isRanked`. */
export function standingForSessions(
  cluster: ClusterView | undefined,
  namespace: string,
  rules: Pick<ServiceRules, "name" | "drain_time_ms">,
  now: Millis,
  isRanked: () => boolean,
): ClusterStanding {
  const record = cluster?.record;
  const offered = record?.services.find(({ name }) => name === rules.name);
  if (!record || !offered || record.namespace !== namespace || offered.capacity === 0) return "closed";
  // The window counts instead of the state, because no hub may be there to report its start or its end.
  if (isWindowOpen(record, now)) return isRanked() ? "usable" : "closed";
  if (record.state === "draining" ? now - record.stateSince >= rules.drain_time_ms : record.draining) return "closed";
  return standingOf(record, offered, true) === "failing" ? "failing" : "usable";
}

export interface VisitorSession {
  readonly affinity: Affinity;
  /** The value of the visitor's cookie. */
  readonly value: string | undefined;
  /** The endpoint that holds the session. Undefined for a new visitor, or if the endpoint is gone. */
  readonly pinned: Target | undefined;
}

export async function findSession(affinity: Affinity, visit: Visit, health: HealthSource): Promise<VisitorSession> {
  const value = affinity.valueIn(visit);
  let pinned = value === undefined ? undefined : await pinnedBy(value, health);
  if (!pinned) for (const server of serversIn(visit)) pinned = (await health.pinned(server)) ?? pinned;
  return { affinity, value, pinned };
}

async function pinnedBy(value: string, health: HealthSource): Promise<Target | undefined> {
  const pinned = await health.pinned(value);
  const isEjected = pinned && health.endpoints.cautionOf(pinned, Date.now())?.state === "ejected";
  if (pinned && !isEjected && health.standing(pinned.cluster_id) === "usable") return pinned;
  // An isolate with a newer catalog may have set the cookie, so an old catalog must not end the session.
  await health.awaitRecent?.();
  return health.pinned(value);
}

/** A browser may send several requests before it has the cookie. This key gives them all the same cluster. */
export function stickyKeyOf({ address, headers }: Visit): string {
  return `${address} ${headers.get("user-agent")}`;
}

/** The servers in all affinity cookies, because an edit may have changed the cookie's name. Browsers send the newest last. */
function serversIn({ headers }: Visit): string[] {
  return (
    headers
      .get("cookie")
      ?.match(WITH_SERVER)
      ?.map((cookie) => cookie.slice(-SIGNATURE_LENGTH)) ?? []
  );
}

/** False for the part of another service's cookie that `findSession` also tries. */
export function isOwnCookie(value: string): boolean {
  return value.length > SIGNATURE_LENGTH;
}

function cookieName(subject: string): string {
  return `mpreg-${hash32(subject).toString(16).padStart(8, "0")}`;
}

function valueNamed(name: string, cookies: string): string | undefined {
  // Clients that follow RFC 2965 put quotes around the value.
  return cookies
    .split(`${name}=`, 2)[1]
    ?.replace(/^"/, "")
    .slice(0, 2 * SIGNATURE_LENGTH);
}

function nameOf({ cluster_id, url }: Target): string {
  return `${cluster_id} ${url}`;
}

/** Removes all affinity cookies from a `Cookie` header, unless rewriting it would damage the application's cookies. */
export function withoutAffinity(cookies: string): string {
  if (!cookies.includes("mpreg-") || hasLostBytes(cookies)) return cookies;
  const theirs = cookies.split(";").filter((cookie) => !OUR_COOKIE.test(cookie));
  return theirs.join(";").trimStart();
}
