/** Gossip state for one linked member of the group. */
import type { HubId, Millis, RegionId } from "../../base/types.ts";
import { RangeRequests } from "./range-requests.ts";
import { ReceiveWindow } from "./receive-window.ts";
import type { RecentRumor } from "./recent-rumors.ts";
import { SendQueue } from "./send-queue.ts";
import { SendWindow } from "./send-window.ts";

export interface GossipPeer {
  readonly hubId: HubId;
  readonly region: RegionId;
  /** Round-trip time, or null until it has been measured. */
  readonly rttMs: number | null;
}

/** Assumed round-trip time before the first measurement, typical of an intercontinental link. */
const UNMEASURED_RTT_MS = 100;
/**
 * Maximum number of announcements queued for one peer. At the limit, the oldest is dropped and left to anti-entropy.
 */
const MAX_ANNOUNCEMENTS = 2_048;

export class Peer implements GossipPeer {
  readonly hubId: HubId;
  region: RegionId;
  rttMs: number | null;
  /** As the peer's latest digest says. */
  isLean = false;
  /** When we last sent a digest because the peer was wrong about our being lean. */
  correctedAt: Millis = Number.NEGATIVE_INFINITY;
  /** When its latest range arrived. */
  rangeAt: Millis = Number.NEGATIVE_INFINITY;
  readonly queue: SendQueue;
  readonly sending: SendWindow;
  readonly receiving = new ReceiveWindow();
  readonly ranges = new RangeRequests();
  readonly #announcements: RecentRumor[] = [];
  /** True if the last flush left rumors in the queue, because the window was full. */
  isBackedUp = false;
  /** False while the queue has only background rumors, which wait for their own flush. */
  isDue = false;
  /** Deadline for sending a delayed acknowledgement. */
  ackAt: Millis = Number.POSITIVE_INFINITY;
  /** Traffic received since our last acknowledgement. Bulk rumors count by size, and the others by number. */
  unacknowledged = { messages: 0, rumors: 0, bulkBytes: 0 };
  /** When we last asked the peer for an acknowledgement. */
  askedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(peer: GossipPeer, queueLimit: number, maxInFlightBytes: number) {
    this.hubId = peer.hubId;
    this.region = peer.region;
    this.rttMs = peer.rttMs;
    this.queue = new SendQueue(queueLimit);
    this.sending = new SendWindow(maxInFlightBytes);
  }

  get roundTripMs(): number {
    return this.rttMs ?? UNMEASURED_RTT_MS;
  }

  update(peer: GossipPeer): void {
    this.region = peer.region;
    this.rttMs = peer.rttMs ?? this.rttMs;
  }

  announceLater(rumor: RecentRumor): void {
    if (this.#announcements.push(rumor) > MAX_ANNOUNCEMENTS) this.#announcements.shift();
  }

  /** Empties the queue, and returns the rumors that this peer is still not known to have. */
  takeAnnouncements(): RecentRumor[] {
    return this.#announcements.splice(0).filter(({ holders }) => !holders.includes(this.hubId));
  }
}
