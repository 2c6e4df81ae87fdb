/**
 * This hub's own membership state. Refutes suspicions, detects clones with the same hub id, and handles a refused join.
 */
import type { Context } from "../../base/machine/outbox.ts";
import { type DurationMs, type HubId, type Millis, unreachable } from "../../base/types.ts";
import type { Leadership, MemberState } from "../../base/wire/catalog.ts";
import type { MemberUpdate } from "../../base/wire/membership-messages.ts";
import { announcementOf, type Shared } from "./shared.ts";

/**
 * Minimum interval between reactions to a clone. Without it, two instances with one id would raise their incarnations
 * in a tight loop.
 */
const CLONE_NOTICE_MS: DurationMs = 10_000;
const REPEAT_MS: DurationMs = 100;
export const RETRY_AFTER_REFUSAL_MS: DurationMs = 30_000;

export interface Refusal {
  readonly code: "capacity_exhausted";
  readonly limit: number;
  readonly at: Millis;
  readonly retryAt: Millis;
}

export class LocalMember {
  readonly #shared: Shared;
  #incarnation: number;
  #state: MemberState;
  #standsIn: Leadership | null;
  #refusal: Refusal | null = null;
  #cloneNoticedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(shared: Shared) {
    this.#shared = shared;
    this.#incarnation = shared.options.incarnation;
    this.#state = "joining";
    this.#standsIn = shared.options.standsIn;
  }

  get state(): MemberState {
    return this.#state;
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  get refusal(): Refusal | null {
    return this.#refusal;
  }

  /** Sets this hub's state and broadcasts it. */
  become(state: MemberState, ctx: Context): void {
    const { now } = ctx;
    const { roster, options, selfId, broadcasts } = this.#shared;
    const from = roster.get(selfId)?.state ?? null;
    this.#state = state;
    const { self, instance, group } = options;
    roster.put({ identity: self, incarnation: this.#incarnation, instance, state, standsIn: this.#standsIn }, now);
    const update = announcementOf(this.#shared, selfId);
    if (update) broadcasts.announce(update, now, null, now);
    if (from === state) return;
    ctx.notify({ kind: "member-changed", group, hub: self, incarnation: this.#incarnation, from, to: state });
  }

  /**
   * Announces a new term as acting coordinator. The incarnation is raised so that the update overrides the previous
   * one.
   */
  standFor(leadership: Leadership, ctx: Context): void {
    this.#standsIn = leadership;
    this.#raise(this.#incarnation + 1, ctx);
  }

  /** Handles an update about this hub from another member. */
  handleUpdate(update: MemberUpdate, via: HubId | null, ctx: Context): void {
    if (this.#state === "left") return;
    const { incarnation } = update;
    switch (update.kind) {
      case "alive":
        if (update.instance !== this.#shared.options.instance) this.#otherRun(update, ctx);
        else if (incarnation > this.#incarnation) this.#adopt(incarnation, ctx);
        return;
      case "suspect":
      case "failed":
      case "left":
        if (incarnation >= this.#incarnation) this.#refute(update.kind, incarnation, ctx);
        else if (via !== null) this.#repeatTo(via, ctx);
        return;
      case "refused":
        if (incarnation >= this.#incarnation) this.refused(update.limit, ctx);
        return;
      default:
        return unreachable(update);
    }
  }

  /** Handles a hello from a peer that uses this hub's id. */
  met(address: string, incarnation: number, instance: number, ctx: Context): void {
    if (instance !== this.#shared.options.instance && incarnation >= this.#incarnation) this.#noticeClone(address, ctx);
  }

  refused(limit: number, ctx: Context): void {
    if (this.#refusal !== null) return;
    const { options } = this.#shared;
    const retryAt = ctx.now + options.random.jitter(RETRY_AFTER_REFUSAL_MS, 0.2);
    this.#refusal = { code: "capacity_exhausted", limit, at: ctx.now, retryAt };
    this.become("joining", ctx);
    ctx.log("error", "join_refused_by_parent", { group: options.group, code: "capacity_exhausted", limit });
  }

  /** Retries a refused join with a new incarnation, because the refused one is recorded as `left`. */
  retry(ctx: Context): void {
    this.#refusal = null;
    this.#raise(this.#incarnation + 1, ctx);
  }

  #refute(claim: "suspect" | "failed" | "left", incarnation: number, ctx: Context): void {
    const { awareness, options } = this.#shared;
    awareness.apply(1);
    options.metrics.count("membership_refutations_total", 1, { group: options.group });
    ctx.log("info", "refuted", { group: options.group, claim, incarnation });
    this.#raise(incarnation + 1, ctx);
  }

  #raise(atLeast: number, ctx: Context): void {
    this.#adopt(this.#shared.options.raiseIncarnation(atLeast), ctx);
  }

  #adopt(incarnation: number, ctx: Context): void {
    this.#incarnation = incarnation;
    this.become(this.#state, ctx);
  }

  #otherRun(update: Extract<MemberUpdate, { kind: "alive" }>, ctx: Context): void {
    if (update.incarnation < this.#incarnation || !this.#noticeClone(update.hub.address, ctx)) return;
    // The update may be our own, from before a storage loss. Exceed its incarnation, or the group will ignore this
    // instance.
    if (update.incarnation > this.#incarnation) this.#raise(update.incarnation + 1, ctx);
  }

  #noticeClone(address: string, ctx: Context): boolean {
    if (ctx.now - this.#cloneNoticedAt < CLONE_NOTICE_MS) return false;
    this.#cloneNoticedAt = ctx.now;
    const { options, selfId } = this.#shared;
    options.metrics.count("membership_clones_total", 1, { group: options.group });
    ctx.log("warn", "clone_detected", { group: options.group, hub_id: selfId, address });
    ctx.notify({ kind: "clone-detected", group: options.group, address });
    return true;
  }

  /** Resends our refutation to a peer that has evidently missed it. */
  #repeatTo(peer: HubId, ctx: Context): void {
    const link = this.#shared.links.get(peer);
    const update = announcementOf(this.#shared, this.#shared.selfId);
    if (!link || !update || ctx.now - link.notifiedAt < REPEAT_MS) return;
    link.notifiedAt = ctx.now;
    ctx.send(peer, { kind: "news", updates: [update] });
  }
}
