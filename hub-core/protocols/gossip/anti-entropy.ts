/**
 * Anti-entropy guarantees convergence when the broadcast tree loses rumors. Two hubs compare a digest, then their
 * version vectors, and send only the missing ranges (Demers 1987; Scuttlebutt, van Renesse 2008). It runs when a link
 * opens, and with one random peer per interval.
 */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { isDetailKey, type Rumor } from "../../base/wire/catalog.ts";
import type { Priority } from "../../base/wire/record-kind.ts";
import { Backlogs } from "./backlogs.ts";
import { Congestion, type Deferred } from "./congestion.ts";
import type { GroupState } from "./group-state.ts";
import type { Sent } from "./lean-links.ts";
import type { GossipMessageOf } from "./messages.ts";
import { IDS_PER_MESSAGE } from "./pages.ts";
import type { Peer } from "./peer.ts";
import type { Plumtree } from "./plumtree.ts";
import { NOTHING_MORE } from "./range-requests.ts";
import type { Transmitter } from "./transmitter.ts";
import { compare, compareToPage, type Difference, pageOf, type VectorEntry } from "./version-vectors.ts";

const JITTER = 0.1;
/** A fetch can end without a new record, for example if its source stalls. */
const TELL_AGAIN_MS = 500;
/** Deferred rumors wait this long for others, because an offer takes a frame for each peer. */
const DEFER_MS: Readonly<Record<Priority, DurationMs>> = { urgent: 50, normal: 250, bulk: 500 };
const CORRECTION_SPACING_MS = 1_000;

export class AntiEntropy {
  readonly #state: GroupState;
  readonly #transmitter: Transmitter;
  readonly #plumtree: Plumtree;
  readonly #backlogs: Backlogs;
  readonly #congestion: Congestion;
  /** The logs that have grown without a push since the peers were last told. The value is true if the outline has too. */
  readonly #grown = new Map<HubId, boolean>();
  #tellAt: Millis = Number.POSITIVE_INFINITY;
  #nextAt: Millis = Number.POSITIVE_INFINITY;
  #lastAt: Millis | null = null;

  constructor(state: GroupState, transmitter: Transmitter, plumtree: Plumtree) {
    this.#state = state;
    this.#transmitter = transmitter;
    this.#plumtree = plumtree;
    this.#backlogs = new Backlogs(state);
    this.#congestion = new Congestion(state);
  }

  /** Time of the last anti-entropy exchange with a peer, or null if there was none. */
  get lastAt(): Millis | null {
    return this.#lastAt;
  }

