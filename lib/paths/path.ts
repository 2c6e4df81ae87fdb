/** One caller's measurements of its path to one cluster. */
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { CLEARLY_MS, EVIDENCE_MS, type MeasuredPath } from "../../hub-core/catalog/routing/evidence.ts";

/** Delays only ever add to a handshake, so the fastest of this many counts (LEDBAT, RFC 6817 §3.1.1). */
const WINDOW = 8;
/** A time needs this many handshakes if the first two differ, or if it is clearly longer than the earlier ones. */
export const CONFIRMATIONS = 3;
/** The time between probes: of a path whose responses have all been slow, of one that has slowed down, and of any other. */
const SUSPECT_EVERY_MS: DurationMs = 30_000;
const SLOWED_EVERY_MS: DurationMs = 60_000;
const EVERY_MS: DurationMs = 180_000;
/** A response is slow if it takes this much longer than the fastest one around the last probe. */
const SLOW_RESPONSE_MS: DurationMs = 50;
/** No detour adds this much. Such a response is slow work, which must not end the time that has led its clients here. */
const WORK_MS: DurationMs = 500;
/** The fastest response counts for one to two of these periods. */
const PERIOD_MS: DurationMs = 45_000;
/** A cluster that was seen behind a CDN counts as such for this long, although it may get no further request. */
const RELAYED_MS: DurationMs = 3_600_000;
/** A lag of the caller that is too short to matter for a handshake. */
const SHORT_LAG_MS: DurationMs = 4;
/** Random delays rarely make the shortest of three handshakes late by this many gaps between the two shortest. */
const CLEAR_GAPS = 6;

export interface Handshake {
  readonly tookMs: DurationMs;
  /** How much of that time the caller may have spent on other work, before it noticed the connection. */
  readonly lagMs: DurationMs;
}

type Time = Pick<MeasuredPath, "rttMs" | "observedAt">;

export class Path {
  /** When the caller last used the path, or had it among the close alternatives. Its evidence ends with that. */
  activeAt: Millis = -Infinity;
  #handshakes: DurationMs[] = [];
  /** How many of them are from the last probe. */
  #ofLastProbe = 0;
  #connection: Time | null = null;
  #bestMs: DurationMs = Infinity;
  #probedAt: Millis = -Infinity;
  #usualResponseMs: DurationMs = 0;
  /** The last probe, or a later response that was not slow. */
  #confirmedAt: Millis = -Infinity;
  #isSuspect = false;
  #relayedAt: Millis = -Infinity;
  /** True if the caller was too busy to time the last handshake. */
  #wasBusy = false;
  /** The time that routes use. Null until the caller has measured this path precisely enough. */
  #trustedMs: DurationMs | null = null;
  #periodAt: Millis = -Infinity;
  #fastest: Time | null = null;
  #fastestBefore: Time | null = null;

