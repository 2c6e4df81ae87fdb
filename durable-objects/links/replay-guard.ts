/** Remembers used peer tokens until they expire, so that each token is accepted only once. */
import type { Millis } from "../../hub-core/base/types.ts";

export const MAX_REMEMBERED_TOKENS = 4_096;

export class ReplayGuard {
  readonly #until: Map<string, Millis>;

  /** `used` maps the `jti` of each token accepted before the restart to its expiry. */
  constructor(used: ReadonlyMap<string, Millis>) {
    this.#until = new Map(used);
  }

  /** Returns true for the first use of a token. Fails closed when the table is full of unexpired tokens. */
  accept(jti: string, acceptableUntil: Millis, now: Millis): boolean {
    if (this.#until.has(jti)) return false;
    if (this.#until.size >= MAX_REMEMBERED_TOKENS) this.#prune(now);
    if (this.#until.size >= MAX_REMEMBERED_TOKENS) return false;
    this.#until.set(jti, acceptableUntil);
    return true;
  }

  has(jti: string): boolean {
    return this.#until.has(jti);
  }

  #prune(now: Millis): void {
    for (const [jti, until] of this.#until) if (until < now) this.#until.delete(jti);
  }
}
