/**
 * Estimates a round-trip time and decides when to publish it. Queueing only adds delay, so the estimate is the minimum
 * of recent samples (LEDBAT's base delay, RFC 6817 §3.1.1). Samples taken during startup are too high, so an earlier
 * estimate is kept at first. Without one, several samples are required.
 */
import type { DurationMs, Millis } from "../../../base/types.ts";
import { asCarried, type ClusterRecord } from "../../../base/wire/catalog.ts";

/** Number of recent samples kept. They must span more than a few seconds of high load. */
const SAMPLES = 16;
/** A change of this size is no jitter. If this many samples in a row show such a rise, the earlier ones no longer count. */
export const RTT_JUMP_MS: DurationMs = 50;
const JUMP_SAMPLES = 7;
/** Minimum number of samples for an estimate. */
const ENOUGH = 4;
/** A change is published only if it could affect routing, which takes at least 2 ms and 20 %. */
const MIN_CHANGE_MS: DurationMs = 2;
const MIN_CHANGE_SHARE = 0.2;
/** Minimum interval before publishing an increase, which is often caused by temporary load. */
export const RTT_SPACING_MS: DurationMs = 30_000;
/** Minimum interval for any change when hubs hibernate, because each publication wakes them all. */
export const RESTING_RTT_SPACING_MS: DurationMs = 600_000;

export class RoundTrip {
  #samples: DurationMs[] = [];
  #known: DurationMs | null;
  #count = 0;

  /** `known` is this hub's earlier estimate. It counts as a sample until the window is full. */
  constructor(known: DurationMs | null) {
    this.#known = known;
  }

  get baseMs(): DurationMs | null {
    if (this.#samples.length < ENOUGH) return this.#known;
    return Math.min(...this.#samples, this.#known ?? Number.POSITIVE_INFINITY);
  }

  /** Like `baseMs`, but available from the first sample. */
  get leastMs(): DurationMs {
    return Math.min(...this.#samples, this.#known ?? Number.POSITIVE_INFINITY);
  }

  sample(rttMs: DurationMs): void {
    this.#samples = [...this.#samples.slice(1 - SAMPLES), rttMs];
    const latest = this.#samples.slice(-JUMP_SAMPLES);
    if (Math.min(...latest) >= Math.min(...this.#samples) + RTT_JUMP_MS) this.#samples = latest;
    if (++this.#count === SAMPLES) this.#known = null;
  }
}

/** A cluster's round-trip time, with the check URL and location for which it was measured. */
export type Trip = Pick<ClusterRecord, "checkRttMs" | "healthCheck" | "coordinates">;

/** True if both have the same check URL and location, so that one's measurement applies to the other. */
export function hasSameEnds(a: Trip, b: Trip): boolean {
  const one = asCarried(a.coordinates);
  const other = asCarried(b.coordinates);
  const samePlace = one.latitude === other.latitude && one.longitude === other.longitude;
  return samePlace && a.healthCheck?.url === b.healthCheck?.url;
}

/**
 * True if `measured` differs enough from the published value. `wakes` means that publishing would wake hibernating
 * hubs.
 */
export function shouldPublishRtt(
  published: DurationMs | null,
  measured: DurationMs | null,
  publishedAt: Millis,
  now: Millis,
  wakes: boolean,
): boolean {
  if (measured === null) return false;
  if (published === null) return true;
  const difference = Math.abs(measured - published);
  const spaced = wakes
    ? now - publishedAt >= RESTING_RTT_SPACING_MS
    : measured < published || now - publishedAt >= RTT_SPACING_MS;
  return spaced && difference >= MIN_CHANGE_MS && difference >= MIN_CHANGE_SHARE * published;
}
