/**
 * Keeps the changes of watched prefixes after the group's history has evicted them, so that writes to other keys end no
 * watch (WATCH-2). This is not part of the replicated state.
 */
import type { DurationMs, Millis } from "../../../base/types.ts";
import { type KeyRevision, WatchHistory } from "./watch-history.ts";

/** A prefix is dropped if no poll has named it for one to two such periods. */
const PERIOD_MS: DurationMs = 60_000;
const MAX_PREFIXES = 4_096;
/** For all prefixes together. The largest one gives way. */
export const MAX_KEPT_BYTES = 4 * 1_024 * 1_024;
const UNLIMITED = { changes: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY };

interface Watched {
  readonly evicted: WatchHistory;
  /** The lowest `since` of this period's polls. */
  lowest: number | null;
}

export class WatchedPrefixes {
  readonly #all = new Map<string, Watched>();
  /** Finding a key's prefixes by their lengths keeps a write cheap however many there are. */
  #lengths = new Set<number>();
  #bytes = 0;
  #periodBeganAt: Millis = Number.NEGATIVE_INFINITY;

  /** `forgotten` is the last revision that the group's history has evicted. */
  polled(prefix: string, since: number, forgotten: number): void {
    const watched = this.#all.get(prefix);
    if (watched) watched.lowest = Math.min(watched.lowest ?? since, since);
    else if (this.#all.size < MAX_PREFIXES) {
      this.#all.set(prefix, { evicted: new WatchHistory(forgotten, [], UNLIMITED), lowest: since });
      this.#lengths.add(prefix.length);
    }
  }

  /** Returns the evicted changes under `prefix` after `revision`, or null if some may be missing. */
  since(prefix: string, revision: number): Iterable<KeyRevision> | null {
    return this.#all.get(prefix)?.evicted.since(revision) ?? null;
  }

  keep(change: KeyRevision): void {
    for (const length of this.#lengths) {
      const evicted = length <= change.key.length && this.#all.get(change.key.slice(0, length))?.evicted;
      if (evicted) this.#alter(evicted, () => evicted.add(change));
    }
    while (this.#bytes > MAX_KEPT_BYTES) {
      const { evicted } = [...this.#all.values()].reduce((a, b) => (b.evicted.bytes > a.evicted.bytes ? b : a));
      // Free a good part, so that the search for the largest is rare.
      const enough = evicted.bytes * 0.75;
      this.#alter(evicted, () => evicted.forgetWhile(() => evicted.bytes > enough));
    }
  }

  /** Drops what no watcher has asked for during the last period. */
  expire(now: Millis): void {
    if (Math.abs(now - this.#periodBeganAt) < PERIOD_MS) return;
    this.#periodBeganAt = now;
    for (const [prefix, watched] of this.#all) {
      const { evicted, lowest } = watched;
      this.#alter(evicted, () => evicted.forgetWhile((revision) => lowest === null || revision <= lowest));
      if (lowest === null) this.#all.delete(prefix);
      watched.lowest = null;
    }
    this.#lengths = new Set(Array.from(this.#all.keys(), ({ length }) => length));
  }

  #alter(evicted: WatchHistory, alter: () => void): void {
    this.#bytes -= evicted.bytes;
    alter();
    this.#bytes += evicted.bytes;
  }
}
