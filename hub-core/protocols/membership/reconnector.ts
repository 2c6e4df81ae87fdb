/**
 * Dials a few known hubs at startup, and afterwards one failed or never-reached hub per interval. This ends a partition
 * of any duration soon after the network recovers. If a failed member's link is still open, the member is notified on
 * that link instead. Otherwise both sides could consider each other failed and stay silent forever.
 */
import type { Context } from "../../base/machine/outbox.ts";
import { delayOf } from "../../base/time/backoff.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Neighbours } from "./neighbours.ts";
import { notifySuspect, type Shared } from "./shared.ts";

/** Number of hubs dialled in parallel at startup. */
export const FIRST_DIALS = 3;
const FIRST_BACKOFF_MS: DurationMs = 250;

export class Reconnector {
  readonly #shared: Shared;
  readonly #neighbours: Neighbours;
  #nextAt: Millis = Number.POSITIVE_INFINITY;
  /** Attempts so far. Infinity once the hub has joined, because only a first join is urgent. */
  #attempts = 0;

  constructor(shared: Shared, neighbours: Neighbours) {
    this.#neighbours = neighbours;
    this.#shared = shared;
  }

  nextDeadline(): Millis {
    return this.#nextAt;
  }

  /** Dials the parent and a random sample of the other known hubs, unless the overlay already has neighbours to dial. */
  start(ctx: Context): void {
    if (this.#neighbours.expected().length > 0) return this.schedule(ctx.now);
    const { options } = this.#shared;
    const absent = this.#absent();
    const parent = absent.filter((id) => id === options.self.parent);
    const others = options.random.sample(
      absent.filter((id) => id !== options.self.parent),
      FIRST_DIALS,
    );
    for (const id of [...parent, ...others].slice(0, FIRST_DIALS)) ctx.dial(id);
    this.schedule(ctx.now);
  }

  /**
   * Redials one hub when due. Until this hub has `joined`, the delay backs off exponentially up to the configured
   * interval.
   */
  tick(joined: boolean, ctx: Context): void {
    const { now } = ctx;
    if (now >= this.#nextAt) {
      const { contacts, options } = this.#shared;
      contacts.expire(now - options.config.reclaimAfterMs);
      const id = contacts.next(this.#absent());
      if (id !== undefined) this.#reconnect(id, ctx);
      this.#attempts += 1;
      this.#nextAt = Number.POSITIVE_INFINITY;
    }
    if (joined) this.#attempts = Number.POSITIVE_INFINITY;
    this.schedule(now);
  }

  schedule(now: Millis): void {
    if (this.#nextAt !== Number.POSITIVE_INFINITY || !this.#anyAbsent()) return;
    const { random, config, beat } = this.#shared.options;
    const delayMs = delayOf({ firstMs: FIRST_BACKOFF_MS, longestMs: config.redialIntervalMs }, this.#attempts);
    const at = now + random.jitter(delayMs, 0.2);
    // Early join attempts are urgent, so only the full interval is aligned with the hub's shared wake-up times.
    this.#nextAt = delayMs < config.redialIntervalMs ? at : beat.from(at);
  }

  #reconnect(id: HubId, ctx: Context): void {
    if (this.#shared.links.has(id)) notifySuspect(this.#shared, id, ctx);
    else ctx.dial(id);
  }

  #anyAbsent(): boolean {
    if (this.#shared.roster.counts().failed > 0) return true;
    for (const id of this.#shared.contacts.all()) if (this.#isAbsent(id)) return true;
    return false;
  }

  #absent(): HubId[] {
    const { roster, contacts } = this.#shared;
    const failed = [...roster.all()].filter(({ state }) => state === "failed").map(({ identity }) => identity.hubId);
    const others = this.#neighbours.expected().length > 0 ? this.#neighbours.all() : contacts.all();
    return [...new Set([...failed, ...others])].filter((id) => this.#isAbsent(id));
  }

  #isAbsent(id: HubId): boolean {
    const { roster, links, selfId } = this.#shared;
    const state = roster.get(id)?.state;
    return id !== selfId && (state === "failed" || (state === undefined && !links.has(id)));
  }
}
