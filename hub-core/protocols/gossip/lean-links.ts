/**
 * Decides what a link carries. If a hub at either end is lean, that is only the outlines of other regions' logs (LEAN-2).
 * Each pushed rumor and each range says whether it belongs to an outline. A wrong belief about the peer therefore wastes
 * messages, but never makes a log count as complete.
 */
import type { HubId } from "../../base/types.ts";
import {
  isDetailKey,
  type Outlines,
  type Rumor,
  type RumorStore,
  type VersionVector,
} from "../../base/wire/catalog.ts";
import { VectorDigest } from "../../base/wire/vector-digest.ts";
import type { Pace } from "./pacing.ts";
import type { Peer } from "./peer.ts";
import type { RecentRumor } from "./recent-rumors.ts";

export interface Sent {
  readonly rumor: Rumor;
  readonly isOutline: boolean;
}

/**
 * All outlines enter the region through its full hubs, so they share one tree. A tree for each origin would cost the region
 * one flood for each hub of the federation. No hub can have this id.
 */
const OUTLINES_TREE = "*";

export class LeanLinks {
  readonly #store: RumorStore;
  /** Absent in the global group. */
  readonly #outlines: Outlines | undefined;

  constructor(store: RumorStore, outlines: Outlines | undefined) {
    this.#store = store;
    this.#outlines = outlines;
  }

  get isLean(): boolean {
    return this.#outlines?.isLean === true;
  }

  isOutline(origin: HubId, peer: Peer): boolean {
    return (peer.isLean || this.isLean) && this.#outlines?.isAbroad(origin) === true;
  }

  /** Returns the name of the spanning tree that decides whether the origin's rumors are pushed on this link. */
  treeOf(origin: HubId, peer: Peer): HubId {
    return this.isOutline(origin, peer) ? OUTLINES_TREE : origin;
  }

  paceOf({ origin, priority, routineFor }: RecentRumor, peer: Peer): Pace {
    if (routineFor === "none") return priority;
    return (this.#outlines ? this.isOutline(origin, peer) : routineFor === "all") ? "background" : priority;
  }

  /** A background rumor waits only where it enters the global group or the lean hubs, so that the delays do not add up. */
  holdsBack(rumor: RecentRumor, peer: Peer): boolean {
    return this.paceOf(rumor, peer) === "background" && (this.#outlines ? !this.isLean : rumor.from === null);
  }

  /**
   * Whether a new rumor is pushed or announced to the peer. A lean hub must not become a full hub's parent in the tree of
   * another region's hub, because it cannot deliver the details.
   */
  spreads({ origin, isDetail }: RecentRumor, peer: Peer): boolean {
    return !this.isOutline(origin, peer) || (peer.isLean && !isDetail);
  }

  /** An outline's entry is its last record, so that it does not move with the details, and digests stay equal. */
  vectorFor(peer: Peer, needed?: readonly HubId[]): VersionVector {
    const whole = this.#store.vector();
    if (!peer.isLean && !this.isLean) return whole;
    const vector = new Map<HubId, number>();
    for (const origin of needed ?? whole.keys()) {
      const upTo = whole.get(origin) ?? 0;
      const entry = this.isOutline(origin, peer) ? this.#outlines?.lastUpTo(origin, upTo) : upTo;
      if (entry) vector.set(origin, entry);
    }
    return vector;
  }

  digestFor(peer: Peer): readonly [number, number] {
    if (!peer.isLean && !this.isLean) return this.#store.digest();
    const digest = new VectorDigest();
    for (const [origin, upTo] of this.vectorFor(peer)) digest.moved(origin, 0, upTo);
    return digest.value;
  }

  /** Returns null if the predecessor may be in a gap of our copy. */
  previousInOutline({ origin, seq }: Rumor): number | null {
    return this.#store.completeTo(origin) >= seq ? (this.#outlines?.lastUpTo(origin, seq - 1) ?? null) : null;
  }

  /** Advances the version vector to `upTo` if we have everything up to `after`. See `LogOrder`. */
  advance(origin: HubId, after: number, upTo: number, isOutline: boolean): void {
    const completeTo = this.#store.completeTo(origin);
    if (completeTo >= after && completeTo < upTo)
      (isOutline ? this.#outlines : this.#store)?.completeUpTo(origin, upTo);
  }

  /** True if the peer has sent details to this lean hub, or outlines to this full one. */
  isMistaken(peer: Peer, rumors: readonly Sent[]): boolean {
    if (!this.isLean) return !peer.isLean && rumors.some(({ isOutline }) => isOutline);
    return rumors.some(({ rumor, isOutline }) => !isOutline && this.skips(rumor));
  }

  /** True if this hub does not keep the record, because it is lean. */
  skips({ origin, key }: Rumor): boolean {
    return this.isLean && isDetailKey(key) && this.#outlines?.isAbroad(origin) === true;
  }
}
