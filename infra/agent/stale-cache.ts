/** A cache that serves expired values while their source is slow or unreachable, as RFC 8767 describes for resolvers. */

import { TTL_S } from "../../addons/dns/formats/index.ts";
import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import { within } from "../../lib/waits.ts";

/** How long a cached value counts as fresh. Clients notice a failover within this time plus the DNS TTL. */
const FRESH_MS = 1_000;
/**
 * Age at which a value is refreshed in the background. It is below `FRESH_MS`, so that frequent queries rarely wait.
 */
const REFRESH_AFTER_MS = 800;
/** How long a refresh may take before the expired value is served. HAProxy repeats a query after one second. */
const WAIT_MS = 500;
const STALE_TTL_S = 1;
export const MAX_STALE_MS = 86_400_000;
export const MAX_ENTRIES = 10_000;
export const MAX_LOADS = 256;

export interface Cached<V> {
  readonly value: V;
  /** How long a client may cache the value, in seconds. */
  readonly ttl: number;
}

interface Entry<V> {
  readonly value: V;
  readonly loadedAt: number;
  /** When the latest refresh failed. Null if none has. */
  failedAt: number | null;
}

interface Load {
  readonly done: Promise<void>;
  /** Resolves after `WAIT_MS` at the latest, so that the clients of one slow refresh do not each wait that long. */
  readonly doneOrLate: Promise<unknown>;
}

export class StaleCache<V> {
  readonly #load: (key: string) => Promise<V>;
  readonly #mayBeStale: (value: V) => boolean;
  /** The least recently used comes first. */
  readonly #entries = new BoundedMap<string, Entry<V>>(MAX_ENTRIES);
  readonly #loading = new Map<string, Load>();

  /** `load` reports its own failures. */
  constructor(load: (key: string) => Promise<V>, mayBeStale: (value: V) => boolean = () => true) {
    this.#load = load;
    this.#mayBeStale = mayBeStale;
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  clear(): void {
    this.#entries.clear();
  }

  /** Returns the value for `key`, loading it if necessary. Returns null if loading fails and nothing is cached. */
  async get(key: string): Promise<Cached<V> | null> {
    const before = this.#use(key);
    if (before === undefined) await this.#refresh(key)?.done;
    else if (ageOf(before.failedAt ?? before.loadedAt) >= REFRESH_AFTER_MS) {
      const refresh = this.#refresh(key);
      if (ageOf(before.failedAt ?? before.loadedAt) >= FRESH_MS) await refresh?.doneOrLate;
    }
    const entry = this.#entries.get(key);
    return entry ? { value: entry.value, ttl: ageOf(entry.loadedAt) < FRESH_MS ? TTL_S : STALE_TTL_S } : null;
  }

  #use(key: string): Entry<V> | undefined {
    const entry = this.#entries.get(key);
    this.#entries.delete(key);
    if (entry === undefined || ageOf(entry.loadedAt) > (this.#mayBeStale(entry.value) ? MAX_STALE_MS : FRESH_MS))
      return undefined;
    this.#entries.set(key, entry);
    return entry;
  }

  #refresh(key: string): Load | undefined {
    if (!this.#loading.has(key) && this.#loading.size < MAX_LOADS) {
      const done = this.#store(key).finally(() => this.#loading.delete(key));
      this.#loading.set(key, { done, doneOrLate: within(WAIT_MS, done) });
    }
    return this.#loading.get(key);
  }

  async #store(key: string): Promise<void> {
    try {
      this.#entries.set(key, { value: await this.#load(key), loadedAt: performance.now(), failedAt: null });
    } catch {
      const entry = this.#entries.get(key);
      if (entry) entry.failedAt = performance.now();
    }
  }
}

function ageOf(time: number): number {
  return performance.now() - time;
}
