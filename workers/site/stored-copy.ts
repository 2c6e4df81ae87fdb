/** Where a site Worker keeps the copies of its catalog. */
import { hash32 } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { peerKeysOf } from "../../lib/env.ts";
import type { CacheEntry, Store } from "../base/following/copies.ts";
import type { SiteEnv } from "./env.ts";

const PURPOSE = "site copy";
const SPREAD_MS: DurationMs = 300_000;

/** Null if `deploy` could not give the script a namespace, as in a jurisdiction that KV does not offer. */
export function storeOf(env: SiteEnv): Store | null {
  if (!env.SITE_COPY) return null;
  return {
    kv: env.SITE_COPY,
    spreadMs: env.MPREG_SELF_HOSTED ? 0 : SPREAD_MS,
    purpose: PURPOSE,
    keys: peerKeysOf(env),
  };
}

/** The cache needs a URL, and looks up a host that is not the Worker's own. Two federations may share a zone, and so a cache. */
export function cacheEntryOf(env: SiteEnv): CacheEntry {
  const host = env.MPREG_SITE_HOSTS_0?.split(",", 1)[0]?.replace("*", "www") ?? "catalog.invalid";
  // Two builds run side by side during an update, and the older one cannot read the slices of the newer one.
  const url = `https://${host}/mpreg-catalog/${hash32(env.MPREG_SITE_REGIONS, NEWEST_VERSION)}`;
  return { cache: "mpreg-sites", url, purpose: PURPOSE, keys: peerKeysOf(env) };
}
