/**
 * The two copies of the catalog outside an isolate. The stored copy lasts, so that an isolate can start without hubs.
 * The shared copy is in the cache of a data centre, so that one call to a region updates all its isolates.
 *
 * Both contain secrets, so they are encrypted with a key derived from the peer key. The encryption also exposes a
 * damaged copy, and one of another federation.
 */
import { peerKeysOf } from "../../durable-objects/deployment/env.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { seal, unseal } from "../../lib/http/seal.ts";
import type { SiteCatalog } from "./catalog.ts";
import type { SiteEnv } from "./env.ts";
import { freshnessOf, maxAgeOf } from "./pace.ts";
import { isBehind, type Snapshot } from "./snapshot.ts";

const KEY = "catalog";
const PURPOSE = "site copy";
/**
 * On Cloudflare, hundreds of isolates notice a change at once, and KV allows one write a second. Each waits for a random
 * part of this time, and then usually finds that another has written.
 */
const SPREAD_MS: DurationMs = 300_000;
/** Unlike the default cache, a named one is out of the reach of `fetch`, and so of visitors. */
const CACHE = "mpreg-sites";
/** An isolate writes the shared copy at most this often within the freshness, however often it calls. */
const SHARES_PER_FRESHNESS = 4;
/** How long a data centre remembers that no region answered. */
const OUTAGE_KEPT_MS: DurationMs = 3_600_000;

interface Shared extends Snapshot {
  /** Set if no region answered the latest update. It spares the visitors of other isolates the same wait. */
  readonly unanswered_at?: Millis | undefined;
}

interface Stored {
  /** Differs between two copies that are worth a write. */
  readonly essence: string;
  readonly snapshot: Snapshot;
}

export class StoredCopy {
  /** The essence that this isolate has last written or found stored. Null before its first update. */
  #settled: string | null = null;
  #dueAt: Millis | null = null;

  /** Returns null if there is no copy. Throws if it is unreadable. */
  async read(env: SiteEnv): Promise<Stored | null> {
    const sealed = await env.SITE_COPY.get(KEY, "arrayBuffer");
    if (!sealed) return null;
    const stored = await opened<Stored>(sealed, env);
    // A node drops the previous key within seconds, even if no hub has answered meanwhile.
    if ("MPREG_MESH" in env && (await unseal(sealed, PURPOSE, [env.MPREG_PEER_KEY])) === null)
      await env.SITE_COPY.put(KEY, await seal(stored, PURPOSE, env.MPREG_PEER_KEY)).catch(() => undefined);
    return stored;
  }

  /** Call after each update. Writes the catalog if it differs from the copy in more than loads and measurements. */
  async keep(catalog: SiteCatalog, env: SiteEnv, now: Millis): Promise<void> {
    // With the key in it, a copy is encrypted again after a rotation.
    const essence = `${hash32(env.MPREG_PEER_KEY)}/${catalog.essence()}`;
    if (essence === this.#settled) return;
    // A new isolate does not wait, because on a quiet site it may get no further request.
    const spreadMs = env.MPREG_SELF_HOSTED || this.#settled === null ? 0 : SPREAD_MS;
    // The upper bound matters after the clock was set back.
    this.#dueAt = Math.min(this.#dueAt ?? now + Math.random() * spreadMs, now + SPREAD_MS);
    if (now < this.#dueAt) return;
    this.#dueAt = null;
    // After a failure below, the next attempt is spread like any other.
    this.#settled = "";
    const { snapshot } = catalog;
    const sealed = await env.SITE_COPY.get(KEY, "arrayBuffer");
    const stored = sealed && (await opened<Stored>(sealed, env).catch(() => null));
    const isNeeded = !stored || (stored.essence !== essence && !isBehind(snapshot.rules, stored.snapshot.rules));
    if (isNeeded)
      await env.SITE_COPY.put(KEY, await seal({ essence, snapshot } satisfies Stored, PURPOSE, env.MPREG_PEER_KEY));
    this.#settled = essence;
  }
}

export class SharedCopy {
  #writtenAt: Millis = 0;
  #wasOutage = false;

  /** Returns null if there is no copy, or none that this isolate's keys open. The next call to a region replaces it. */
  async read(env: SiteEnv): Promise<Shared | null> {
    const cached = await (await caches.open(CACHE)).match(addressOf(env));
    return cached ? opened<Shared>(await cached.arrayBuffer(), env).catch(() => null) : null;
  }

  /** Call after each update. */
  async keep(snapshot: Shared, env: SiteEnv, now: Millis): Promise<void> {
    const freshnessMs = freshnessOf(snapshot, env);
    const isOutage = snapshot.unanswered_at !== undefined;
    if (isOutage === this.#wasOutage && Math.abs(now - this.#writtenAt) < freshnessMs / SHARES_PER_FRESHNESS) return;
    this.#writtenAt = now;
    this.#wasOutage = isOutage;
    const keptMs = isOutage ? OUTAGE_KEPT_MS : maxAgeOf(snapshot, env);
    const headers = { "cache-control": `max-age=${Math.ceil(keptMs / 1_000)}` };
    const cache = await caches.open(CACHE);
    await cache.put(addressOf(env), new Response(await seal(snapshot, PURPOSE, env.MPREG_PEER_KEY), { headers }));
  }
}

/** The cache needs a URL, and looks up a host that is not the Worker's own. Two federations may share a zone, and so a cache. */
function addressOf({ MPREG_SITE_REGIONS, MPREG_SITE_HOSTS_0: hosts }: SiteEnv): string {
  const host = hosts?.split(",", 1)[0]?.replace("*", "www") ?? "catalog.invalid";
  return `https://${host}/mpreg-catalog/${hash32(MPREG_SITE_REGIONS)}`;
}

async function opened<Content>(sealed: ArrayBuffer, env: SiteEnv): Promise<Content> {
  const content = await unseal(sealed, PURPOSE, peerKeysOf(env));
  if (content === null) throw new Error("the stored copy is damaged, or was written with another peer key");
  return content as Content;
}
