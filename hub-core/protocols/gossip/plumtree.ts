/**
 * Plumtree (Leitão 2007, §3): pushes rumors to eager peers, announces their ids to lazy peers, and grafts a link when
 * an announced rumor does not arrive.
 */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Rumor } from "../../base/wire/catalog.ts";
import type { GroupState } from "./group-state.ts";
import { fromLoadUpdate } from "./load-updates.ts";
import type { GossipMessageOf } from "./messages.ts";
import { BACKGROUND_PUSH_MS } from "./pacing.ts";
import { pages } from "./pages.ts";
import type { Peer } from "./peer.ts";
import type { RecentRumor } from "./recent-rumors.ts";
import { encodedBytes, expired, type RumorId } from "./rumor-id.ts";
import type { Queued } from "./send-queue.ts";
import type { Transmitter } from "./transmitter.ts";

/**
 * `duplicate`: we already had this update. `stale`: we have a newer one for its key. `rejected`: the store refused it,
 * so it does not count as seen.
 */
export type Acceptance = "applied" | "duplicate" | "stale" | "rejected";

export interface Arrival extends Pick<Queued, "rumor" | "hops" | "previous"> {
  readonly by: "push" | "anti-entropy" | "backlog";
  /** True if `previous` is the predecessor in the log's outline. */
  readonly isOutline: boolean;
}

/** Returns true if anti-entropy takes over the spreading of this rumor. */
type Defers = (rumor: Rumor, hops: number, ctx: Context) => boolean;

const MIN_GRAFT_WAIT_MS: DurationMs = 20;
const MAX_GRAFT_WAIT_MS: DurationMs = 2_000;
/** Sequence numbers start at 1, so a graft for 0 makes the link eager without requesting a rumor. */
const NOTHING_YET = 0;
/** Background rumors stop waiting when they fill this part of a send queue. */
const WAITING_PART = 1 / 4;

export class Plumtree {
  readonly #state: GroupState;
  readonly #transmitter: Transmitter;
  readonly #defers: Defers;
  #flushAt: Millis = Number.POSITIVE_INFINITY;
  #flushedAt: Millis = Number.NEGATIVE_INFINITY;
  #backgroundAt: Millis = Number.POSITIVE_INFINITY;
  #backgroundFlushedAt: Millis = Number.NEGATIVE_INFINITY;
  #announceAt: Millis = Number.POSITIVE_INFINITY;

  constructor(state: GroupState, transmitter: Transmitter, defers: Defers) {
    this.#defers = defers;
    this.#state = state;
    this.#transmitter = transmitter;
  }

  // ── Broadcasting ───────────────────────────────────────────────────────────────────────────────────────────────────

