/** One caller's measurements of its path to one cluster. */
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { CLEARLY_MS, EVIDENCE_MS, type MeasuredPath } from "../../hub-core/catalog/routing/evidence.ts";

/** Delays only ever add to a handshake, so the fastest of this many counts (LEDBAT, RFC 6817 §3.1.1). */
const WINDOW = 8;
/** The first time needs this many handshakes, and so does a time that is clearly longer than the earlier ones. */
export const CONFIRMATIONS = 3;
/** A path with requests is probed this often, so that a slow one is left within a minute. */
const USED_EVERY_MS: DurationMs = 30_000;
const UNUSED_EVERY_MS: DurationMs = 60_000;
/** The fastest response counts for one to two of these periods. */
const PERIOD_MS: DurationMs = 45_000;
/** A cluster that was seen behind a CDN counts as such for this long, although it may get no further request. */
const RELAYED_MS: DurationMs = 3_600_000;

type Time = Pick<MeasuredPath, "rttMs" | "observedAt">;

export class Path {
  /** When the path was last used or probed. */
  activeAt: Millis = -Infinity;
  #handshakes: DurationMs[] = [];
  #connection: Time | null = null;
  #probedAt: Millis = -Infinity;
  #usedAt: Millis = -Infinity;
  #relayedAt: Millis = -Infinity;
  #periodAt: Millis = -Infinity;
  #fastest: Time | null = null;
  #fastestBefore: Time | null = null;

  /** Notes a response. Returns true if it is the fastest of its period, and so is worth an inspection. */
  used(tookMs: DurationMs, now: Millis): boolean {
    this.activeAt = this.#usedAt = now;
    if (Math.abs(now - this.#periodAt) >= PERIOD_MS) {
      this.#periodAt = now;
      this.#fastestBefore = this.#fastest;
      this.#fastest = null;
    }
    return tookMs < (this.#fastest?.rttMs ?? Infinity);
  }

  /** A coarse clock can measure 0, so a time counts as at least 1 ms. */
  responded(tookMs: DurationMs, now: Millis): void {
    this.#fastest = { rttMs: Math.max(1, Math.round(tookMs)), observedAt: now };
  }

  /** A handshake with a CDN says nothing about the cluster behind it. */
  relayed(now: Millis): void {
    this.#relayedAt = now;
    this.#handshakes = [];
    this.#connection = null;
  }

  isDue(now: Millis): boolean {
    const everyMs = this.#usedAt > this.#probedAt ? USED_EVERY_MS : UNUSED_EVERY_MS;
    return Math.abs(now - this.#probedAt) >= everyMs && Math.abs(now - this.#relayedAt) >= RELAYED_MS;
  }

  probing(now: Millis): void {
    this.activeAt = this.#probedAt = now;
  }

  /** Notes a handshake. Returns false if another one is needed before the time can be trusted. */
  connected(tookMs: DurationMs, now: Millis): boolean {
    if (this.#relayedAt >= this.#probedAt) return true;
    const all = [...this.#handshakes.slice(1 - WINDOW), tookMs];
    const latest = all.slice(-CONFIRMATIONS);
    const limitMs = Math.min(...all) + Math.max(CLEARLY_MS, 0.2 * Math.min(...all));
    const hasSlowed = Math.min(...latest) > limitMs;
    this.#handshakes = hasSlowed ? latest : all;
    if (all.length < CONFIRMATIONS || (tookMs > limitMs && !hasSlowed)) return false;
    const leastMs = Math.max(0.1, Math.ceil(10 * Math.min(...this.#handshakes)) / 10);
    const keptMs = this.#connection?.rttMs ?? Infinity;
    // Jitter must not move the time up and down. A lower one is always nearer to the truth.
    const isKept = leastMs >= keptMs && leastMs < keptMs + Math.max(2, 0.1 * keptMs);
    this.#connection = { rttMs: isKept ? keptMs : leastMs, observedAt: now };
    return true;
  }

  /** Returns the handshakes' time and the fastest response's, as far as they have not expired. */
  measured(to: ClusterId, now: Millis): MeasuredPath[] {
    const isFresh = (time: Time | null): time is Time => time !== null && Math.abs(now - time.observedAt) < EVIDENCE_MS;
    if (isFresh(this.#connection)) return [{ to, kind: "connection", ...this.#connection }];
    const [response] = [this.#fastest, this.#fastestBefore].filter(isFresh).sort((a, b) => a.rttMs - b.rttMs);
    return response ? [{ to, kind: "response", ...response }] : [];
  }
}
