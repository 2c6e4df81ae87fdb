/**
 * The failure detector (SWIM §4.3). A hub probes its successor on the first ring after one interval of silence. Every
 * second interval, it also probes the neighbour that has been silent longest. An unresponsive member is probed again,
 * then indirectly, and then suspected. Any frame from the member counts as an ack.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { isLive } from "./member.ts";
import { MAX_MEMBERS } from "./roster.ts";
import { type Accuse, piggyback, type Shared } from "./shared.ts";

export const MAX_CHECKS = 64;
const MAX_PINGS = 256;
/** Time budget for all attempts of one probe. Slower links get fewer attempts. */
const CHECK_BUDGET_MS: DurationMs = 1_200;
const MOST_ATTEMPTS = 4;
const ROTATION_INTERVALS = 2;
const CONFIRMING_ATTEMPTS = 2;
/**
 * A link is probed at least this often to refresh its round-trip time, even if the peer's traffic already proves
 * liveness.
 */
const RTT_STALE_MS: DurationMs = 20_000;
const RTT_STALE_INTERVALS = 10;
/** Probe timeout for a member without a link. It covers a dial and handshake, or an indirect probe. */
const UNLINKED_TIMEOUT_MS: DurationMs = 500;
/** Hibernating hubs wake at the same beat and may share a thread, so an answer may wait this long for each member. */
const WAKE_MS: DurationMs = 150;
/** Time that the link layer gets to connect a neighbour before the detector probes it. */
const UNLINKED_GRACE_MS: DurationMs = 2_000;
/** A peer that refused a link is not probed for this long. Its linked members monitor it instead. */
const REFUSAL_HOLDS_MS: DurationMs = 600_000;
/** Round trips above this are discarded, because they indicate a stalled process rather than network latency. */
const RTT_IGNORED_MS: DurationMs = 2_000;

interface Check {
  /**
   * True for a routine probe or a lost link, which escalate to indirect probes. False when confirming an existing
   * suspicion.
   */
  readonly thorough: boolean;
  /** When the first ack was due. The target's silence is measured from this time. */
  since: Millis;
  attempts: number;
  readonly limit: number;
  nextAt: Millis;
  /** Number of responses (ack or nack) to indirect probes. */
  reported: number;
}

export class Detector {
  readonly #shared: Shared;
  readonly #accuse: Accuse;
  readonly #checks = new Map<HubId, Check>();
  /** Unanswered pings by sequence number. The oldest is evicted at `MAX_PINGS`. */
  readonly #pings = new BoundedMap<
    number,
    { readonly target: HubId; readonly sentAt: Millis; readonly indirect: boolean }
  >(MAX_PINGS);
  /** Neighbours that refused a link because they are at their limit, with the time of the refusal. */
  readonly #refused = new Map<HubId, Millis>();
  #seq = 0;
  #nextProbeAt: Millis = Number.POSITIVE_INFINITY;
  #watched: { readonly version: number; readonly id: HubId | undefined } = { version: -1, id: undefined };
  #heardAnyoneAt: Millis = Number.NEGATIVE_INFINITY;
  heardOtherRegionAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(shared: Shared, accuse: Accuse) {
    this.#shared = shared;
    this.#accuse = accuse;
  }

  get checks(): number {
    return this.#checks.size;
  }

