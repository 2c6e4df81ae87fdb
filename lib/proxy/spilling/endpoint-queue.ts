/**
 * One endpoint's queue, as a proxy sees it: its open requests, their times, and how many it takes without a wait
 * (SPILL-11, SPILL-12). The limit is a window that follows the delay, as in TCP Vegas.
 */
import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";

/** The limit grows while answers take at most this much longer than they should. Otherwise it shrinks. */
const ACCEPTED_WAIT_MS: DurationMs = 200;
/** A limit that shrinks leaves this wait, which keeps the workers busy. */
export const AIMED_WAIT_MS: DurationMs = 150;
/** After this time without a wait, the limit doubles with each round trip. */
const RECOVERED_MS: DurationMs = 15_000;
/** An overtaken request that takes this many times as long as the others is a slow page or a long poll. */
const UNLIKE = 2.5;
/** The average time covers half of the open requests, and at least this many answers. */
const LEAST_AVERAGED = 6;
/** The average loses its weight over a pause of this length, so that a quiet proxy learns from single answers. */
const FADES_MS: DurationMs = 3_000;
/** About half of the 503s that have another cause come while many requests are open, so a few prove nothing. */
const REFUSALS = { likely: 4, sure: 32 };
const AFTER_REFUSAL = 0.85;
const PLACES_AVERAGED = 200;
const LEAST_LIMIT = 0.05;
const MAX_OPEN = 10_000;
/** Shorter times count as about equal in an average. */
const SHORT_MS: DurationMs = 250;

/** A step of a moving average. It is geometric, so that one very slow page changes it little. */
export function blend(meanMs: DurationMs, ms: DurationMs, weight: number): DurationMs {
  return (meanMs + SHORT_MS) * ((ms + SHORT_MS) / (meanMs + SHORT_MS)) ** weight - SHORT_MS;
}

export interface Entry {
  readonly at: Millis;
  /** The number of open requests when this one was sent, including itself. */
  readonly place: number;
  readonly pauseMs: DurationMs;
}

export class EndpointQueue {
  /** Below 1, the endpoint is too slow even for one request. */
  limit = 1;
  meanMs: DurationMs = 0;
  /** The average time of the requests that had no other of this proxy before them. */
  aloneMs: DurationMs = 0;
  sentAt: Millis = -Infinity;
  /** The requests that no later one has overtaken, oldest first. The others evidently wait in no queue. */
  readonly #open = new BoundedMap<Entry, true>(MAX_OPEN);
  #answers = 0;
  #meanPlace = 0;
  #refusals = 0;
  #failedAt: Millis = -Infinity;
  #answeredAt: Millis = -Infinity;
  #waitedAt: Millis = -Infinity;

  /** The part of the limit that one more request would fill. */
  get fullness(): number {
    return (this.#open.size + 1) / this.limit;
  }

  /** Forgets what is out of date after a long pause. A Worker does not see the end of a cancelled request. */
  reopen(limit: number): void {
    this.#open.clear();
    this.limit = limit;
  }

  enter(now: Millis): Entry {
    const entry = { at: now, place: this.#open.size + 1, pauseMs: now - Math.max(this.sentAt, this.#answeredAt) };
    this.#open.set(entry, true);
    this.sentAt = now;
    return entry;
  }

  /** Ends a request whose time says nothing about the queue. */
  drop(entry: Entry): void {
    this.#open.delete(entry);
  }

  /** Without a queue, the request would take `dueMs`. Returns false if its time says nothing about the queue. */
  answer(entry: Entry, dueMs: DurationMs, now: Millis): boolean {
    const tookMs = Math.max(0, now - entry.at);
    if (this.#open.has(entry)) {
      for (const earlier of this.#open.keys()) if (this.#open.delete(earlier) && earlier === entry) break;
    } else if (tookMs > UNLIKE * this.meanMs) return false;
    this.#answers += 1;
    this.#answeredAt = now;
    const averaged = Math.min(this.#answers, Math.max(LEAST_AVERAGED, Math.min(entry.place, this.limit) / 2));
    const weight = Math.max(1 / averaged, 1 - Math.exp(-entry.pauseMs / FADES_MS));
    this.meanMs = blend(this.meanMs, tookMs, weight);
    if (entry.place === 1) this.aloneMs = blend(this.aloneMs, tookMs, weight);
    this.#meanPlace += (entry.place - this.#meanPlace) / Math.min(this.#answers, PLACES_AVERAGED);
    this.#refusals -= this.#refusals / PLACES_AVERAGED;
    const acceptedMs = dueMs + ACCEPTED_WAIT_MS;
    const isPrompt = tookMs <= acceptedMs;
    if (this.meanMs > acceptedMs) {
      this.#waitedAt = now;
      if (!isPrompt) this.shrink(entry, dueMs, weight / 2);
    } else {
      const slack = Math.min(1, acceptedMs / Math.max(1, this.meanMs) - 1);
      const recovery = (since: Millis): number => Math.min(1, (now - since) / RECOVERED_MS) ** 2;
      const step = (slack / 2 + recovery(this.#waitedAt)) * recovery(this.#failedAt);
      // An answer says nothing about a load far above its own.
      this.limit = Math.max(this.limit, Math.min(3 * entry.place, this.limit + step));
    }
    if (isPrompt) this.limit = Math.max(1, this.limit);
    return true;
  }

  /** Lowers the limit towards the number of requests that the endpoint answers in time, by Little's law. */
  shrink({ place }: Entry, dueMs: DurationMs, weight: number): void {
    const fitting = Math.max(LEAST_LIMIT, (place * (dueMs + AIMED_WAIT_MS)) / this.meanMs);
    this.limit -= weight * Math.max(0, this.limit - fitting);
  }

  /** An endpoint that fails quickly has no open requests, and would otherwise look idle. */
  fail(now: Millis): void {
    this.limit /= 2;
    this.#failedAt = now;
  }

  /** Notes a 503. Returns how sure it is that those come when most requests are open, so that the endpoint's queue is short. */
  refuse({ place }: Entry, now: Millis): "sure" | "likely" | null {
    const isServing = now - this.#answeredAt < this.meanMs + ACCEPTED_WAIT_MS;
    const isCrowded = isServing && place > Math.max(2, this.#meanPlace);
    const weight = !isCrowded ? -2 : place > this.#meanPlace + 1 + Math.sqrt(this.#meanPlace) ? 3 : 1;
    this.#refusals = Math.max(0, Math.min(REFUSALS.sure, this.#refusals + weight));
    if (this.#refusals < REFUSALS.likely) return null;
    if (isCrowded) this.limit = Math.min(this.limit, place * AFTER_REFUSAL);
    this.#failedAt = now;
    return this.#refusals === REFUSALS.sure ? "sure" : "likely";
  }
}
