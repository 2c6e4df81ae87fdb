/**
 * Lets a hub fetch each long backlog from one peer (GOSSIP-38). A hub that starts lacks every log, and all its peers offer
 * them at once.
 */
import { BoundedMap } from "../../base/bounded-map.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { GroupState } from "./group-state.ts";
import type { Peer } from "./peer.ts";
import { MAX_RANGES } from "./range-requests.ts";

/** A source that has sent no range for this long is replaced. */
const STALLED_MS: DurationMs = 2_000;
/** So is one that has sent only other logs for this long, because the request or a range may be lost. */
const PASSED_OVER_MS: DurationMs = 10_000;
/** A link to another region carries one window in a round trip, so the logs are divided among such peers. */
const MAX_FETCHES_ABROAD = 16;

export interface Offer {
  readonly peer: Peer;
  readonly origin: HubId;
  /** The peer has the origin's log up to this number. */
  readonly upTo: number;
}

interface Fetch extends Offer {
  /** When the source was asked, or last sent a range of this log. */
  movedAt: Millis;
  /** True once the source has sent a full batch. */
  isLong: boolean;
  /** The best offer of another peer that has arrived meanwhile. */
  next: Offer | null;
  /** A later offer of the source. */
  more: Offer | null;
}

export class Backlogs {
  readonly #state: GroupState;
  readonly #fetches = new Map<HubId, Fetch>();
  /** The offers of the peers that are busy with other logs. */
  readonly #deferred = new Map<Peer, Map<HubId, Offer>>();
  /** The peer that was last asked for each backlog. It sends all that it has, even after its fetch has ended. */
  readonly #sources = new BoundedMap<HubId, HubId>(MAX_RANGES);
  #reviewAt: Millis = Number.POSITIVE_INFINITY;

  constructor(state: GroupState) {
    this.#state = state;
  }

  nextDeadline(): Millis {
    return this.#reviewAt;
  }