  nextDeadline(): Millis {
    let next = Math.min(this.#nextProbeAt, this.#watchAt());
    for (const check of this.#checks.values()) next = Math.min(next, check.nextAt);
    return next;
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    for (const [target, check] of this.#checks) if (check.nextAt <= now) this.#advance(target, check, ctx);
    if (now >= this.#watchAt() && this.#watched.id !== undefined) this.check(this.#watched.id, true, ctx);
    if (now >= this.#nextProbeAt) {
      this.#probe(ctx);
      this.#nextProbeAt = this.#nextTurn(now);
    }
    this.schedule(now);
  }

  /** Keeps the probe timer running while the group has another live member. */
  schedule(now: Millis): void {
    const idle = this.#shared.roster.live <= 1;
    if (idle) this.#nextProbeAt = Number.POSITIVE_INFINITY;
    else if (this.#nextProbeAt === Number.POSITIVE_INFINITY) this.#nextProbeAt = this.#nextTurn(now);
  }

  /** Records a sign of life from the peer: any frame, or a successful indirect probe. */
  heard(peer: HubId, now: Millis): void {
    this.#heardAnyoneAt = now;
    this.#shared.roster.heard(peer, now);
    const { roster, selfId } = this.#shared;
    const region = roster.get(peer)?.identity.region;
    if (region !== undefined && region !== roster.get(selfId)?.identity.region) this.heardOtherRegionAt = now;
    this.#checks.delete(peer);
  }

  answered(from: HubId, seq: number, now: Millis): void {
    const ping = this.#pings.get(seq);
    if (!ping || ping.indirect || ping.target !== from) return;
    this.#pings.delete(seq);
    const { awareness, links, roster, vivaldi, options } = this.#shared;
    awareness.apply(-1);
    options.metrics.count("membership_probes_total", 1, { result: "answered" });
    const rtt = now - ping.sentAt;
    const link = links.get(from);
    if (link) link.reachedAt = ping.sentAt;
    if (!link || rtt > RTT_IGNORED_MS) return;
    const median = link.quality.answered(rtt, now);
    const coordinate = roster.get(from)?.coordinate;
    if (coordinate) vivaldi.observe(coordinate, median);
  }

  /** Handles the result of an indirect probe. */
  relayed(seq: number, heard: boolean, now: Millis): void {
    const ping = this.#pings.get(seq);
    if (!ping?.indirect) return;
    const check = this.#checks.get(ping.target);
    if (check) check.reported += 1;
    if (heard) this.heard(ping.target, now);
  }

  /** Starts probing `target`. If there is no link, it dials the target and probes indirectly at the same time. */
  check(target: HubId, thorough: boolean, ctx: Context): void {
    if (!this.#canCheck(target)) return;
    const affordable = Math.floor(CHECK_BUDGET_MS / this.#timeout(target));
    const limit = thorough ? Math.min(MOST_ATTEMPTS, Math.max(CONFIRMING_ATTEMPTS, affordable)) : CONFIRMING_ATTEMPTS;
    const since = ctx.now + (this.#shared.links.get(target)?.quality.rttMs ?? 0);
    const check: Check = { thorough, since, attempts: 0, limit, nextAt: ctx.now, reported: 0 };
    this.#checks.set(target, check);
    this.#advance(target, check, ctx);
  }

  /** Suspects `target` after a redial was refused or could not reach it. */
  unreachable(target: HubId, ctx: Context): void {
    const since = this.#checks.get(target)?.since ?? ctx.now;
    this.#accuse(target, "closed", since, ctx);
  }

  drop(target: HubId): void {
    this.#checks.delete(target);
  }

  refused(peer: HubId, now: Millis): void {
    if (this.#refused.size >= MAX_MEMBERS) this.#refused.clear();
    this.#refused.set(peer, now);
  }

  /** Discards pending probes after this hub was paused, because their timeouts say nothing about the targets. */
  reset(now: Millis): void {
    this.#checks.clear();
    this.#pings.clear();
    if (this.#nextProbeAt !== Number.POSITIVE_INFINITY) this.#nextProbeAt = now;
  }

  #probe(ctx: Context): void {
    const target = this.#longestUnmeasured(ctx.now) ?? this.#longestUnheard(ctx.now);
    if (target !== undefined) this.check(target, true, ctx);
  }

  /**
   * Returns the neighbour that has been silent longest, or undefined if all of them sent something within the probe
   * interval.
   */
  #longestUnheard(now: Millis): HubId | undefined {
    const { links, roster, selfId, options } = this.#shared;
    let chosen: HubId | undefined;
    let oldest = now - options.config.probeIntervalMs;
    for (const id of new Set([...links.keys(), ...roster.overlay.neighboursOf(selfId)])) {
      const member = roster.get(id);
      if (!member || !isLive(member.state) || member.state === "suspect" || this.#checks.has(id)) continue;
      if (!links.has(id) && (now - member.lastHeardAt < UNLINKED_GRACE_MS || this.#hasRefused(id, now))) continue;
      if (member.lastHeardAt < oldest || (chosen === undefined && member.lastHeardAt === oldest)) {
        oldest = member.lastHeardAt;
        chosen = id;
      }
    }
    return chosen;
  }

  #hasRefused(id: HubId, now: Millis): boolean {
    const at = this.#refused.get(id);
    if (at === undefined || now - at < REFUSAL_HOLDS_MS) return at !== undefined;
    this.#refused.delete(id);
    return false;
  }

  #longestUnmeasured(now: Millis): HubId | undefined {
    let chosen: HubId | undefined;
    let oldest = now - Math.max(RTT_STALE_MS, RTT_STALE_INTERVALS * this.#shared.options.config.probeIntervalMs);
    for (const [id, link] of this.#shared.links) {
      if (link.quality.sampledAt >= oldest || this.#checks.has(id)) continue;
      oldest = link.quality.sampledAt;
      chosen = id;
    }
    return chosen;
  }

  #advance(target: HubId, check: Check, ctx: Context): void {
    const member = this.#shared.roster.get(target);
    if (!member || !isLive(member.state)) {
      this.#checks.delete(target);
      return;
    }
    const link = this.#shared.links.get(target);
    const linked = link !== undefined && ctx.connected(target);
    if (check.attempts > 0) link?.quality.lost();
    if (check.attempts >= check.limit) return this.#conclude(target, check, ctx);
    if (linked) this.ping(target, ctx);
    else ctx.dial(target);
    const helpersFrom = check.thorough ? Math.max(1, check.limit - 2) : Number.POSITIVE_INFINITY;
    if (!linked || check.attempts >= helpersFrom) this.#askHelpers(target, ctx);
    check.attempts += 1;
    check.nextAt = ctx.now + this.#timeout(target);
  }

  #conclude(target: HubId, check: Check, ctx: Context): void {
    const { awareness, options } = this.#shared;
    options.metrics.count("membership_probes_total", 1, { result: "unanswered" });
    // Lifeguard's missed nacks: if no other member responded either, the fault is probably local.
    if (check.reported === 0 && this.#heardAnyoneAt < check.since) awareness.apply(1);
    const { since } = check;
    // Keep probing the suspect once per interval. It may still respond, and it must learn of the suspicion to refute
    // it.
    check.attempts = 0;
    check.nextAt = this.#afterInterval(ctx.now, 1);
    this.#accuse(target, "silence", since, ctx);
  }

  ping(target: HubId, ctx: Context): void {
    const seq = this.#ask(target, false, ctx.now);
    ctx.send(target, { kind: "ping", seq, ...piggyback(this.#shared, target, ctx.now) });
  }

  /** Sends indirect probes. The target's overlay neighbours are preferred, because they probably have a link to it. */
  #askHelpers(target: HubId, ctx: Context): void {
    const { links, roster, options } = this.#shared;
    const near = new Set(roster.overlay.neighboursOf(target));
    const well = [...links.keys()].filter((id) => {
      const state = roster.get(id)?.state;
      return id !== target && (state === "alive" || state === "joining");
    });
    const shuffled = options.random.shuffle(well);
    const ranked = [...shuffled.filter((id) => near.has(id)), ...shuffled.filter((id) => !near.has(id))];
    for (const helper of ranked.slice(0, options.config.indirectProbes)) {
      const seq = this.#ask(target, true, ctx.now);
      ctx.send(helper, { kind: "ping-request", seq, target });
    }
  }

  #ask(target: HubId, indirect: boolean, now: Millis): number {
    this.#seq += 1;
    this.#pings.set(this.#seq, { target, sentAt: now, indirect });
    return this.#seq;
  }

  #timeout(target: HubId): DurationMs {
    const { links, awareness, roster, options } = this.#shared;
    const { probeTimeoutMs } = options.config;
    const timeout =
      links.get(target)?.quality.timeoutMs(probeTimeoutMs) ?? Math.min(UNLINKED_TIMEOUT_MS, probeTimeoutMs);
    const crowdMs = options.beat.rests ? Math.min(probeTimeoutMs, WAKE_MS * roster.live) : 0;
    return Math.max(timeout, crowdMs) * awareness.multiplier;
  }

  #afterInterval(now: Millis, intervals: number): Millis {
    const { options, awareness } = this.#shared;
    return now + intervals * options.random.jitter(options.config.probeIntervalMs, 0.05) * awareness.multiplier;
  }

  #nextTurn(now: Millis): Millis {
    return this.#shared.options.beat.from(this.#afterInterval(now, ROTATION_INTERVALS));
  }

  #canCheck(target: HubId): boolean {
    return !this.#checks.has(target) && this.#checks.size < MAX_CHECKS;
  }

  /**
   * Returns when the ring successor will have been silent for one interval. Without a link, the regular probe rotation
   * covers it instead.
   */
  #watchAt(): Millis {
    const { roster, links, selfId, awareness, options } = this.#shared;
    if (this.#watched.version !== roster.version) {
      this.#watched = { version: roster.version, id: roster.overlay.successorOf(selfId) };
    }
    const { id } = this.#watched;
    const member = id === undefined ? undefined : roster.get(id);
    if (id === undefined || !member || member.state === "suspect" || !links.has(id) || !this.#canCheck(id)) {
      return Number.POSITIVE_INFINITY;
    }
    return options.beat.from(member.lastHeardAt + options.config.probeIntervalMs * awareness.multiplier);
  }
}
