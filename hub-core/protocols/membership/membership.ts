/**
 * Group membership and failure detection: SWIM with Lifeguard, over an overlay of bounded degree. README.md lists the
 * parts.
 */

import type { Context, Outbox } from "../../base/machine/outbox.ts";
import { type HubId, type HubIdentity, type Millis, unreachable } from "../../base/types.ts";
import type { Leadership, MemberState } from "../../base/wire/catalog.ts";
import type { Greeted } from "../../base/wire/link-messages.ts";
import type { Coordinate, MemberUpdate, membershipMessages } from "../../base/wire/membership-messages.ts";
import type { Message } from "../../base/wire/messages.ts";
import { Awareness } from "./awareness.ts";
import { BroadcastQueue, MAX_QUEUED } from "./broadcast-queue.ts";
import { Contacts } from "./contacts.ts";
import { Detector } from "./detector.ts";
import { IndirectProber } from "./indirect-prober.ts";
import { Isolation } from "./isolation.ts";
import { LocalMember } from "./local-member.ts";
import { isLive, type Member } from "./member.ts";
import { Merge } from "./merge.ts";
import { Neighbours } from "./neighbours.ts";
import { PeerLink } from "./peer-link.ts";
import { PushPull } from "./push-pull.ts";
import { Reconnector } from "./reconnector.ts";
import { MAX_MEMBERS, Roster } from "./roster.ts";
import { type DialFailure, type MembershipOptions, notifySuspect, piggyback, type Shared } from "./shared.ts";
import { type MembershipStatus, statusOf } from "./status.ts";
import { SuspicionTracker } from "./suspicion-tracker.ts";
import { isPlausible, Vivaldi } from "./vivaldi.ts";

export type MembershipMessage = Extract<Message, { kind: keyof typeof membershipMessages }>;

/** Minimum interval between messages to a member that it is suspected or considered failed. */
const NOTIFY_EVERY_MS = 150;
const ISOLATION_SCORE = 2;
const RECLAIM_EVERY_MS = 60_000;