  /** Broadcasts a rumor that is already stored: our own, or one relayed from this hub's other group. */
  publish(rumor: Rumor, hops: number, except: HubId | null, ctx: Context): void {
    const { recent, missing, order, trees } = this.#state;
    if (recent.get(rumor)) return;
    trees.root(rumor.origin);
    const holders = [...missing.arrived(rumor)];
    if (except !== null) holders.push(except);
    const previous = this.#claimFor(rumor);
    order.passed(rumor.origin, rumor.seq);
    if (this.#defers(rumor, hops, ctx)) return;
    const entry = recent.add(rumor, hops, null, holders, ctx.now, hops < this.#state.config.hopLimit);
    this.#forward(rumor, entry, previous, ctx);
  }

  /** Forwards a rumor that was deferred. */
  resume(rumor: Rumor, hops: number, ctx: Context): void {
    const { recent } = this.#state;
    this.#forward(rumor, recent.get(rumor) ?? recent.add(rumor, hops, null, [], ctx.now, true), null, ctx);
  }

  /** Applies a rumor from a peer and forwards it if it is new. */
  accept(peer: Peer, { rumor, hops, previous, by, isOutline }: Arrival, ctx: Context): Acceptance {
    const { now } = ctx;
    const { store, recent, missing, order, counters, lean } = this.#state;
    counters.add("rumors_received");
    const announcers = missing.arrived(rumor);
    const known = recent.get(rumor);
    // A hub that fetches its lost log (REG-12) has ignored the records that reached it before it knew of the loss.
    const isFetched = rumor.origin === this.#state.self.hubId && rumor.seq > store.completeTo(rumor.origin);
    // A hub that has been lean in between has dropped details that it still remembers.
    if (known && !isFetched && (!known.isDetail || store.covers(rumor.origin, rumor.seq, rumor.key))) {
      recent.heldBy(known.key, peer.hubId);
      counters.add("duplicates");
      return "duplicate";
    }
    const held = store.get(rumor.origin, rumor.seq) !== undefined;
    const outcome = store.apply(rumor, peer.hubId, now);
    // The store also returns "stale" for a rumor that it does not accept from this peer. Treat that as a rejection.
    if (outcome === "rejected" || (outcome === "stale" && !store.covers(rumor.origin, rumor.seq, rumor.key))) {
      counters.add("rejected");
      return "rejected";
    }
    order.passed(rumor.origin, rumor.seq);
    const spreads = outcome === "applied" && hops < this.#state.config.hopLimit;
    if (previous !== null) lean.advance(rumor.origin, previous, rumor.seq, isOutline);
    // Peers learn of a backlog from our version vector, which does not show a rumor beyond a gap.
    const isBacklog = by === "backlog" && store.completeTo(rumor.origin) >= rumor.seq;
    const holders = [peer.hubId].concat(announcers);
    const isOffered = isBacklog || (spreads && this.#defers(rumor, hops, ctx));
    const entry = isOffered ? null : (known ?? recent.add(rumor, hops, peer.hubId, holders, now, spreads));
    if (outcome === "stale") {
      counters.add("duplicates");
      return held ? "duplicate" : "stale";
    }
    if (by === "push") this.#state.trees.delivered(lean.treeOf(rumor.origin, peer), peer.hubId);
    this.#observe(rumor, now);
    ctx.notify({ kind: "rumor-applied", rumor, from: peer.hubId, hops, ...(isBacklog && { isBacklog }) });
    if (entry) this.#forward(rumor, entry, isOutline ? null : previous, ctx);
    return "applied";
  }

  #forward(rumor: Rumor, entry: RecentRumor, previous: number | null, ctx: Context): void {
    const { now } = ctx;
    const { hops, holders } = entry;
    const { config, counters, lean, peers, trees } = this.#state;
    if (expired(rumor, now)) return;
    if (hops >= config.hopLimit) return counters.add("hop_limited");
    const bytes = encodedBytes(rumor);
    if (bytes > this.#transmitter.maxRumorBytes) {
      counters.add("oversized");
      return ctx.log("warn", "gossip_rumor_oversized", { origin: rumor.origin, key: rumor.key, bytes });
    }
    this.#state.pacing.countRumor(now);
    for (const peer of peers.values()) {
      if (holders.includes(peer.hubId) || !lean.spreads(entry, peer)) continue;
      if (trees.isChild(lean.treeOf(rumor.origin, peer), peer.hubId)) {
        this.#queue(peer, { rumor, hops: hops + 1, previous, bytes }, now, lean.holdsBack(entry, peer));
      } else this.#announceLater(peer, entry, now);
    }
  }

  #queue(peer: Peer, queued: Queued, now: Millis, mayWait = false): void {
    if (peer.queue.push(queued)) this.#state.counters.add("dropped");
    if (mayWait && peer.queue.size < WAITING_PART * this.#state.queueLimit) {
      this.#backgroundAt = Math.max(now, this.#backgroundFlushedAt + BACKGROUND_PUSH_MS);
      return;
    }
    peer.isDue = true;
    this.#flushAt = Math.min(this.#flushAt, this.#state.pacing.pushAt(queued.rumor.priority, this.#flushedAt, now));
  }

  #announceLater(peer: Peer, rumor: RecentRumor, now: Millis): void {
    peer.announceLater(rumor);
    const delay = this.#state.pacing.announceDelayMs(this.#state.lean.paceOf(rumor, peer));
    // Jitter the delay. If two hubs are about to announce a rumor to each other, the later one can then skip it.
    if (this.#announceAt > now + 2 * delay) this.#announceAt = now + delay * (1 + this.#state.random.float());
  }

  /**
   * Returns the predecessor to send with a rumor, or null if an earlier stored rumor is still unpublished. That happens
   * when a batch is reordered by priority.
   */
  #claimFor({ origin, seq }: RumorId): number | null {
    const { order, self, store } = this.#state;
    const completeTo = store.completeTo(origin);
    // A relayed log may begin with this rumor. Our own must leave a gap, which reveals an older copy of it (REG-12).
    const mayBeFirst = origin !== self.hubId && completeTo >= seq;
    const previous = order.previousOf(origin, seq, completeTo) ?? (mayBeFirst ? 0 : null);
    if (previous === null) return null;
    const next = store.changesSince(origin, previous, 1).rumors[0];
    return next === undefined || next.seq >= seq ? previous : null;
  }

