/**
 * The bounded send queue of one peer. Rumors leave by priority (urgent, normal, bulk), and only the newest rumor for
 * each key is kept.
 */
import type { HubId } from "../common/types.ts";
import { PRIORITIES, type Priority, type Rumor } from "../wire/catalog.ts";

export interface Queued {
  readonly rumor: Rumor;
  /** The hop count that the rumor will have when it reaches the peer. */
  readonly hops: number;
  /** Sequence number of the origin's preceding relevant rumor, or null if unknown. See `LogOrder`. */
  readonly previous: number | null;
  readonly bytes: number;
  /** True if the peer may lack the previous version of the record, so that a load update would not be enough. */
  readonly whole?: boolean;
}

export class SendQueue {
  readonly #limit: number;
  readonly #lanes: Readonly<Record<Priority, Map<string, Queued>>> = {
    urgent: new Map(),
    normal: new Map(),
    bulk: new Map(),
  };
  /** The priority lane of each queued rumor, by origin and record key. */
  readonly #laneOf = new Map<string, Priority>();
  /** Maps a rumor id to the slot of the queued rumor that names it as `previous`. */
  readonly #successors = new Map<string, string>();

  constructor(limit: number) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#laneOf.size;
  }

  /** Queues a rumor. If the queue overflows, drops and returns the oldest rumor of the lowest priority. */
  push(queued: Queued): Queued | null {
    const slot = slotOf(queued.rumor);
    const lane = this.#laneOf.get(slot);
    const older = lane && this.#lanes[lane].get(slot);
    if (lane && older) {
      if (older.rumor.seq >= queued.rumor.seq) return null;
      this.#replace(slot, lane, older, queued);
      return null;
    }
    this.#put(slot, queued.rumor.priority, queued);
    return this.size > this.#limit ? this.#dropOldest() : null;
  }

  peek(priority: Priority): Queued | undefined {
    for (const queued of this.#lanes[priority].values()) return queued;
    return undefined;
  }

  take(priority: Priority): Queued | undefined {
    const queued = this.peek(priority);
    if (queued) this.#remove(slotOf(queued.rumor), priority, queued);
    return queued;
  }

  /** Replaces a queued rumor with a newer one for the same key, keeping the higher of the two priorities. */
  #replace(slot: string, lane: Priority, older: Queued, newer: Queued): void {
    this.#remove(slot, lane, older);
    const chained = older.rumor.seq === newer.previous ? { ...newer, previous: older.previous } : newer;
    this.#adopt(older);
    const urgent = PRIORITIES.indexOf(lane) < PRIORITIES.indexOf(newer.rumor.priority) ? lane : newer.rumor.priority;
    this.#put(slot, urgent, older.whole || lane !== "bulk" ? { ...chained, whole: true } : chained);
  }

  /** Repairs the `previous` chain: the successor of a superseded rumor now points to that rumor's predecessor. */
  #adopt(gone: Queued): void {
    const slot = this.#successors.get(linkOf(gone.rumor.origin, gone.rumor.seq));
    const lane = slot === undefined ? undefined : this.#laneOf.get(slot);
    if (slot === undefined || lane === undefined) return;
    const follower = this.#lanes[lane].get(slot);
    if (!follower || follower.previous !== gone.rumor.seq) return;
    const moved = { ...follower, previous: gone.previous };
    this.#lanes[lane].set(slot, moved);
    this.#successors.delete(linkOf(gone.rumor.origin, gone.rumor.seq));
    if (moved.previous !== null) this.#successors.set(linkOf(moved.rumor.origin, moved.previous), slot);
  }

  #put(slot: string, lane: Priority, queued: Queued): void {
    this.#lanes[lane].set(slot, queued);
    this.#laneOf.set(slot, lane);
    if (queued.previous !== null) this.#successors.set(linkOf(queued.rumor.origin, queued.previous), slot);
  }

  #remove(slot: string, lane: Priority, queued: Queued): void {
    this.#lanes[lane].delete(slot);
    this.#laneOf.delete(slot);
    if (queued.previous === null) return;
    const link = linkOf(queued.rumor.origin, queued.previous);
    if (this.#successors.get(link) === slot) this.#successors.delete(link);
  }

  #dropOldest(): Queued | null {
    for (const priority of PRIORITIES.toReversed()) {
      const oldest = this.take(priority);
      if (oldest) return oldest;
    }
    return null;
  }
}

function slotOf({ origin, key }: Rumor): string {
  return `${origin}\n${key}`;
}

function linkOf(origin: HubId, seq: number): string {
  return `${seq}@${origin}`;
}