export class Membership {
  readonly #shared: Shared;
  readonly #own: LocalMember;
  readonly #merge: Merge;
  readonly #detector: Detector;
  readonly #suspicionTracker: SuspicionTracker;
  readonly #indirectProber: IndirectProber;
  readonly #pushPull: PushPull;
  readonly #reconnector: Reconnector;
  readonly #neighbours: Neighbours;
  #reclaimAt: Millis = Number.POSITIVE_INFINITY;
  #now: Millis = 0;
  #pausedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: MembershipOptions) {
    const shared: Shared = {
      options,
      selfId: options.self.hubId,
      leads: { parent: options.self.hubId },
      roster: new Roster(options.maxNeighbours, options.meets),
      links: new Map(),
      contacts: new Contacts(),
      broadcasts: new BroadcastQueue(options.self.hubId, options.config.retransmitMultiplier, options.metrics),
      awareness: new Awareness(),
      isolation: new Isolation(),
      vivaldi: new Vivaldi(options.random),
    };
    this.#shared = shared;
    this.#neighbours = new Neighbours(shared.selfId, shared.roster, options.maxNeighbours);
    this.#own = new LocalMember(shared);
    this.#merge = new Merge(shared, {
      aboutSelf: (update, via, ctx) => this.#own.handleUpdate(update, via, ctx),
      suspected: (now) => this.#suspicionTracker.suspected(now),
      settled: (hub) => this.#detector.drop(hub),
    });
    this.#detector = new Detector(shared, (...accusation) => this.#merge.accuse(...accusation));
    this.#suspicionTracker = new SuspicionTracker(shared, this.#detector, (...verdict) => this.#merge.fail(...verdict));
    this.#indirectProber = new IndirectProber(shared);
    this.#pushPull = new PushPull(shared);
    this.#reconnector = new Reconnector(shared, this.#neighbours);
  }

  // ── Events ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Joins the group through the `known` hubs. Seeds, the parent and children are redialled for as long as this hub
   * runs. `expected` are the members that start together with this hub.
   */
  start(known: readonly HubIdentity[], ctx: Context, expected: readonly HubIdentity[] = []): void {
    const { selfId, contacts, options } = this.#shared;
    for (const hub of known.filter(({ hubId }) => hubId !== selfId)) {
      const kin = hub.hubId === options.self.parent || hub.parent === selfId;
      contacts.add(hub, kin || options.seeds.has(hub.hubId), ctx.now);
    }
    // The parent is alive immediately, because the other hubs join through it.
    const isParent = known.some((hub) => hub.parent === selfId);
    this.#own.become(contacts.size > 0 && !isParent ? "joining" : "alive", ctx);
    this.#neighbours.expect(expected, ctx.now);
    this.#reconnector.start(ctx);
    this.#settle(ctx);
  }

  /** Adds a hub that was discovered outside the protocol. It is redialled for as long as this hub runs. */
  introduce(hub: HubIdentity, ctx: Context): void {
    const { selfId, contacts, roster, links } = this.#shared;
    if (hub.hubId === selfId || this.#own.state === "left") return;
    if (!contacts.add(hub, true, ctx.now)) ctx.log("warn", "contact_dropped", { hub_id: hub.hubId });
    const state = roster.get(hub.hubId)?.state;
    // A parent that returns with a new disk does not know whom to dial.
    const mayBeBack = state === "left" && hub.hubId === this.#shared.options.self.parent;
    if ((state === undefined || mayBeBack) && !links.has(hub.hubId)) ctx.dial(hub.hubId);
    this.#settle(ctx);
  }

  /** Called when the handshake with a peer has completed. */
  linkOpened(met: Greeted, ctx: Context): void {
    const { hub: peer, incarnation, instance } = met;
    this.#detectPause(ctx);
    if (this.#own.state === "left") return;
    const { selfId, links, roster, isolation, options } = this.#shared;
    if (peer.hubId === selfId) return this.#own.met(peer.address, incarnation, instance, ctx);
    detectPeerClone(this.#shared, met, ctx);
    links.set(peer.hubId, new PeerLink(instance, peer));
    if (isolation.linked()) for (const id of this.#suspicionTracker.unconfirmed()) this.#merge.withdraw(id, ctx);
    const known = roster.get(peer.hubId);
    const joining = !known || !isLive(known.state);
    this.#merge.apply({ ...met, kind: "alive", joining, coordinate: null }, null, ctx);
    this.#lifeSign(peer.hubId, ctx);
    if (this.#refuse(peer, ctx)) return this.#settle(ctx);
    this.#notifySuspect(peer.hubId, ctx);
    this.#pushPull.begin(peer.hubId, ctx);
    if (known && isLive(known.state))
      options.metrics.count("membership_links_regained_total", 1, { group: options.group });
    this.#settle(ctx);
  }

  /** Called when the peer refuses a link because it has reached its link limit. */
  linkRefused(peer: HubId, now: Millis): void {
    this.#detector.refused(peer, now);
  }

  /** `expected` is true if the peer sent a goodbye. Any other close triggers an immediate probe. */
  linkClosed(peer: HubId, expected: boolean, ctx: Context): void {
    this.#detectPause(ctx);
    const { links, roster, isolation, awareness, options } = this.#shared;
    if (ctx.connected(peer) || !links.delete(peer) || this.#own.state === "left") return;
    const member = roster.get(peer);
    // Probes in flight were lost with the link, so their timeouts must not count against the peer.
    this.#detector.drop(peer);
    if (!expected && member && isLive(member.state)) {
      if (isolation.closed(links.size, roster.live, ctx.now)) {
        awareness.apply(ISOLATION_SCORE);
        ctx.log("warn", "all_links_lost", { group: options.group });
      }
      this.#detector.check(peer, true, ctx);
    }
    this.#settle(ctx);
  }

  dialFailed(peer: HubId, reason: DialFailure, ctx: Context): void {
    this.#detectPause(ctx);
    if (this.#own.state === "left") return;
    this.#neighbours.dialFailed();
    switch (reason) {
      case "refused":
      case "unreachable":
        this.#indirectProber.unreachable(peer, ctx);
        this.#detector.unreachable(peer, ctx);
        break;
      case "timeout":
        this.#indirectProber.unreachable(peer, ctx);
        break;
      case "unauthorized":
        // The peer is running but rejects our credentials, which is no evidence of a failure.
        break;
      default:
        return unreachable(reason);
    }
    this.#settle(ctx);
  }

  /** Records a valid frame for another protocol as a sign of life from the peer. */
  heard(peer: HubId, ctx: Context): void {
    this.#detectPause(ctx);
    this.#detector.heard(peer, ctx.now);
    this.#notifySuspect(peer, ctx);
  }

  receive(from: HubId, message: MembershipMessage, ctx: Context): void {
    this.#detectPause(ctx);
    if (this.#own.state === "left") return;
    if (message.kind === "join-refused") this.#own.refused(message.limit, ctx);
    if (!this.#shared.links.has(from)) return;
    this.#lifeSign(from, ctx);
    this.#handle(from, message, ctx);
    this.#notifySuspect(from, ctx);
    this.#settle(ctx);
  }

  tick(ctx: Context): void {
    this.#detectPause(ctx);
    if (this.#own.state === "left") return;
    const { refusal } = this.#own;
    if (refusal && ctx.now >= refusal.retryAt) this.#own.retry(ctx);
    this.#indirectProber.tick(ctx);
    this.#detector.tick(ctx);
    this.#suspicionTracker.tick(ctx);
    this.#pushPull.tick(this.#own.state === "joining", ctx);
    this.#reconnector.tick(this.#own.state === "alive", ctx);
    this.#reclaim(ctx);
    this.#settle(ctx);
  }

  /** Returns when `tick` is next due, or Infinity once this hub has left. */
  nextDeadline(): Millis {
    if (this.#own.state === "left") return Number.POSITIVE_INFINITY;
    return Math.min(
      this.#detector.nextDeadline(),
      this.#suspicionTracker.nextDeadline(),
      this.#indirectProber.nextDeadline(),
      this.#pushPull.nextDeadline(),
      this.#reconnector.nextDeadline(),
      this.#shared.broadcasts.nextDeadline(),
      this.#own.refusal?.retryAt ?? Number.POSITIVE_INFINITY,
      this.#reclaimAt,
    );
  }

  /** Leaves the group gracefully: notifies all linked members, and then stops taking part in the protocol. */
  leave(ctx: Context): void {
    if (this.#own.state === "left") return;
    const { broadcasts, links } = this.#shared;
    this.#own.become("left", ctx);
    broadcasts.push(links.keys(), ctx);
    broadcasts.clear();
  }

  /** Announces a new term after this hub was re-elected as acting coordinator. */
  standFor(leadership: Leadership, ctx: Context): void {
    if (this.#own.state === "left") return;
    this.#own.standFor(leadership, ctx);
    this.#settle(ctx);
  }

  /**
   * Makes this hub enforce the capacity for the children of `parent`, which is this hub or the parent that it acts for.
   */
  admitFor(parent: HubId): void {
    this.#shared.leads.parent = parent;
  }

  /** Marks a member as `left` without its consent, and announces that to the group. */
  expel(id: HubId, ctx: Context): void {
    const { incarnation } = this.#shared.roster.get(id) ?? { incarnation: 0 };
    this.#merge.apply({ kind: "left", hubId: id, incarnation }, null, ctx);
  }

  /** Marks a failed former acting coordinator as `left`, so that this hub stops redialling it. */
  excuse(id: HubId, ctx: Context): void {
    if (this.#shared.roster.get(id)?.state === "failed") this.#merge.excuse(id, ctx);
  }

  /** Pings a linked peer out of turn. Its answer shows in `linked`. */
  ping(id: HubId, ctx: Context): void {
    if (this.#shared.links.has(id)) this.#detector.ping(id, ctx);
  }

  /** Sets this group's share of the hub's link budget. The share changes as the hub's other group grows. */
  setMaxNeighbours(maxNeighbours: number): void {
    this.#neighbours.setMax(maxNeighbours);
  }

  /** Returns true if the neighbours may have changed although no member has. */
  reviewNeighbours(now: Millis): boolean {
    return this.#neighbours.review(now);
  }

  // ── Queries ────────────────────────────────────────────────────────────────────────────────────────────────────────

  member(id: HubId): Member | undefined {
    return this.#shared.roster.get(id);
  }

  /** Returns all members, including this hub. */
  members(): readonly Member[] {
    return [...this.#shared.roster.all()];
  }

  /** When the last pause ended that was long enough to matter for this group. */
  get pausedAt(): Millis {
    return this.#pausedAt;
  }

  get version(): number {
    return this.#shared.roster.version;
  }

  counts(): Record<MemberState, number> {
    return this.#shared.roster.counts();
  }

  /** The number of hubs among which the neighbours are chosen, including this one. */
  overlaySize(): number {
    return this.#shared.roster.live + this.#neighbours.expected().length;
  }

  /** Returns the members to which this hub should keep a link open. */
  neighbours(): readonly HubId[] {
    return this.#own.state === "left" || this.#own.refusal !== null ? [] : this.#neighbours.all();
  }

  backbone(): ReadonlyMap<HubId, readonly HubId[]> {
    return this.#shared.roster.overlay.backbone();
  }

  /**
   * Returns the time of the last sign of life from any other member. Null if there is no other member or all have left.
   */
  lastHeardAt(): Millis | null {
    const { roster, selfId } = this.#shared;
    let latest: Millis | null = null;
    for (const { identity, state, lastHeardAt } of roster.all()) {
      if (identity.hubId !== selfId && state !== "left") latest = Math.max(latest ?? lastHeardAt, lastHeardAt);
    }
    return latest;
  }

  /** Unlike `lastHeardAt`, this counts neither reports of other members nor the end of a pause. */
  get heardOtherRegionAt(): Millis {
    return this.#detector.heardOtherRegionAt;
  }

  linked(): readonly Readonly<Pick<PeerLink, "identity" | "reachedAt">>[] {
    return [...this.#shared.links.values()];
  }

  linkQuality(id: HubId): Readonly<Record<"rttMs" | "latestMs" | "loss", number>> | undefined {
    const { leastMs = null, latestMs = 0, loss = 0 } = this.#shared.links.get(id)?.quality ?? {};
    return leastMs === null ? undefined : { rttMs: leastMs, latestMs, loss };
  }

  /** `now` defaults to the time of the last event. A group of one hub may never have had one. */
  status(now: Millis = this.#now): MembershipStatus {
    const maxima = { members: MAX_MEMBERS, neighbours: this.#neighbours.max, queuedUpdates: MAX_QUEUED };
    return statusOf(this.#shared, this.#own, this.#suspicionTracker, this.neighbours(), maxima, now);
  }

  // ── Internals ──────────────────────────────────────────────────────────────────────────────────────────────────────

  #handle(from: HubId, message: MembershipMessage, ctx: Context): void {
    const { now } = ctx;
    switch (message.kind) {
      case "ping":
        this.#locate(from, message.coordinate);
        this.#applyUpdates(message.updates, from, ctx);
        ctx.send(from, { kind: "ack", seq: message.seq, ...piggyback(this.#shared, from, now) });
        return;
      case "ack":
        this.#locate(from, message.coordinate);
        this.#detector.answered(from, message.seq, now);
        return this.#applyUpdates(message.updates, from, ctx);
      case "ping-request":
        return this.#indirectProber.requested(from, message.seq, message.target, ctx);
      case "relayed":
        return this.#detector.relayed(message.seq, message.heard, now);
      case "news":
        return this.#applyUpdates(message.updates, from, ctx);
      case "view-digest":
        if (this.#pushPull.digestReceived(from, message.digest, message.answer, ctx)) this.#joined(ctx);
        return;
      case "view":
        for (const update of message.members) this.#merge.applyFromView(update, from, ctx);
        if (message.last) this.#joined(ctx);
        return;
      case "join-refused":
        return;
      default:
        return unreachable(message);
    }
  }

  #applyUpdates(updates: readonly MemberUpdate[], from: HubId, ctx: Context): void {
    for (const update of updates) this.#merge.apply(update, from, ctx);
  }

  /** Moves from `joining` to `alive` after the first push/pull. */
  #joined(ctx: Context): void {
    if (this.#own.state === "joining" && this.#own.refusal === null) this.#own.become("alive", ctx);
  }

  #locate(peer: HubId, coordinate: Coordinate | null): void {
    if (coordinate && isPlausible(coordinate)) this.#shared.roster.locate(peer, coordinate);
  }

  #lifeSign(peer: HubId, ctx: Context): void {
    this.#detector.heard(peer, ctx.now);
    this.#indirectProber.heard(peer, ctx);
  }

  /** Notifies the peer that it is suspected or considered failed, so that it can refute that. Rate-limited. */
  #notifySuspect(peer: HubId, ctx: Context): void {
    const link = this.#shared.links.get(peer);
    if (link && ctx.now - link.notifiedAt >= NOTIFY_EVERY_MS) notifySuspect(this.#shared, peer, ctx);
  }

  #refuse(peer: HubIdentity, out: Outbox): boolean {
    const { roster, links, options } = this.#shared;
    const state = roster.get(peer.hubId)?.state;
    if ((state !== undefined && isLive(state)) || !this.#merge.isFull(peer)) return false;
    out.send(peer.hubId, { kind: "join-refused", code: "capacity_exhausted", limit: options.capacity });
    links.delete(peer.hubId);
    return true;
  }

  /**
   * Detects that this hub was paused. Pending probes are then dropped and suspicions postponed, so that no peer is
   * blamed for the gap.
   */
  #detectPause({ now, health }: Context): void {
    const { roster, awareness, options } = this.#shared;
    const { endedAt, ms: gapMs } = health.lastPause;
    this.#now = Math.max(this.#now, now);
    if (endedAt === this.#pausedAt || gapMs <= 2 * options.config.probeIntervalMs) return;
    this.#pausedAt = endedAt;
    options.metrics.count("membership_pauses_total", 1, { group: options.group });
    awareness.apply(1);
    for (const { identity } of roster.all()) roster.heard(identity.hubId, now);
    this.#detector.reset(now);
    this.#indirectProber.stop();
    this.#suspicionTracker.postpone(gapMs + 2 * options.config.probeIntervalMs);
  }

  #reclaim(ctx: Context): void {
    if (ctx.now < this.#reclaimAt) return;
    this.#reclaimAt = Number.POSITIVE_INFINITY;
    this.#merge.reclaim(ctx.now - this.#shared.options.config.reclaimAfterMs, ctx);
  }

  /** Runs after every event. Sends queued updates and arms the timers. */
  #settle(ctx: Context): void {
    const { now } = ctx;
    const { broadcasts, links, roster, options } = this.#shared;
    broadcasts.flush(links.keys(), ctx);
    if (this.#reclaimAt === Number.POSITIVE_INFINITY && roster.size > roster.live)
      this.#reclaimAt = now + Math.max(1_000, Math.min(RECLAIM_EVERY_MS, options.config.reclaimAfterMs / 10));
    this.#detector.schedule(now);
    this.#pushPull.schedule(this.#own.state === "joining", now);
    this.#reconnector.schedule(now);
  }
}

/**
 * Detects a cloned peer: a hello carries a new instance id while the linked instance was active too recently to have
 * restarted.
 */
function detectPeerClone(
  { links, roster, options }: Shared,
  { hub: { hubId }, incarnation, instance }: Greeted,
  ctx: Context,
): void {
  const link = links.get(hubId);
  const lively =
    ctx.now - (roster.get(hubId)?.lastHeardAt ?? Number.NEGATIVE_INFINITY) < options.config.probeIntervalMs;
  if (!link || link.instance === instance || !lively) return;
  options.metrics.count("membership_clones_total", 1, { group: options.group });
  ctx.log("warn", "peer_clone_detected", { group: options.group, hub_id: hubId, incarnation });
}