  #observe({ body }: Rumor, now: Millis): void {
    const { counters } = this.#state;
    if (body.kind === "test") counters.arrived(body.startedAt, now);
    // Skip unverified adopted clusters, whose `updatedAt` comes from the previous owner and would inflate the latency.
    else if ("updatedAt" in body && !(body.kind === "cluster" && !body.verified)) counters.arrived(body.updatedAt, now);
  }

  // ── Incoming messages ──────────────────────────────────────────────────────────────────────────────────────────────

  receivePush(peer: Peer, rumors: GossipMessageOf<"gossip-push">["rumors"], ctx: Context): void {
    const { lean, trees } = this.#state;
    const redundant = new Set<HubId>();
    for (const { rumor, hops, gap, isOutline } of rumors) {
      const previous = gap > 0 ? rumor.seq - gap : null;
      const outcome = this.accept(peer, { rumor, hops, previous, by: "push", isOutline }, ctx);
      if (outcome === "duplicate" && trees.redundant(lean.treeOf(rumor.origin, peer), peer.hubId))
        redundant.add(rumor.origin);
    }
    if (redundant.size > 0) this.#prune(peer, [...redundant], ctx);
  }

  /** An update that does not fit our copy of the record counts as an announcement, and is requested at once. */
  receiveLoads(peer: Peer, message: GossipMessageOf<"gossip-loads">, ctx: Context): void {
    const { store, missing } = this.#state;
    const rumors = message.updates.flatMap(({ update, hops, gap }) => {
      const rumor = fromLoadUpdate(update, store);
      if (rumor) return [{ rumor, hops, gap, isOutline: false }];
      missing.announced(update, peer.hubId, ctx.now);
      return [];
    });
    this.receivePush(peer, rumors, ctx);
  }

  receiveHave(peer: Peer, message: GossipMessageOf<"gossip-have">, ctx: Context): void {
    const { recent, missing } = this.#state;
    // With one jitter for the whole message, its missing rumors are requested together.
    let jitter: number | undefined;
    for (const { origin, seqs } of message.origins) {
      for (const seq of seqs) {
        const id = { origin, seq };
        const known = recent.get(id);
        if (known) recent.heldBy(known.key, peer.hubId);
        if (known || this.#covered(id)) continue;
        jitter ??= 1 + this.#state.random.float();
        missing.announced(id, peer.hubId, ctx.now + jitter * this.#graftWait(origin) + unreadMs(ctx));
      }
    }
  }

  receiveGraft(peer: Peer, message: GossipMessageOf<"gossip-graft">, now: Millis): void {
    const { config, lean, recent, store, trees } = this.#state;
    for (const { origin, seq } of message.ids) {
      trees.graft(lean.treeOf(origin, peer), peer.hubId);
      const rumor = store.get(origin, seq);
      const hops = recent.get({ origin, seq })?.hops ?? 0;
      const bytes = rumor ? encodedBytes(rumor) : Number.POSITIVE_INFINITY;
      if (!rumor || hops >= config.hopLimit || bytes > this.#transmitter.maxRumorBytes) continue;
      this.#queue(peer, { rumor, hops: hops + 1, previous: null, bytes, whole: true }, now);
    }
  }

  receivePrune(peer: Peer, message: GossipMessageOf<"gossip-prune">): void {
    for (const origin of message.origins) this.#state.trees.prune(this.#state.lean.treeOf(origin, peer), peer.hubId);
  }

  // ── Tree maintenance ───────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Grafts all lazy links of the trees in which the lost peer was our parent. Otherwise the next rumor would wait for
   * an announcement.
   */
  peerLeft(hubId: HubId, out: Outbox): void {
    const orphaned = [...this.#state.trees.leave(hubId)].flatMap(([origin, lazy]) =>
      lazy.map((substitute) => ({ origin, seq: NOTHING_YET, substitute })),
    );
    for (const [substitute, ids] of Map.groupBy(orphaned, (each) => each.substitute)) {
      const peer = this.#state.peers.get(substitute);
      if (peer) this.#graft(peer, ids, out);
    }
  }

  #prune(peer: Peer, redundant: readonly HubId[], out: Outbox): void {
    for (const origins of pages(redundant)) {
      this.#state.counters.add("prunes");
      this.#transmitter.send(peer, { kind: "gossip-prune", origins }, out);
    }
  }

  #graft(peer: Peer, wanted: readonly RumorId[], out: Outbox): void {
    for (const page of pages(wanted)) {
      const ids = page.map(({ origin, seq }) => ({ origin, seq }));
      for (const { origin } of ids) this.#state.trees.graft(this.#state.lean.treeOf(origin, peer), peer.hubId);
      this.#state.counters.add("grafts");
      this.#transmitter.send(peer, { kind: "gossip-graft", ids }, out);
    }
  }

  #covered({ origin, seq }: RumorId): boolean {
    const { store } = this.#state;
    return store.completeTo(origin) >= seq || store.get(origin, seq) !== undefined;
  }

  /**
   * Delay before a graft. The rumor may still arrive along its tree, so allow two round trips of the slowest eager
   * link.
   */
  #graftWait(origin: HubId): DurationMs {
    let slowest = 0;
    for (const peer of this.#state.peers.values()) {
      if (this.#state.trees.isEager(this.#state.lean.treeOf(origin, peer), peer.hubId))
        slowest = Math.max(slowest, peer.roundTripMs);
    }
    const wait = 2 * this.#state.pacing.pushSpacingMs("normal") + 2 * slowest;
    return Math.min(MAX_GRAFT_WAIT_MS, Math.max(MIN_GRAFT_WAIT_MS, wait));
  }

  // ── Timers ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  nextDeadline(): Millis {
    return Math.min(this.#flushAt, this.#backgroundAt, this.#announceAt, this.#state.missing.nextDue);
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    if (this.#backgroundAt <= now) this.flush(ctx);
    if (this.#flushAt <= now) this.#flushDue(ctx);
    if (this.#announceAt <= now) this.#announce(ctx);
    if (this.#state.missing.nextDue <= now) this.#askForMissing(ctx);
  }

  flush(ctx: Context): void {
    this.#backgroundAt = Number.POSITIVE_INFINITY;
    this.#backgroundFlushedAt = ctx.now;
    for (const peer of this.#state.peers.values()) peer.isDue = true;
    this.#flushDue(ctx);
  }

  #flushDue(ctx: Context): void {
    this.#flushAt = Number.POSITIVE_INFINITY;
    this.#flushedAt = ctx.now;
    for (const peer of this.#state.peers.values()) {
      if (peer.isDue) this.#transmitter.pump(peer, ctx);
      peer.isDue = false;
    }
  }

  #announce(ctx: Context): void {
    this.#announceAt = Number.POSITIVE_INFINITY;
    for (const peer of this.#state.peers.values()) {
      const ripe: RecentRumor[] = [];
      for (const rumor of peer.takeAnnouncements()) {
        // The peer would request a superseded rumor in vain, and each request makes a link eager.
        if (!this.#state.store.get(rumor.origin, rumor.seq)) this.#state.recent.heldBy(rumor.key, peer.hubId);
        else if (ctx.now >= rumor.at + this.#state.pacing.headStartMs(this.#state.lean.paceOf(rumor, peer)))
          ripe.push(rumor);
        else this.#announceLater(peer, rumor, ctx.now);
      }
      if (ripe.length > 0) this.#transmitter.announce(peer, ripe, ctx);
    }
  }

  #askForMissing(ctx: Context): void {
    const { missing, peers } = this.#state;
    const timeout = (announcer: HubId): DurationMs =>
      Math.max(MIN_GRAFT_WAIT_MS, 2 * (peers.get(announcer)?.roundTripMs ?? 0)) + unreadMs(ctx);
    const due = missing.due(ctx.now, (id) => this.#covered(id), timeout);
    for (const [announcer, ids] of Map.groupBy(due, (each) => each.announcer)) {
      const peer = peers.get(announcer);
      if (peer) this.#graft(peer, ids, ctx);
    }
  }
}

/** A hub that lags has not read the rumor yet. Each request would bring one more copy, and add to the lag. */
function unreadMs({ health, now }: Context): DurationMs {
  return 2 * health.lagMs(now);
}
