/**
 * Tracks open suspicions. Probes the suspects that this hub must confirm, and declares a suspect failed when its
 * timeout expires.
 */
import type { Context } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { accusersNeeded, confirmersOf } from "./confirmers.ts";
import type { Detector } from "./detector.ts";
import { isLive, type Member } from "./member.ts";
import type { Shared } from "./shared.ts";

/** Added to the tolerated pause, so that a resuming hub has time to send its refutation. */
export const PAUSE_MARGIN_MS: DurationMs = 200;
/** Time allowed for a refutation after enough members have lost their sockets to a hub. */
export const SETTLE_MS: DurationMs = 200;
/** Extra wait for hubs that do not probe the suspect themselves, because a refutation takes longer to reach them. */
export const BYSTANDER_GRACE_MS: DurationMs = 400;
const MIN_EXPIRY_DELAY_MS: DurationMs = 25;
/** Minimum interval between rounds of confirming probes, so that a burst of accusations is handled together. */
const MIN_PROBE_INTERVAL_MS: DurationMs = 50;

export class SuspicionTracker {
  readonly #shared: Shared;
  readonly #detector: Detector;
  readonly #fail: (suspect: HubId, ctx: Context) => void;
  #nextExpiryAt: Millis = Number.POSITIVE_INFINITY;
  #nextProbeAt: Millis = Number.POSITIVE_INFINITY;
  #probedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(shared: Shared, detector: Detector, fail: (suspect: HubId, ctx: Context) => void) {
    this.#shared = shared;
    this.#detector = detector;
    this.#fail = fail;
  }

  nextDeadline(): Millis {
    return Math.min(this.#nextExpiryAt, this.#nextProbeAt);
  }

  /** Called when a suspicion starts or gains a confirmation. */
  suspected(now: Millis): void {
    this.#nextExpiryAt = Math.min(this.#nextExpiryAt, now + MIN_EXPIRY_DELAY_MS);
    this.#nextProbeAt = Math.min(this.#nextProbeAt, Math.max(now, this.#probedAt + MIN_PROBE_INTERVAL_MS));
  }

  tick(ctx: Context): void {
    if (ctx.now >= this.#nextProbeAt) this.#probeSuspects(ctx);
    if (ctx.now >= this.#nextExpiryAt) this.#expire(ctx);
  }

  postpone(byMs: DurationMs): void {
    for (const { suspicion } of this.#shared.roster.suspects()) suspicion?.postpone(byMs);
  }

  /** Returns the suspects whose only accuser is this hub. These suspicions are withdrawn when its isolation ends. */
  unconfirmed(): HubId[] {
    const { roster, selfId } = this.#shared;
    return roster.suspects().flatMap(({ identity, suspicion }) => {
      const accusers = suspicion?.accusers ?? [];
      return accusers.length === 1 && accusers[0] === selfId ? [identity.hubId] : [];
    });
  }

  /**
   * Probes each suspect that this hub must confirm. Either the suspect responds and refutes, or this hub confirms the
   * suspicion.
   */
  #probeSuspects(ctx: Context): void {
    const { roster, selfId, options } = this.#shared;
    const suspects = roster.suspects();
    this.#probedAt = ctx.now;
    for (const { identity } of suspects) {
      if (confirmersOf(identity.hubId, roster).includes(selfId)) this.#detector.check(identity.hubId, false, ctx);
    }
    this.#nextProbeAt = suspects.length > 0 ? ctx.now + options.config.probeIntervalMs : Number.POSITIVE_INFINITY;
  }

  #expire(ctx: Context): void {
    const { now } = ctx;
    this.#nextExpiryAt = Number.POSITIVE_INFINITY;
    for (const suspect of this.#shared.roster.suspects()) {
      const deadline = this.deadlineOf(suspect, now);
      if (deadline <= now) this.#fail(suspect.identity.hubId, ctx);
      else this.#nextExpiryAt = Math.min(this.#nextExpiryAt, Math.max(deadline, now + MIN_EXPIRY_DELAY_MS));
    }
  }

  /**
   * Returns when the member will be declared failed, or Infinity if it is not suspected. New evidence can move the
   * deadline either way.
   */
  deadlineOf({ identity, suspicion, lastHeardAt }: Member, now: Millis): Millis {
    if (!suspicion) return Number.POSITIVE_INFINITY;
    const { roster, selfId, options } = this.#shared;
    const { pauseToleranceMs, suspicionTimeoutMs } = options.config;
    const minMs = pauseToleranceMs + PAUSE_MARGIN_MS;
    const earliest = suspicion.earliestDeadline(minMs, SETTLE_MS);
    if (earliest > now) return earliest;
    const confirmers = confirmersOf(identity.hubId, roster);
    const needed = accusersNeeded(confirmers);
    const bystander = !confirmers.includes(selfId) && !suspicion.has(selfId);
    const grace = bystander ? BYSTANDER_GRACE_MS : 0;
    const maxMs = Math.max(suspicionTimeoutMs, 2 * minMs);
    return suspicion.deadline({
      needed,
      minMs: needed === 1 && this.#isOutnumbered() ? maxMs : minMs + grace,
      maxMs: maxMs + grace,
      settleMs: SETTLE_MS + grace / 2,
      heardAt: lastHeardAt,
    });
  }

  /**
   * True if the silence of all others is better explained by this hub's own network. The hubs of one other region often
   * fail together, so they count as one.
   */
  #isOutnumbered(): boolean {
    const { roster, selfId, options } = this.#shared;
    const others = [...roster.all()].filter(({ identity, state }) => identity.hubId !== selfId && isLive(state));
    const regions = new Set(others.map(({ identity }) => identity.region));
    return others.length > 1 && (regions.size > 1 || regions.has(options.self.region));
  }
}