  /** Notes a response. Returns true if it is the fastest of its period, and so is worth an inspection. */
  used(tookMs: DurationMs, now: Millis): boolean {
    this.activeAt = now;
    this.#isSuspect = tookMs > this.#usualResponseMs + SLOW_RESPONSE_MS;
    if (!this.#isSuspect) this.#confirmedAt = now;
    if (Math.abs(now - this.#periodAt) >= PERIOD_MS) {
      this.#periodAt = now;
      this.#fastestBefore = this.#fastest;
      this.#fastest = null;
    }
    return tookMs < (this.#fastest?.rttMs ?? Infinity);
  }

  /** A coarse clock can measure 0, so a time counts as at least 1 ms. */
  responded(tookMs: DurationMs, now: Millis): void {
    const knownMs = this.#response(now)?.rttMs ?? Infinity;
    const rttMs = tookMs > knownMs + WORK_MS ? knownMs : Math.max(1, Math.round(tookMs));
    this.#fastest = { rttMs, observedAt: now };
    this.#usualResponseMs = Math.min(this.#usualResponseMs, tookMs);
  }

  /** A handshake with a CDN says nothing about the cluster behind it. */
  relayed(now: Millis): void {
    this.#relayedAt = now;
    this.#handshakes = [];
    this.#connection = this.#trustedMs = null;
  }

  isDue(now: Millis): boolean {
    if (Math.abs(now - this.#relayedAt) < RELAYED_MS) return false;
    if (this.#wasBusy) return Math.abs(now - this.#probedAt) >= SUSPECT_EVERY_MS;
    if (this.#isSuspect && Math.abs(now - this.#confirmedAt) >= SUSPECT_EVERY_MS) return true;
    return Math.abs(now - this.#probedAt) >= (this.#hasSlowed ? SLOWED_EVERY_MS : EVERY_MS);
  }

  get #hasSlowed(): boolean {
    return (this.#connection?.rttMs ?? 0) > this.#bestMs + CLEARLY_MS;
  }

  probing(now: Millis): void {
    this.#probedAt = this.#confirmedAt = now;
    this.#isSuspect = false;
    this.#ofLastProbe = 0;
  }

  /** The gap of the last probe. A single handshake is compared with its predecessor. */
  get gapMs(): DurationMs | null {
    return this.#ofLastProbe === 0 ? null : gapOf(this.#handshakes.slice(-Math.max(2, this.#ofLastProbe)));
  }

  /** Notes a handshake. Returns false if another one is needed. */
  connected({ tookMs, lagMs }: Handshake, now: Millis): boolean {
    if (this.#relayedAt >= this.#probedAt) return true;
    const changeMs = tookMs - (this.#connection?.rttMs ?? tookMs);
    this.#wasBusy = lagMs > toleratedLagMs(tookMs, changeMs);
    if (this.#wasBusy) return false;
    this.#ofLastProbe += 1;
    // A path that has recovered starts afresh, because a single handshake may have been delayed.
    if (tookMs < Math.min(...this.#handshakes) - CLEARLY_MS && changeMs < 0) this.#handshakes = [];
    const all = [...this.#handshakes.slice(1 - WINDOW), tookMs];
    const latest = all.slice(-CONFIRMATIONS);
    const limitMs = Math.min(...all) + Math.max(CLEARLY_MS, 0.2 * Math.min(...all));
    const hasSlowed = Math.min(...latest) > limitMs;
    this.#handshakes = hasSlowed ? latest : all;
    const isEnough = all.length >= CONFIRMATIONS || (all.length === 2 && Math.max(...all) - Math.min(...all) < 1.5);
    if (!isEnough) return false;
    const leastMs = Math.max(0.1, Math.ceil(10 * Math.min(...this.#handshakes)) / 10);
    const keptMs = this.#connection?.rttMs ?? Infinity;
    // Jitter must not move the time up and down. A lower one is always nearer to the truth.
    const isKept = leastMs >= keptMs && leastMs < keptMs + Math.max(2, 0.1 * keptMs);
    this.#connection = { rttMs: isKept ? keptMs : leastMs, observedAt: now };
    this.#bestMs = Math.min(this.#bestMs, leastMs);
    this.#usualResponseMs = this.#response(now)?.rttMs ?? leastMs;
    return tookMs <= limitMs || hasSlowed;
  }

  /** Call this after a probe, with the gap that is typical of the caller's probes. It is about the error of a time. */
  judge(typicalGapMs: DurationMs): void {
    const rttMs = this.#connection?.rttMs;
    if (rttMs === undefined) return;
    // A lag that has just begun looks like a slower path, before the caller's other probes show it.
    const gapMs = this.#hasSlowed ? Math.max(typicalGapMs, gapOf(this.#handshakes) ?? 0) : typicalGapMs;
    const isClear = gapMs <= toleratedLagMs(this.#bestMs, 0) || rttMs - this.#bestMs >= CLEAR_GAPS * gapMs;
    if (isClear) this.#trustedMs = rttMs;
    // A lag never makes a handshake shorter, so the best time is still the likeliest.
    else if (this.#trustedMs !== null) this.#trustedMs = this.#bestMs;
  }

  /** Returns the handshakes' time, or else the fastest response's, unless it has expired. */
  measured(to: ClusterId, now: Millis): MeasuredPath[] {
    const connection = this.#connection;
    const rttMs = this.#trustedMs;
    const isWatched = Math.abs(now - this.activeAt) < EVIDENCE_MS;
    if (connection && rttMs !== null && isWatched && Math.abs(now - connection.observedAt) < EVERY_MS + EVIDENCE_MS)
      return [{ to, kind: "connection", ...connection, rttMs }];
    const response = this.#response(now);
    return response ? [{ to, kind: "response", ...response }] : [];
  }

  #response(now: Millis): Time | undefined {
    return [this.#fastest, this.#fastestBefore]
      .filter((time): time is Time => time !== null && Math.abs(now - time.observedAt) < EVIDENCE_MS)
      .sort((a, b) => a.rttMs - b.rttMs)[0];
  }
}

/** Even a busy caller can see a change that is much larger than its lag. */
function toleratedLagMs(tookMs: DurationMs, changeMs: DurationMs): DurationMs {
  return Math.max(SHORT_LAG_MS, tookMs / 10, Math.abs(changeMs) / 2);
}

/** The gap between the two shortest of some handshakes. */
function gapOf(handshakes: readonly DurationMs[]): DurationMs | null {
  const [shortest = 0, next] = handshakes.toSorted((a, b) => a - b);
  return next === undefined ? null : next - shortest;
}
