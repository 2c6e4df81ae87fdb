/** Limits how many of one service's requests an isolate samples or uses as a trial. */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import { RateLimit } from "../../hub-core/base/time/rate-limit.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Sample } from "../../hub-core/services/traffic/samples.ts";
import type { Target } from "../proxy/candidates.ts";
import { keyOf } from "../proxy/outliers.ts";

const SAMPLES = { perSecond: () => 4, burstMs: 5_000 };
/** One visitor gets at most half of the samples. */
const SAME_VISITOR_MS: DurationMs = 500;
/** The hubs' share of trials suits quiet isolates. A busy one would send hundreds before it hears of the first. */
const TRIALS = { perSecond: () => 1, burstMs: 2_000 };
/** How long and how often an endpoint is passed over before a visitor who would get an error anyway tries it. */
const TURN = { afterMs: 2_000, passed: 3 };
/** A kind of request that has been slow for this long is probably a long poll, and causes no more calls to the hubs. */
const ALARMING_MS: DurationMs = 45_000;
const FORGET_SLOW_MS: DurationMs = 600_000;
const MAX_ENTRIES = 256;

interface Passed {
  readonly since?: Millis;
  readonly times?: number;
  readonly hasServed?: boolean;
}

export class Sampler {
  readonly #samples = new RateLimit(SAMPLES);
  readonly #trials = new RateLimit(TRIALS);
  readonly #passed = new BoundedMap<string, Passed>(MAX_ENTRIES);
  readonly #slow = new BoundedMap<number, { readonly since: Millis; readonly lastAt: Millis }>(MAX_ENTRIES);
  #last = { cluster: "", visitor: "", at: 0 };
  readonly #credits = new BoundedMap<string, number>(MAX_ENTRIES);

  takes(cluster: ClusterId, visitor: string, now: Millis): boolean {
    const last = this.#last;
    if (now - last.at < SAME_VISITOR_MS && last.cluster === cluster && last.visitor === visitor) return false;
    if (this.#samples.take(cluster, now) !== null) return false;
    this.#last = { cluster, visitor, at: now };
    return true;
  }

  /**
   * Whether the request is among this share of the requests. A busy isolate lets them pass at even intervals. The start is
   * random, so that the share also holds for many isolates that see one request each.
   */
  admits(subject: string, share: number): boolean {
    const credit = (this.#credits.get(subject) ?? Math.random()) + Math.min(1, share);
    this.#credits.renew(subject, credit % 1);
    return credit >= 1;
  }

  takesTrial(subject: string, now: Millis): boolean {
    return this.#trials.take(subject, now) === null;
  }

  /** Whether the endpoint gets a request while no endpoint is known to work (PASSIVE-10). */
  hasTurn(target: Target, now: Millis): boolean {
    const { since = now, times = 0, hasServed = false } = this.#passed.get(keyOf(target)) ?? {};
    const isDue = hasServed || (times >= TURN.passed && now - since >= TURN.afterMs);
    this.#passed.set(keyOf(target), isDue ? { since: now } : { since, times: times + 1 });
    return isDue;
  }

  /** A new visitor has gone elsewhere, which brings the endpoint's turn closer. */
  notePassed(target: Target, now: Millis): void {
    const { since = now, times = 0, hasServed = false } = this.#passed.get(keyOf(target)) ?? {};
    this.#passed.set(keyOf(target), { since, times: times + 1, hasServed });
  }

  /** Postpones the turn that would show no more than this request. */
  noteRequest(target: Target): void {
    this.#passed.delete(keyOf(target));
  }

  /** The next turn comes at once. */
  notePassedTrial(target: Target): void {
    this.#passed.set(keyOf(target), { hasServed: true });
  }

  /** Whether a request that has waited unusually long is worth a call to the hubs before one is due. */
  isAlarming({ kind, at }: Sample): boolean {
    const known = this.#slow.get(kind);
    const since = known && at - known.lastAt < FORGET_SLOW_MS ? known.since : at;
    this.#slow.set(kind, { since, lastAt: at });
    return at - since < ALARMING_MS;
  }
}
