/** Chooses the hub of the region with which an isolate syncs. */
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";

/** Maximum hubs tried per sync. Each attempt may take seconds to time out. */
const MAX_ATTEMPTS = 3;
/** Mean time after which an isolate that has failed over tries its preferred hub again. */
const RETURN_AFTER_MS: DurationMs = 30_000;

export class HubChoice {
  #preferred: readonly HubId[];
  #current: HubId | undefined;
  #returnAt: Millis | null = null;
  #returnedAt: Millis = -Infinity;

  /** `hubs` is in order of preference. All isolates start with the same hub, so that they see the same catalog. */
  constructor(hubs: readonly HubId[]) {
    this.#preferred = hubs;
    this.#current = hubs[0];
  }

  /** The hubs to try, in order. The current hub comes first, because any other would have to send its whole catalog. */
  get candidates(): HubId[] {
    const rank = (hub: HubId): number => (hub === this.#current ? 0 : 1);
    return this.#preferred.toSorted((a, b) => rank(a) - rank(b)).slice(0, MAX_ATTEMPTS);
  }

  answeredBy(hub: HubId): void {
    this.#current = hub;
  }

  /** Goes back to the preferred hub, which may have something that the current one lacks. It does so at most every 30 s. */
  returnSoon(now: Millis): void {
    if (Math.abs(now - this.#returnedAt) < RETURN_AFTER_MS) return;
    this.#returnedAt = now;
    this.#current = this.#preferred[0];
  }

  /**
   * Relieves a crowded hub. The isolate draws a random order once, which also spreads the isolates of a failed hub
   * evenly. Returns true if it now uses another hub.
   */
  spread(now: Millis): boolean {
    if (this.#returnAt === null) this.#preferred = shuffled(this.#preferred);
    else if (now < this.#returnAt) return false;
    this.#returnAt = now + (0.5 + Math.random()) * RETURN_AFTER_MS;
    const before = this.#current;
    this.#current = this.#preferred[0];
    return this.#current !== before;
  }
}

function shuffled(hubs: readonly HubId[]): HubId[] {
  const drawn = hubs.map((hub) => ({ hub, lot: Math.random() }));
  return drawn.sort((a, b) => a.lot - b.lot).map(({ hub }) => hub);
}
