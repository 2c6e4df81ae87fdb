/** A bounded set of the services or places that a caller uses. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { MAX_SLICE_NAMES } from "../../hub-core/catalog/mirror/index.ts";

/** Only idle names are replaced. Otherwise a caller with too many names would fetch a slice for every decision. */
const IDLE_MS: DurationMs = 60_000;

export class UsedNames {
  readonly #usedAt: Map<string, Millis>;

  constructor(permanent: readonly string[] = []) {
    this.#usedAt = new Map(permanent.map((name) => [name, Infinity]));
  }

  get all(): string[] {
    return [...this.#usedAt.keys()];
  }

  /** Returns false if there is no room for the name. */
  use(name: string, now: Millis): boolean {
    const usedAt = this.#usedAt.get(name);
    if (usedAt === undefined && this.#usedAt.size >= MAX_SLICE_NAMES && !this.#evictIdle(now)) return false;
    this.#usedAt.set(name, Math.max(now, usedAt ?? now));
    return true;
  }

  #evictIdle(now: Millis): boolean {
    for (const [name, usedAt] of this.#usedAt) if (now - usedAt > IDLE_MS) return this.#usedAt.delete(name);
    return false;
  }
}
