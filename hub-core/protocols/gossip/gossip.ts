/**
 * Gossip for one group. A new rumor is pushed immediately along its origin's spanning tree. Announcements, repair
 * rounds and finally anti-entropy recover lost rumors. This class only connects those parts.
 */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import { type HubId, type Millis, unreachable } from "../../base/types.ts";
import type { Rumor } from "../../base/wire/catalog.ts";
import { AntiEntropy } from "./anti-entropy.ts";
import { createGroupState, type GossipOptions, type GroupState } from "./group-state.ts";
import type { GossipMessage } from "./messages.ts";
import { type GossipPeer, Peer } from "./peer.ts";
import { Plumtree } from "./plumtree.ts";
import { Repair } from "./repair.ts";
import { type GossipStats, statsOf } from "./stats.ts";
import { Transmitter } from "./transmitter.ts";

export class Gossip {
  readonly #state: GroupState;
  readonly #transmitter: Transmitter;
  readonly #plumtree: Plumtree;
  readonly #repair: Repair;
  readonly #antiEntropy: AntiEntropy;

  constructor(options: GossipOptions) {
    this.#state = createGroupState(options);
    this.#transmitter = new Transmitter(this.#state);
    this.#plumtree = new Plumtree(this.#state, this.#transmitter, (...arrival) => this.#antiEntropy.defers(...arrival));
    this.#repair = new Repair(this.#state, this.#transmitter);
    this.#antiEntropy = new AntiEntropy(this.#state, this.#transmitter, this.#plumtree);
  }

  /** Called when a link to a member opens or is replaced. Anti-entropy starts immediately. */
  peerUp(peer: GossipPeer, ctx: Context): void {
    const { peers, queueLimit, config, counters } = this.#state;
    counters.listening(ctx.now);
    const known = peers.getOrInsertComputed(peer.hubId, () => new Peer(peer, queueLimit, config.maxInFlightBytes));
    known.update(peer);
    this.#transmitter.peersChanged();
    this.#antiEntropy.peerUp(known, ctx);
  }

  peerDown(hubId: HubId, ctx: Context): void {
    if (!this.#state.peers.delete(hubId)) return;
    this.#transmitter.peersChanged();
    this.#state.missing.peerGone(hubId);
    this.#plumtree.peerLeft(hubId, ctx);
    this.#antiEntropy.peerLeft(ctx.now);
    this.#repair.arm(ctx.now);
  }

  peerUpdated(peer: GossipPeer): void {
    this.#state.peers.get(peer.hubId)?.update(peer);
    this.#transmitter.peersChanged();
  }

  /**
   * Broadcasts a stored rumor: our own (`hops` is 0), or one relayed from this hub's other group. Call it for every
   * rumor in the order of storing, because `LogOrder` depends on that.
   */
  publish(rumor: Rumor, hops: number, except: HubId | null, ctx: Context): void {
    this.#plumtree.publish(rumor, hops, except, ctx);
    this.#repair.arm(ctx.now);
  }

  /** Call instead of `publish` for a rumor that this hub's other group has received in a backlog. */
  offer(rumor: Rumor, now: Millis): void {
    this.#state.order.passed(rumor.origin, rumor.seq);
    this.#antiEntropy.grown(rumor, now);
  }

  receive(from: HubId, message: GossipMessage, ctx: Context): void {
    const peer = this.#state.peers.get(from);
    // Drop messages that arrive before `peerUp` or after `peerDown`. They are repaired like any other loss.
    if (!peer) return this.#state.counters.add("unlinked");
    this.#state.counters.add("messages_received");
    if ("ack" in message) this.#transmitter.confirmed(peer, message.ack, ctx);
    this.#handle(peer, message, ctx);
    this.#repair.arm(ctx.now);
  }

  #handle(peer: Peer, message: GossipMessage, ctx: Context): void {
    switch (message.kind) {
      case "gossip-push":
        this.#plumtree.receivePush(peer, message.rumors, ctx);
        this.#antiEntropy.correct(peer, message.rumors, ctx);
        return this.#transmitter.arrived(peer, message, ctx);
      case "gossip-loads":
        this.#plumtree.receiveLoads(peer, message, ctx);
        return this.#transmitter.arrived(peer, message, ctx);
      case "gossip-have":
        this.#plumtree.receiveHave(peer, message, ctx);
        return this.#transmitter.arrived(peer, message, ctx);
      case "gossip-graft":
        return this.#plumtree.receiveGraft(peer, message, ctx.now);
      case "gossip-prune":
        return this.#plumtree.receivePrune(peer, message);
      case "gossip-ack":
        return;
      case "gossip-sent":
        peer.receiving.sent(message.number);
        return this.#transmitter.acknowledge(peer, ctx);
      case "gossip-digest":
        return this.#antiEntropy.receiveDigest(peer, message, ctx);
      case "gossip-vector":
        return this.#antiEntropy.receiveVector(peer, message, ctx);
      case "gossip-vector-next":
        return this.#antiEntropy.receiveNext(peer, message, ctx);
      case "gossip-advance":
        return this.#antiEntropy.receiveAdvance(peer, message, ctx);
      case "gossip-want":
        return this.#antiEntropy.receiveWant(peer, message, ctx);
      case "gossip-range":
        this.#antiEntropy.receiveRange(peer, message, ctx);
        return this.#transmitter.arrived(peer, message, ctx);
      default:
        return unreachable(message);
    }
  }

  tick(ctx: Context): void {
    this.#plumtree.tick(ctx);
    this.#repair.tick(ctx);
    this.#antiEntropy.tick(ctx);
    this.#transmitter.tick(ctx);
    this.#repair.arm(ctx.now);
  }

  /** Call when a timer has fired, which shows that the runtime has had time for other work. `tick` may run in any step. */
  nextTurn(ctx: Context): void {
    this.#transmitter.nextTurn(ctx);
  }

  /** Sends the rumors that wait for a batch. Call it before leaving the group. */
  flush(ctx: Context): void {
    this.#antiEntropy.flush(ctx);
    this.#plumtree.flush(ctx);
  }

  /** Runs anti-entropy with one peer ahead of schedule, so that a hub syncs quickly after it starts. */
  compare(out: Outbox, preferred: HubId | null = null): void {
    this.#antiEntropy.compare(out, preferred);
  }

  /** Call when this hub has become lean or full. */
  compareWithAll(out: Outbox): void {
    this.#antiEntropy.compareWithAll(out);
  }

  nextDeadline(): Millis {
    return Math.min(
      this.#plumtree.nextDeadline(),
      this.#repair.nextDeadline(),
      this.#antiEntropy.nextDeadline(),
      this.#transmitter.nextDeadline(),
      this.#transmitter.turnAt,
    );
  }

  /** Counts this group's bytes on the wire. `uncompressed` is the size of the sent frames before compression. */
  countBytes(sent: number, received: number, uncompressed = sent): void {
    this.#state.counters.add("bytes_sent", sent);
    this.#state.counters.add("bytes_received", received);
    this.#state.counters.add("bytes_uncompressed", uncompressed);
  }

  /** Length of the longest per-peer send queue. */
  get longestQueue(): number {
    let longest = 0;
    for (const { queue } of this.#state.peers.values()) longest = Math.max(longest, queue.size);
    return longest;
  }

  get queueLimit(): number {
    return this.#state.queueLimit;
  }

  /** Time of the last anti-entropy exchange with a peer, or null if there was none. */
  get comparedAt(): Millis | null {
    return this.#antiEntropy.lastAt;
  }

  stats(): GossipStats {
    return statsOf(this.#state, this.#antiEntropy.lastAt);
  }
}