  nextDeadline(): Millis {
    return Math.min(this.#nextAt, this.#tellAt, this.#backlogs.nextDeadline(), this.#congestion.nextDeadline());
  }

  peerUp(peer: Peer, ctx: Context): void {
    if (this.#nextAt === Number.POSITIVE_INFINITY) {
      const { random, config, beat } = this.#state;
      this.#nextAt = beat.from(ctx.now + random.float() * config.antiEntropyIntervalMs);
    }
    // Only the hub with the lower id starts, because the exchange repairs both sides. A lean hub must say that it is one.
    if (this.#state.self.hubId < peer.hubId || this.#state.lean.isLean) this.#begin(peer, ctx);
  }

  peerLeft(now: Millis): void {
    this.#backlogs.peerLeft(now);
    if (this.#state.peers.size === 0) this.#nextAt = Number.POSITIVE_INFINITY;
  }

  /** Call when a log has grown by a backlog. The peers fetch it if they lack it. */
  grown({ origin, key }: Rumor, now: Millis, delayMs = this.#state.pacing.backlogDelayMs): void {
    this.#grown.set(origin, this.#grown.get(origin) || !isDetailKey(key));
    this.#tellAt = Math.min(this.#tellAt, now + delayMs);
  }

  /** Call for each new rumor. Returns true if it will be offered like a backlog, and must not be pushed. */
  defers(rumor: Rumor, hops: number, ctx: Context): boolean {
    if (!this.#congestion.concerns(rumor)) return false;
    if (this.#congestion.admits(rumor, this.#transmitter.hasLine || this.#backlogs.isReceiving(ctx.now), ctx))
      return false;
    this.#congestion.remember({ rumor, hops }, ctx.now);
    this.grown(rumor, ctx.now, DEFER_MS[rumor.priority]);
    return true;
  }

  /** Queues the deferred rumors for a push, because the links are about to close. */
  flush(ctx: Context): void {
    for (const { rumor, hops } of this.#congestion.takeDue(Number.POSITIVE_INFINITY))
      this.#plumtree.resume(rumor, hops, ctx);
  }

  /** Offers the rumor a second time. No offer shows a rumor beyond a gap, so that is pushed unless a peer fills the gap. */
  #followUp({ rumor, hops }: Deferred, ctx: Context): void {
    if (this.#state.store.completeTo(rumor.origin) >= rumor.seq) this.grown(rumor, ctx.now, DEFER_MS[rumor.priority]);
    else if (this.#backlogs.isFetching(rumor.origin, ctx.now)) this.#congestion.remember({ rumor, hops }, ctx.now);
    else this.#plumtree.resume(rumor, hops, ctx);
  }

  tick(ctx: Context): void {
    for (const offer of this.#backlogs.tick(ctx.now)) this.#want(offer.peer, [offer], ctx);
    for (const deferred of this.#congestion.takeDue(ctx.now)) this.#followUp(deferred, ctx);
    if (this.#tellAt <= ctx.now) this.#tell(ctx);
    if (this.#nextAt > ctx.now) return;
    const { random, config, beat } = this.#state;
    this.#nextAt = beat.from(ctx.now + random.jitter(config.antiEntropyIntervalMs, JITTER));
    this.compare(ctx);
  }

  /** A log is offered when its fetch has ended. Each peer that is a little ahead would otherwise send the next records. */
  #tell(ctx: Context): void {
    const { lean, peers } = this.#state;
    const fetched = [...this.#grown.keys()].filter((origin) => !this.#backlogs.isFetching(origin, ctx.now));
    for (const peer of peers.values()) {
      const origins = fetched.filter((origin) => this.#grown.get(origin) || !lean.isOutline(origin, peer));
      this.#transmitter.sendPositions(peer, "gossip-advance", origins, ctx);
    }
    for (const origin of fetched) this.#grown.delete(origin);
    this.#tellAt = this.#grown.size > 0 ? ctx.now + TELL_AGAIN_MS : Number.POSITIVE_INFINITY;
  }

  /** Starts an exchange with the preferred hub if it is a peer, and otherwise with a random peer. */
  compare(out: Outbox, preferred: HubId | null = null): void {
    const { lean, random, peers } = this.#state;
    // Only a full peer can repair a full hub's details. The lean ones start exchanges of their own.
    const able = [...peers.values()].filter(({ isLean }) => lean.isLean || !isLean);
    const peer =
      (preferred !== null && peers.get(preferred)) || random.pick(able.length > 0 ? able : [...peers.values()]);
    if (peer) this.#begin(peer, out);
  }

  compareWithAll(out: Outbox): void {
    for (const peer of this.#state.peers.values()) this.#begin(peer, out);
  }

  /** Sends a digest if the peer's rumors show that it has missed the one in which this hub became lean or full. */
  correct(peer: Peer, rumors: readonly Sent[], ctx: Context): void {
    if (ctx.now < peer.correctedAt + CORRECTION_SPACING_MS || !this.#state.lean.isMistaken(peer, rumors)) return;
    peer.correctedAt = ctx.now;
    this.#begin(peer, ctx);
  }

  #begin(peer: Peer, out: Outbox): void {
    const { lean } = this.#state;
    const [first, second] = lean.digestFor(peer);
    this.#state.counters.add("anti_entropy_runs");
    this.#transmitter.send(peer, { kind: "gossip-digest", first, second, isLean: lean.isLean }, out);
  }

  receiveDigest(peer: Peer, { first, second, isLean }: GossipMessageOf<"gossip-digest">, ctx: Context): void {
    this.#lastAt = ctx.now;
    peer.isLean = isLean;
    const ours = this.#state.lean.digestFor(peer);
    if (ours[0] !== first || ours[1] !== second) this.#sendPage(peer, null, ctx);
  }

  receiveVector(peer: Peer, page: GossipMessageOf<"gossip-vector">, ctx: Context): void {
    this.#lastAt = ctx.now;
    this.#settle(peer, compareToPage(this.#state.lean.vectorFor(peer), page), ctx);
    if (page.through !== null) this.#transmitter.send(peer, { kind: "gossip-vector-next", after: page.through }, ctx);
  }

  receiveNext(peer: Peer, { after }: GossipMessageOf<"gossip-vector-next">, out: Outbox): void {
    this.#sendPage(peer, after, out);
  }

  receiveAdvance(peer: Peer, { entries }: GossipMessageOf<"gossip-advance">, ctx: Context): void {
    const origins = entries.map(({ origin }) => origin);
    this.#settle(peer, compare(this.#state.lean.vectorFor(peer, origins), entries), ctx);
  }

  receiveWant(peer: Peer, { entries }: GossipMessageOf<"gossip-want">, ctx: Context): void {
    for (const { origin, upTo } of entries) {
      if (upTo === NOTHING_MORE) peer.ranges.abandon(origin);
      else peer.ranges.add(origin, upTo, this.#state.store.completeTo(origin));
    }
    this.#transmitter.pump(peer, ctx);
  }

  receiveRange(peer: Peer, range: GossipMessageOf<"gossip-range">, ctx: Context): void {
    const { origin, after, upTo, isOutline } = range;
    const isBacklog = this.#backlogs.arrived(peer, origin, range.rumors.length >= this.#transmitter.batchSize, ctx.now);
    let previous = after;
    let rejected = false;
    for (const { rumor, hops } of range.rumors) {
      if (rumor.origin !== origin || rumor.seq <= previous) continue;
      const arrival = {
        rumor,
        hops,
        previous: rumor.seq <= upTo ? previous : null,
        by: isBacklog ? "backlog" : "anti-entropy",
        isOutline,
      } as const;
      const outcome = this.#plumtree.accept(peer, arrival, ctx);
      if (outcome === "rejected") rejected = true;
      else this.#state.counters.add("anti_entropy_rumors");
      if (outcome === "applied" && isBacklog) this.grown(rumor, ctx.now);
      previous = rumor.seq;
    }
    if (!rejected) this.#state.lean.advance(origin, after, upTo, isOutline);
    for (const offer of this.#backlogs.received(peer, origin, rejected, ctx.now)) this.#want(offer.peer, [offer], ctx);
    this.correct(
      peer,
      range.rumors.map(({ rumor }) => ({ rumor, isOutline })),
      ctx,
    );
  }

  #sendPage(peer: Peer, after: HubId | null, out: Outbox): void {
    const page = pageOf(this.#state.lean.vectorFor(peer), after, IDS_PER_MESSAGE);
    this.#transmitter.send(peer, { kind: "gossip-vector", ...page }, out);
  }

  /** A backlog is only offered, because the peer may be fetching it elsewhere. */
  #settle(peer: Peer, { theyLack, weLack }: Difference, ctx: Context): void {
    const offered: HubId[] = [];
    for (const entry of theyLack) {
      if (entry.origin !== peer.hubId && this.#transmitter.isBacklog(peer, entry)) offered.push(entry.origin);
      else peer.ranges.add(entry.origin, entry.upTo, this.#state.store.completeTo(entry.origin));
    }
    this.#transmitter.sendPositions(peer, "gossip-advance", offered, ctx);
    this.#want(peer, weLack, ctx);
    this.#transmitter.pump(peer, ctx);
  }

  #want(peer: Peer, offers: readonly VectorEntry[], ctx: Context): void {
    const wanted = offers.filter(({ origin, upTo }) => this.#backlogs.accepts({ peer, origin, upTo }, ctx.now));
    const origins = wanted.map(({ origin }) => origin);
    this.#transmitter.sendPositions(peer, "gossip-want", origins, ctx);
    for (const { origin, upTo } of wanted) {
      const former = this.#backlogs.requested({ peer, origin, upTo });
      if (former)
        this.#transmitter.send(former, { kind: "gossip-want", entries: [{ origin, upTo: NOTHING_MORE }] }, ctx);
    }
  }
}
