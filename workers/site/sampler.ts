/** Limits how many of one service's requests an isolate samples, repeats for a comparison, or uses as a trial. */
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { type Sample, WAITING_MARKS_MS } from "../../hub-core/sites/traffic/samples.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { keyOf } from "../../lib/proxy/outliers.ts";

const SAMPLES = { everyMs: 250, burstMs: 5_000 };
/** The pause between comparisons, and how long and how often an endpoint is avoided before a visitor tries it. */
const SUSPECT = { compareEveryMs: 500, trialAfterMs: 2_000, avoided: 3 };
const SICK = { compareEveryMs: 3_000, trialAfterMs: 20_000, avoided: 10 };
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
  /** When each cluster's bucket of samples is full again. */
  readonly #fullAt = new Map<ClusterId, Millis>();
  readonly #comparedAt = new Map<string, Millis>();
  readonly #avoided = new Map<string, Avoided>();
  readonly #slow = new Map<number, { readonly since: Millis; readonly lastAt: Millis }>();

  takes(cluster: ClusterId, now: Millis): boolean {
    const fullAt = Math.max(now, this.#fullAt.get(cluster) ?? 0) + SAMPLES.everyMs;
    if (fullAt > now + SAMPLES.burstMs) return false;
    put(this.#fullAt, cluster, fullAt);
    return true;
  }

  compares(target: Target, isSuspect: boolean, now: Millis): boolean {
    if (now - (this.#comparedAt.get(keyOf(target)) ?? 0) < (isSuspect ? SUSPECT : SICK).compareEveryMs) return false;
    put(this.#comparedAt, keyOf(target), now);
    return true;
  }

  /** Whether a request goes to an endpoint that it would avoid. A service that gets only writes has no other evidence. */
  tries(target: Target, isSuspect: boolean, isTelling: boolean, now: Millis): boolean {
    const key = keyOf(target) + isTelling;
    const { since = now, times = 0, hasServed = false } = this.#avoided.get(key) ?? {};
    const { trialAfterMs, avoided } = isSuspect || hasServed ? SUSPECT : SICK;
    const isDue = times >= avoided && now - since >= trialAfterMs;
    put<string, Avoided>(this.#avoided, key, isDue ? { since: now } : { since, times: times + 1, hasServed });
    return isDue;
  }

  /** Postpones the trials that would show no more than this request. */
  noteRequest(target: Target, isTelling: boolean): void {
    for (const each of [false, isTelling]) this.#avoided.delete(keyOf(target) + each);
  }

  /** The next trial comes sooner. */
  notePassedTrial(target: Target): void {
    put<string, Avoided>(this.#avoided, keyOf(target) + true, { hasServed: true });
  }

  /** Whether the sample is worth a call to the hubs before one is due. */
  isAlarming({ result, ms, kind, at }: Sample): boolean {
    if (result === "failed" || result === "cut") return true;
    if (result !== "unanswered" && !(result === "waiting" && ms === WAITING_MARKS_MS[0])) return false;
    const known = this.#slow.get(kind);
    const since = known && at - known.lastAt < FORGET_SLOW_MS ? known.since : at;
    put(this.#slow, kind, { since, lastAt: at });
    return at - since < ALARMING_MS;
  }
}

function put<K, V>(map: Map<K, V>, key: K, value: V): void {
  map.set(key, value);
  if (map.size > MAX_ENTRIES) map.delete(map.keys().next().value as K);
}
