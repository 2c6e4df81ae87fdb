/**
 * Remembers the URLs whose responses allow a shared cache. Cloudflare would keep a file without `Cache-Control` for two
 * hours and give it to every visitor, and no option of `fetch` prevents only that. A URL therefore bypasses the cache until
 * its copy has allowed it.
 */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import type { Answer } from "../../lib/proxy/transport.ts";
import { hasFile } from "../../lib/visit/build-files.ts";
import type { Builds } from "../../lib/visit/release.ts";

const MAX_URLS = 4_096;
const MAX_URL_LENGTH = 512;
/** After this time, an isolate asks the copy itself again, which may have changed its headers. */
const LONGEST_MS: DurationMs = 3_600_000;
/** Cloudflare follows the first of these that a response has. */
const CONTROLS = ["cloudflare-cdn-cache-control", "cdn-cache-control", "cache-control"];

const allowedUntil = new BoundedMap<string, Millis>(MAX_URLS);

export function isShareable(url: string, now: Millis): boolean {
  return now < (allowedUntil.get(url) ?? 0);
}

/** A response that has passed the cache gives no permission, because the zone may have added `Cache-Control` to it. */
export function noteResponse(url: string, response: Response, hasPassedCache: boolean, now: Millis): void {
  const lifetimeMs = Math.min(sharedLifetimeOf(response, now), LONGEST_MS);
  if (!(lifetimeMs > 0)) allowedUntil.delete(url);
  else if (!hasPassedCache && url.length <= MAX_URL_LENGTH) allowedUntil.renew(url, now + lifetimeMs);
}

/** The files that each build has delivered during a release. */
const delivered = new BoundedMap<string, true>(MAX_URLS);

/**
 * Keeps a file out of the cache during a release, unless the request goes to a build that has delivered it. The cache would
 * otherwise keep the 404 or the `index.html` of a build that lacks the file, and all builds may share that entry.
 */
export class ReleasedFile {
  readonly #url: string;
  readonly #builds: Builds;
  #attempts = 0;

  constructor(url: string, builds: Builds) {
    this.#url = url;
    this.#builds = builds;
  }

  /** Call once for each attempt. The later ones bypass the cache, because its response may be their cause. */
  mayUseCache(target: Target): boolean {
    return this.#attempts++ === 0 && delivered.has(this.#keyAt(target));
  }

  answered(answer: Answer, target: Target): void {
    if (hasFile(answer) && this.#url.length <= MAX_URL_LENGTH) delivered.renew(this.#keyAt(target), true);
  }

  #keyAt({ cluster_id }: Target): string {
    return `${this.#builds.get(cluster_id)?.build} ${this.#url}`;
  }
}

/** Follows RFC 9111 §4.2.1. The result is not positive unless the response may be shared. */
function sharedLifetimeOf({ status, headers }: Response, now: Millis): DurationMs {
  const control = CONTROLS.reduce<string | null>((found, name) => found ?? headers.get(name), null) ?? "";
  // A redirect to a login may be the same for all strangers, while the file behind it is personal.
  if (status !== 200 && status !== 304) return 0;
  if (headers.has("set-cookie") || /\b(private|no-store|no-cache)\b/i.test(control)) return 0;
  const [, seconds] = /\bs-maxage="?(\d+)/i.exec(control) ?? /\bmax-age="?(\d+)/i.exec(control) ?? [];
  if (seconds !== undefined) return 1_000 * Number(seconds);
  const expires = headers.get("expires");
  if (expires !== null) return Date.parse(expires) - now;
  return /\bpublic\b/i.test(control) ? LONGEST_MS : 0;
}
