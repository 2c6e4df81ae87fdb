/** Limits how many of one service's requests an isolate samples or uses as a trial. */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import { RateLimit } from "../../hub-core/base/time/rate-limit.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { type Sample, TRIALS_APART_MS, WAITING_MARKS_MS } from "../../hub-core/services/traffic/samples.ts";
import type { Target } from "../proxy/candidates.ts";
import { keyOf } from "../proxy/outliers.ts";

const SAMPLES = { perSecond: () => 4, burstMs: 5_000 };
/** How long and how often an endpoint is avoided before a visitor tries it. */
const SUSPECT = { trialAfterMs: 2_000, avoided: 3 };
const SICK = { trialAfterMs: 50_000, avoided: 5 };
/** Each failed trial harms a visitor, and an endpoint that has failed one seldom recovers soon. */
const STILL_SICK = { ...SICK, trialAfterMs: TRIALS_APART_MS };
/** A kind of request that has been slow for this long is probably a long poll, and causes no more calls to the hubs. */
const ALARMING_MS: DurationMs = 45_000;
const FORGET_SLOW_MS: DurationMs = 600_000;
const MAX_ENTRIES = 256;

interface Avoided {
  readonly since?: Millis;
  readonly times?: number;
  readonly hasServed?: boolean;
}

export class Sampler {
  readonly #samples = new RateLimit(SAMPLES);
  readonly #avoided = new BoundedMap<string, Avoided>(MAX_ENTRIES);
  /** The ejected endpoints that have had a trial, and have not passed one. */
  readonly #tried = new BoundedMap<string, true>(MAX_ENTRIES);
  readonly #slow = new BoundedMap<number, { readonly since: Millis; readonly lastAt: Millis }>(MAX_ENTRIES);

  takes(cluster: ClusterId, now: Millis): boolean {
    return this.#samples.take(cluster, now) === null;
  }

  /** Whether a request goes to an endpoint that it would avoid. No request is sent twice, so only this shows a recovery. */
  tries(target: Target, isSuspect: boolean, isTelling: boolean, now: Millis): boolean {
    const key = keyOf(target) + isTelling;
    const { since = now, times = 0, hasServed = false } = this.#avoided.get(key) ?? {};
    if (isSuspect || hasServed) this.#tried.delete(key);
    const { trialAfterMs, avoided } = isSuspect || hasServed ? SUSPECT : this.#tried.get(key) ? STILL_SICK : SICK;
    const isDue = (isSuspect && hasServed) || (times >= avoided && now - since >= trialAfterMs);
    this.#avoided.set(key, isDue ? { since: now } : { since, times: times + 1, hasServed });
    if (isDue && !isSuspect && !hasServed) this.#tried.set(key, true);
    return isDue;
  }

  /** Postpones the trials that would show no more than this request. */
  noteRequest(target: Target, isTelling: boolean): void {
    for (const each of [false, isTelling]) this.#avoided.delete(keyOf(target) + each);
  }

  /** The next trial comes sooner. */
  notePassedTrial(target: Target): void {
    this.#avoided.set(keyOf(target) + true, { hasServed: true });
  }

  /** Whether the sample is worth a call to the hubs before one is due. */
  isAlarming({ result, ms, kind, at }: Sample): boolean {
    if (result === "failed" || result === "cut") return true;
    if (result !== "unanswered" && !(result === "waiting" && ms === WAITING_MARKS_MS[0])) return false;
    const known = this.#slow.get(kind);
    const since = known && at - known.lastAt < FORGET_SLOW_MS ? known.since : at;
    this.#slow.set(kind, { since, lastAt: at });
    return at - since < ALARMING_MS;
  }
}