  /** Returns true if the peer should be asked now. Otherwise `received` or `tick` may return the offer later. */
  accepts(offer: Offer, now: Millis): boolean {
    const { config, isSource, lean, self, store } = this.#state;
    const { peer, origin, upTo } = offer;
    // A hub that has lost its storage needs each peer's copy of its own log (REG-12).
    if (origin === self.hubId) return true;
    if (isSource?.(peer.hubId, origin) === false) return false;
    const fetch = this.#fetches.get(origin);
    // An outline does not complete a full hub's log.
    if (lean.isOutline(origin, peer) && !lean.isLean) return !fetch || this.#isOver(fetch, now);
    if (fetch && !this.#isOver(fetch, now)) {
      if (peer === fetch.peer) fetch.more = offer;
      else if (upTo >= (fetch.next?.upTo ?? 0)) fetch.next = offer;
      this.#reviewAt = Math.min(this.#reviewAt, stallsAt(fetch));
      return false;
    }
    this.#fetches.delete(origin);
    if (upTo - store.completeTo(origin) <= config.batchSize || this.#fetches.size >= MAX_RANGES) return true;
    // A peer's own log never waits, because it has the clusters that the peer has adopted from this region.
    if (peer.region !== self.region && origin !== peer.hubId && this.#fetchesFrom(peer) >= MAX_FETCHES_ABROAD) {
      const offers = this.#deferred.get(peer) ?? new Map<HubId, Offer>();
      if (offers.size >= MAX_RANGES) return true;
      this.#deferred.set(peer, offers.set(origin, offer));
      this.#reviewAt = Math.min(this.#reviewAt, now + STALLED_MS);
      return false;
    }
    this.#fetches.set(origin, { ...offer, movedAt: now, isLong: false, next: null, more: null });
    return true;
  }

  /** Call when an accepted offer is requested. Returns the former source, which must stop sending. */
  requested({ peer, origin }: Offer): Peer | undefined {
    const former = this.#sources.get(origin);
    if (former === peer.hubId || this.#fetches.get(origin)?.peer !== peer) return undefined;
    this.#sources.set(origin, peer.hubId);
    return former === undefined ? undefined : this.#state.peers.get(former);
  }

  /** True while some backlog is on its way. */
  isReceiving(now: Millis): boolean {
    for (const fetch of this.#fetches.values()) if (!this.#isOver(fetch, now)) return true;
    return false;
  }

  isFetching(origin: HubId, now: Millis): boolean {
    const fetch = this.#fetches.get(origin);
    return fetch !== undefined && !this.#isOver(fetch, now);
  }

  /** Notes the arrival of a range, and returns true if it belongs to a long backlog. */
  arrived(peer: Peer, origin: HubId, isFullBatch: boolean, now: Millis): boolean {
    const fetch = this.#fetches.get(origin);
    peer.rangeAt = now;
    if (fetch?.peer !== peer) return isFullBatch;
    fetch.movedAt = now;
    fetch.isLong ||= isFullBatch;
    return fetch.isLong;
  }

  /** Call after a range was applied. Returns the offers to consider again, if the fetch has ended. */
  received(peer: Peer, origin: HubId, wasRejected: boolean, now: Millis): Offer[] {
    const fetch = this.#fetches.get(origin);
    return fetch?.peer === peer && (wasRejected || this.#isOver(fetch, now))
      ? [...this.#end(fetch), ...this.#resume(peer)]
      : [];
  }

  peerLeft(now: Millis): void {
    if (this.#fetches.size + this.#deferred.size > 0) this.#reviewAt = now;
  }

  /** Returns the offers that replace stalled sources. */
  tick(now: Millis): Offer[] {
    if (now < this.#reviewAt) return [];
    const offers = [...this.#fetches.values()].flatMap((fetch) => (this.#isOver(fetch, now) ? this.#end(fetch) : []));
    this.#reviewAt = Math.min(...[...this.#fetches.values()].filter(({ next, more }) => next ?? more).map(stallsAt));
    for (const peer of this.#deferred.keys()) offers.push(...this.#resume(peer));
    if (this.#deferred.size > 0) this.#reviewAt = Math.min(this.#reviewAt, now + STALLED_MS);
    return offers;
  }

  /** Returns the peer's deferred offers once half of its fetches have ended. */
  #resume(peer: Peer): Offer[] {
    const offers = this.#deferred.get(peer);
    if (!offers || this.#fetchesFrom(peer) > MAX_FETCHES_ABROAD / 2) return [];
    this.#deferred.delete(peer);
    return [...offers.values()].filter((offer) => this.#isOpen(offer));
  }

  #fetchesFrom(peer: Peer): number {
    let count = 0;
    for (const fetch of this.#fetches.values()) if (fetch.peer === peer) count += 1;
    return count;
  }

  /** A source that has delivered is asked first, because its next ranges may be on their way. */
  #end(fetch: Fetch): Offer[] {
    const { origin, next, more } = fetch;
    this.#fetches.delete(origin);
    if (this.#fetches.size + this.#deferred.size === 0) this.#reviewAt = Number.POSITIVE_INFINITY;
    const offers = this.#isOpen(fetch) ? [next, more] : [more, next];
    return offers.flatMap((offer) => (offer && this.#isOpen(offer) ? offer : []));
  }

  #isOver(fetch: Fetch, now: Millis): boolean {
    return !this.#isOpen(fetch) || now >= stallsAt(fetch);
  }

  #isOpen({ peer, origin, upTo }: Offer): boolean {
    const { peers, store } = this.#state;
    return peers.get(peer.hubId) === peer && store.completeTo(origin) < upTo;
  }
}

function stallsAt({ movedAt, peer }: Fetch): Millis {
  return Math.min(Math.max(movedAt, peer.rangeAt) + STALLED_MS, movedAt + PASSED_OVER_MS);
}
