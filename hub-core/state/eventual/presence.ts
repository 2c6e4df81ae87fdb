/** Tracks whether the publisher of each contribution is still alive and still has the same storage (replica id). */
import type { DurationMs, HubId, Millis } from "../../common/types.ts";
import { isGone } from "../../wire/catalog.ts";
import type { Source } from "./eventual-key.ts";
import type { Surroundings } from "./surroundings.ts";

interface Life {
  /** The hub's replica id in base 36, or "0" if it is not known yet. */
  readonly replica: string;
  readonly isHere: boolean;
  /** When this hub observed the last change of the fields above. */
  readonly since: Millis;
}

export class Presence {
  readonly #around: Surroundings;
  #seenVersion = -1;
  #lives: ReadonlyMap<HubId, Life> = new Map();
  /** When this hub lost its last live peer. Null if it has a live peer or never had one. */
  #aloneSince: Millis | null = null;

  constructor(around: Surroundings) {
    this.#around = around;
  }

  get hasNews(): boolean {
    return this.#around.catalog.networkVersion !== this.#seenVersion;
  }

  /**
   * Returns when a contribution was orphaned, or null if its publisher is alive. For an unknown publisher, this is the
   * time of receipt.
   */
  goneSince({ origin, saidIn, since }: Source): Millis | null {
    const { self, catalog } = this.#around;
    if (origin === self) return null;
    const life = this.#lives.get(origin);
    const view = catalog.hub(origin);
    if (!view || isGone(view.state)) return Math.max(since, catalog.hubSince(origin));
    // A hub that lost its storage no longer holds the contribution until it republishes it under its new replica id.
    const isOfThisLife = !life || life.replica === "0" || life.replica === saidIn;
    return isOfThisLife ? null : Math.max(since, life.since);
  }

  /** Returns when this hub observed the arrival of `hub`, or -Infinity for this hub itself and for untracked hubs. */
  hereSince(hub: HubId): Millis {
    return this.#lives.get(hub)?.since ?? Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns the hubs that joined, departed or changed their replica id, and the duration of this hub's isolation if
   * that has just ended.
   */
  review(now: Millis): { readonly changed: ReadonlySet<HubId>; readonly wasAloneFor: DurationMs | null } {
    const { self, catalog } = this.#around;
    this.#seenVersion = catalog.networkVersion;
    const lives = new Map<HubId, Life>();
    for (const { hubId, state, record } of catalog.hubs()) {
      const known = this.#lives.get(hubId);
      const life = { replica: (record?.replica ?? 0).toString(36), isHere: !isGone(state), since: now };
      const isSame = known?.replica === life.replica && known.isHere === life.isHere;
      if (hubId !== self) lives.set(hubId, isSame ? known : life);
    }
    const changed = new Set<HubId>();
    for (const hub of [...this.#lives.keys(), ...lives.keys()])
      if (this.#lives.get(hub) !== lives.get(hub)) changed.add(hub);
    const wasHere = someone(this.#lives);
    const isHere = someone(lives);
    const wasAloneFor = isHere && this.#aloneSince !== null ? now - this.#aloneSince : null;
    if (isHere) this.#aloneSince = null;
    else if (wasHere) this.#aloneSince ??= now;
    this.#lives = lives;
    return { changed, wasAloneFor };
  }
}

function someone(lives: ReadonlyMap<HubId, Life>): boolean {
  return [...lives.values()].some(({ isHere }) => isHere);
}
