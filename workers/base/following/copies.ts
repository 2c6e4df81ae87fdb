/**
 * The two copies of the catalog outside an isolate. The stored copy lasts, so that an isolate can start without hubs.
 * The shared copy is in the cache of a data centre, so that one call to a region updates all its isolates.
 *
 * Both contain secrets, so they are encrypted with a key derived from the peer key. The encryption also exposes a
 * damaged copy, and one of another federation.
 */
import { hash32 } from "../../../hub-core/base/random.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { seal, unseal } from "../../../lib/http/seal.ts";
import type { Awaitable } from "../awaitable.ts";

const KEY = "catalog";
/** An isolate writes the shared copy at most this often within the freshness, however often it calls. */
const SHARES_PER_FRESHNESS = 4;
/** How long a data centre remembers that no region answered. */
export const OUTAGE_KEPT_MS: DurationMs = 3_600_000;
/** A write may fail unnoticed, or lose to that of another isolate. */
const CHECK_EVERY_MS: DurationMs = 300_000;
/** How long an update waits for a copy. */
export const READ_TIMEOUT_MS: DurationMs = 1_000;

interface Sealing {
  /** Keeps the copies of sites and edges apart. */
  readonly purpose: string;
  /** The peer keys, newest first. */
  readonly keys: readonly string[];
}

export interface Store extends Sealing {
  readonly kv: Pick<KVNamespace, "get" | "put">;
  /**
   * On Cloudflare, hundreds of isolates notice a change at once, and KV allows one write a second. Each waits for a random
   * part of this time, and then usually finds that another has written.
   */
  readonly spreadMs: DurationMs;
}

interface Stored<Snapshot> {
  /** Differs between two copies that are worth a write. */
  readonly essence: string;
  readonly snapshot: Snapshot;
}

export interface Update<Snapshot> {
  /** Takes from the stored copy what a write must not lose. */
  learn?(stored: Snapshot): void;
  essence(): string;
  /** Whether a later attempt should deal with a copy that has another essence. */
  mayWait?(stored: Snapshot): boolean;
  /** Returns what should replace a copy with another essence, or null if that copy should stay. */
  replace(stored: Snapshot | null): Awaitable<Snapshot | null>;
}

/** Converts a snapshot that an earlier release has written. */
type Migrate<Snapshot> = <Read extends Snapshot>(snapshot: Read) => Read;

export class StoredCopy<Snapshot> {
  readonly #migrate: Migrate<Snapshot>;
  /** The essence that this isolate has last written or found stored. Null before its first update. */
  #settled: string | null = null;
  #settledAt: Millis = 0;
  #dueAt: Millis | null = null;

  constructor(migrate: Migrate<Snapshot>) {
    this.#migrate = migrate;
  }

  /** Returns null if there is no copy. Throws if it is unreadable. `renewsKey` encrypts it again if it has an earlier key. */
  async read(store: Store, renewsKey = false): Promise<Snapshot | null> {
    const bytes = await store.kv.get(KEY, "arrayBuffer");
    if (!bytes) return null;
    const stored = await this.#open(bytes, store);
    if (renewsKey && (await unseal(bytes, store.purpose, store.keys.slice(0, 1))) === null)
      await store.kv.put(KEY, await sealed(stored, store)).catch(() => undefined);
    return stored.snapshot;
  }

  /** Call after each update. Writes the catalog if it differs from the copy in more than loads and measurements. */
  async keep(update: Update<Snapshot>, store: Store, now: Millis): Promise<void> {
    if (keyedEssence(update, store) === this.#settled && Math.abs(now - this.#settledAt) < CHECK_EVERY_MS) return;
    // A new isolate does not wait, because it may get no further request.
    const spreadMs = this.#settled === null ? 0 : store.spreadMs;
    // The upper bound matters after the clock was set back.
    this.#dueAt = Math.min(this.#dueAt ?? now + Math.random() * spreadMs, now + spreadMs);
    if (now >= this.#dueAt) await this.keepNow(update, store);
  }

  async keepNow(update: Update<Snapshot>, store: Store): Promise<void> {
    this.#dueAt = null;
    // After a failure below, the next attempt is spread like any other.
    this.#settled = "";
    const bytes = await store.kv.get(KEY, "arrayBuffer");
    const stored = bytes && (await this.#open(bytes, store).catch(() => null));
    if (stored) update.learn?.(stored.snapshot);
    if (stored && update.mayWait?.(stored.snapshot)) return;
    const essence = keyedEssence(update, store);
    const snapshot = stored?.essence === essence ? null : await update.replace(stored?.snapshot ?? null);
    if (snapshot) await store.kv.put(KEY, await sealed({ essence, snapshot } satisfies Stored<Snapshot>, store));
    this.#settled = essence;
    this.#settledAt = Date.now();
  }

  async #open(bytes: ArrayBuffer, store: Store): Promise<Stored<Snapshot>> {
    const { essence, snapshot } = await opened<Stored<Snapshot>>(bytes, store);
    return { essence, snapshot: this.#migrate(snapshot) };
  }
}

/** With the key in it, a copy is encrypted again after a rotation. */
function keyedEssence({ essence }: { essence(): string }, { keys }: Sealing): string {
  return `${hash32(keys[0] ?? "")}/${essence()}`;
}

export interface CacheEntry extends Sealing {
  /** Unlike the default cache, a named one is out of the reach of `fetch`, and so of visitors. */
  readonly cache: string;
  readonly url: string;
}

export interface Outage {
  /** Set if no region answered the latest update. It spares the visitors of other isolates the same wait. */
  readonly unanswered_at?: Millis | undefined;
}

export class SharedCopy<Snapshot extends object> {
  readonly #migrate: Migrate<Snapshot>;
  #writtenAt: Millis = 0;
  #wasOutage = false;

  constructor(migrate: Migrate<Snapshot>) {
    this.#migrate = migrate;
  }

  /** Returns null if there is no copy, or none that this isolate's keys open. The next call to a region replaces it. */
  async read(entry: CacheEntry): Promise<(Snapshot & Outage) | null> {
    const cached = await (await caches.open(entry.cache)).match(entry.url);
    if (!cached) return null;
    return opened<Snapshot & Outage>(await cached.arrayBuffer(), entry)
      .then(this.#migrate)
      .catch(() => null);
  }

  /** Whether the result of an update is worth a write. */
  isDue(isOutage: boolean, freshnessMs: DurationMs, now: Millis): boolean {
    return isOutage !== this.#wasOutage || Math.abs(now - this.#writtenAt) >= freshnessMs / SHARES_PER_FRESHNESS;
  }

  async keep(snapshot: Snapshot & Outage, entry: CacheEntry, keptMs: DurationMs, now: Millis): Promise<void> {
    this.#writtenAt = now;
    this.#wasOutage = snapshot.unanswered_at !== undefined;
    const headers = { "cache-control": `max-age=${Math.ceil(keptMs / 1_000)}` };
    const cache = await caches.open(entry.cache);
    await cache.put(entry.url, new Response(await sealed(snapshot, entry), { headers }));
  }
}

function sealed(content: object, { purpose, keys }: Sealing): Promise<ArrayBuffer> {
  return seal(content, purpose, keys[0] as string);
}

async function opened<Content>(bytes: ArrayBuffer, { purpose, keys }: Sealing): Promise<Content> {
  const content = await unseal(bytes, purpose, keys);
  if (content === null) throw new Error("the stored copy is damaged, or was written with another peer key");
  return content as Content;
}
