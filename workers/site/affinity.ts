/**
 * The cookie that keeps a visitor on one cluster of a service. Its value consists of two signatures, of the cluster's id
 * and of the endpoint. It reveals neither, and reading it is a look-up instead of a cryptographic operation.
 */
import { hash32 } from "../../hub-core/base/random.ts";
import { hmac } from "../../lib/http/hmac.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { hasLostBytes } from "../../lib/proxy/header-bytes.ts";

/** 96 bits, in base64. */
const SIGNATURE_LENGTH = 16;
/** The affinity cookie of any service. */
const OUR_COOKIE = /^\s*(__Host-)?mpreg-[0-9a-f]{8}=/;

export class Affinity {
  readonly #service: string;
  readonly #key: string;
  readonly #name: string;
  /** By the cookie's value. A cluster's signature alone finds its first endpoint, for a cookie whose endpoint is gone. */
  #targets = new Map<string, Target>();
  /** By `nameOf`. */
  #values = new Map<string, string>();
  /** The version of the catalog that `learn` has seen. */
  version = -1;

  /** `service` includes the namespace. */
  constructor(service: string, key: string) {
    this.#service = service;
    this.#key = key;
    this.#name = `mpreg-${hash32(service).toString(16).padStart(8, "0")}`;
  }

  /** Signs the service's current endpoints. */
  async learn(endpoints: readonly Target[], version: number): Promise<void> {
    const targets = new Map<string, Target>();
    const values = new Map<string, string>();
    for (const target of endpoints) {
      const value = this.#values.get(nameOf(target)) ?? (await this.#sign(target));
      const cluster = value.slice(0, SIGNATURE_LENGTH);
      if (!targets.has(cluster)) targets.set(cluster, target);
      targets.set(value, target);
      values.set(nameOf(target), value);
    }
    this.#targets = targets;
    this.#values = values;
    this.version = version;
  }

  /** The value of this service's cookie in a `Cookie` header. */
  valueIn(cookies: string | null, scheme: string): string | undefined {
    const start = `${this.#nameAt(scheme)}=`;
    const at = cookies?.indexOf(start) ?? -1;
    return at < 0 ? undefined : cookies?.slice(at + start.length, at + start.length + 2 * SIGNATURE_LENGTH);
  }

  /** False if the value's own endpoint is gone, so that `targetOf` gives another one of its cluster. */
  isCurrent(value: string): boolean {
    return this.#targets.has(value);
  }

  targetOf(value: string): Target | undefined {
    return this.#targets.get(value) ?? this.#targets.get(value.slice(0, SIGNATURE_LENGTH));
  }

  /** The `Set-Cookie` header that keeps the visitor on `target` until the browser's session ends. */
  async cookieFor(target: Target, scheme: string): Promise<string> {
    const value = this.#values.get(nameOf(target)) ?? (await this.#sign(target));
    // A login at another site may return with a POST, which must reach the cluster that began it. Browsers accept
    // `SameSite=None` only over HTTPS.
    const scope = scheme === "https" ? "Secure; SameSite=None" : "SameSite=Lax";
    return `${this.#nameAt(scheme)}=${value}; Path=/; HttpOnly; ${scope}`;
  }

  /** The prefix keeps other hosts of the domain from setting the cookie (RFC 6265bis §4.1.3.2). */
  #nameAt(scheme: string): string {
    return scheme === "https" ? `__Host-${this.#name}` : this.#name;
  }

  async #sign(target: Target): Promise<string> {
    const signed = [target.cluster_id, nameOf(target)].map((text) => hmac(this.#key, `${this.#service} ${text}`));
    return (await Promise.all(signed)).map((signature) => signature.slice(0, SIGNATURE_LENGTH)).join("");
  }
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
