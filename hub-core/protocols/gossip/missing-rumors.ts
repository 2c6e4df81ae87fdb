/**
 * Tracks rumors that were announced but have not arrived. Each is requested from its announcers in turn, up to
 * `MAX_GRAFTS` times.
 */

import type { Drops } from "../../base/telemetry/drops.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { keyOf, type RumorId, type RumorKey } from "./rumor-id.ts";

interface Missing extends RumorId {
  readonly announcers: HubId[];
  dueAt: Millis;
  grafts: number;
}

export interface DueGraft extends RumorId {
  readonly announcer: HubId;
}

const MAX_ANNOUNCERS = 8;
/** Maximum number of requests for one missing rumor. After that, anti-entropy has to deliver it. */
export const MAX_GRAFTS = 8;

export class MissingRumors {
  readonly #drops: Drops | undefined;
  readonly #limit: number;
  readonly #byKey = new Map<RumorKey, Missing>();
  #nextDue: Millis = Number.POSITIVE_INFINITY;

  constructor(limit: number, drops?: Drops) {
    this.#drops = drops;
    this.#limit = limit;
  }

  get size(): number {
    return this.#byKey.size;
  }

  get nextDue(): Millis {
    return this.#nextDue;
  }

  /** Records an announcement. Returns false if the table is full, which leaves the rumor to anti-entropy. */
  announced(id: RumorId, by: HubId, dueAt: Millis): boolean {
    const key = keyOf(id);
    const known = this.#byKey.get(key);
    if (known) {
      if (!known.announcers.includes(by) && known.announcers.length < MAX_ANNOUNCERS) known.announcers.push(by);
      return true;
    }
    if (this.#byKey.size >= this.#limit) {
      this.#drops?.dropped("gossip_tracking");
      return false;
    }
    this.#byKey.set(key, { origin: id.origin, seq: id.seq, announcers: [by], dueAt, grafts: 0 });
    this.#nextDue = Math.min(this.#nextDue, dueAt);
    return true;
  }

  /** Removes a rumor that has arrived. Returns its announcers, which are known to have it. */
  arrived(id: RumorId): readonly HubId[] {
    if (this.#byKey.size === 0) return [];
    const key = keyOf(id);
    const entry = this.#byKey.get(key);
    this.#byKey.delete(key);
    if (this.#byKey.size === 0) this.#nextDue = Number.POSITIVE_INFINITY;
    return entry?.announcers ?? [];
  }

  peerGone(peer: HubId): void {
    for (const [key, entry] of this.#byKey) {
      const at = entry.announcers.indexOf(peer);
      if (at >= 0) entry.announcers.splice(at, 1);
      if (entry.announcers.length === 0) this.#byKey.delete(key);
    }
  }

  /**
   * Returns the grafts to send now. `arrivedOtherwise` filters out rumors that are no longer needed, and `timeout`
   * gives an announcer's response timeout.
   */
  due(now: Millis, arrivedOtherwise: (id: RumorId) => boolean, timeout: (announcer: HubId) => DurationMs): DueGraft[] {
    if (now < this.#nextDue) return [];
    const grafts: DueGraft[] = [];
    this.#nextDue = Number.POSITIVE_INFINITY;
    for (const [key, entry] of this.#byKey) {
      if (entry.dueAt <= now) {
        const announcer = entry.announcers[entry.grafts % entry.announcers.length];
        if (announcer === undefined || entry.grafts >= MAX_GRAFTS || arrivedOtherwise(entry)) {
          this.#byKey.delete(key);
          continue;
        }
        grafts.push({ origin: entry.origin, seq: entry.seq, announcer });
        entry.grafts += 1;
        entry.dueAt = now + timeout(announcer) * entry.grafts;
      }
      this.#nextDue = Math.min(this.#nextDue, entry.dueAt);
    }
    return grafts;
  }
}
