/**
 * Decides when a read that has no response yet also goes to another endpoint, and which response counts. The time that it
 * has taken is no reason. It is hedged only in these cases:
 * - Its server is silent, or the hubs have found that its endpoint has failed.
 * - It is the trial of a doubted endpoint.
 * - The operator has set `proxy.hedge_after`.
 */

import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Call, Choice } from "./failover.ts";
import { SILENCE_MS, Silence, type Waiting } from "./silence.ts";
import type { Answer } from "./transport.ts";

/** With the silence that follows and a peer's page, a read at a server that has stopped takes less than 5 s. */
export const FIRST_PROBE_MS: DurationMs = 1_000;
/** How often a read that keeps waiting checks whether its endpoint has failed meanwhile. */
export const RECONSIDER_MS: DurationMs = 2_000;
/** A busy single worker is silent and fails its check, but will answer. By default, gunicorn gives it this long. */
export const LOST_AFTER_MS: DurationMs = 30_000;
const TRIAL_MS: DurationMs = 500;
const NOT_MODIFIED = 304;

/** The facts about a read that only a visit has, from the hubs and from the visitor's request. */
export interface ReadAdvice {
  readonly firstProbeMs: DurationMs;
  /** False while a probe would wait in the queue of a server that works. */
  readonly mayProbe: boolean;
  /** True if the URL may work only once. */
  readonly mayBeUsedUp: boolean;
  isTrial(read: Waiting): boolean;
  /** Whether the endpoint has failed its check or was ejected, and another one can take over. */
  hasFailed(read: Waiting, waitedMs: DurationMs): boolean;
  /** Another endpoint has answered the read while this one was silent or had failed. */
  overtaken(read: Waiting): void;
  /** Whether the response replaces one of the visitor's cookies. */
  replacesCookie(answer: Answer): boolean;
}

interface Watched {
  readonly silence: Silence;
  /** Set while the endpoint is silent or has failed. */
  troubledAt?: Millis | undefined;
}

/** Serves one request. `running` are its open attempts, the oldest first. */
export class Hedging {
  readonly #call: Call<Answer>;
  readonly #choice: Choice;
  /** The operator's delay, which serves for one hedge. */
  #afterMs: DurationMs | null;
  #watched: Map<Waiting, Watched> | undefined;

  constructor(call: Call<Answer>, choice: Choice) {
    const { hedgeAfter } = call.limits;
    this.#call = call;
    this.#choice = choice;
    this.#afterMs = hedgeAfter === "p95" ? (choice.stats.times?.p95 ?? null) : hedgeAfter;
  }

  /** The time until `isDue` or `outranks` may have another result. */
  patienceMs(running: readonly Waiting[]): DurationMs {
    const first = running[0] as Waiting;
    const now = this.#call.now();
    const waitedMs = now - first.askedAt;
    const usualMs = waitedMs < FIRST_PROBE_MS ? FIRST_PROBE_MS - waitedMs : RECONSIDER_MS - (waitedMs % RECONSIDER_MS);
    // The operator's delay may have passed while the request was busy, and still applies.
    const leftMs = [usualMs, Math.max(1, (this.#afterMs ?? Infinity) - waitedMs), this.#trialMs(first) - waitedMs];
    for (const read of running) for (const at of this.#watched?.get(read)?.silence.marks ?? []) leftMs.push(at - now);
    return Math.ceil(Math.min(...leftMs.filter((ms) => ms > 0)));
  }

  isDue(running: readonly Waiting[]): boolean {
    const [first, last] = [running[0], running.at(-1)] as [Waiting, Waiting];
    // An export that keeps a single worker busy would otherwise occupy one copy after the other.
    if (first !== last) return this.#isLost(first) && this.#troubledMs(last) !== null;
    const waitedMs = this.#call.now() - first.askedAt;
    if (waitedMs < Math.min(this.#afterMs ?? Infinity, this.#trialMs(first)))
      return this.#afterMs === null && this.#troubledMs(first) !== null;
    this.#afterMs = null;
    return true;
  }

  /** Whether the client should keep waiting for `open`, although its hedge has got this response. */
  outranks(open: Waiting, answer: Answer): boolean {
    return (this.mayMislead(answer) || this.#choice.hedging?.mayBeUsedUp === true) && !this.#isLost(open);
  }

  /** A peer that lacks the session, or finds a link used, refuses the read, redirects it, or replaces the cookie. */
  mayMislead(answer: Answer): boolean {
    const { status } = answer;
    return (status >= 300 && status !== NOT_MODIFIED) || this.#choice.hedging?.replacesCookie(answer) === true;
  }

  /** A hedge that loses shows nothing about its endpoint, because it has had less time. */
  noteOvertaken(read: Waiting, winner: Waiting): void {
    if (read.askedAt < winner.askedAt && this.#watched?.get(read)?.troubledAt !== undefined)
      this.#choice.hedging?.overtaken(read);
  }

  /** The delay of the hedge if the read is a trial, and otherwise Infinity. */
  #trialMs(read: Waiting): DurationMs {
    const isTrial = this.#choice.hedging?.isTrial(read) ?? read.trialMs !== null;
    return isTrial ? Math.max(TRIAL_MS, read.trialMs ?? 0) : Infinity;
  }

  /** Whether the attempt is no longer expected to get a response. */
  #isLost(read: Waiting): boolean {
    const { now, limits } = this.#call;
    if (this.#trialMs(read) < Infinity) return now() - read.askedAt >= SILENCE_MS;
    return (this.#troubledMs(read) ?? 0) >= Math.min(LOST_AFTER_MS, limits.timeoutMs / 2);
  }

  /** For how long the endpoint has been silent or failed. Null if it is neither. Sends the probes that are due. */
  #troubledMs(read: Waiting): DurationMs | null {
    const { hedging: advice, stats } = this.#choice;
    const now = this.#call.now();
    this.#watched ??= new Map();
    const watched: Watched = this.#watched.get(read) ?? {
      silence: new Silence(read, advice?.firstProbeMs ?? FIRST_PROBE_MS, stats.outliers, this.#call),
    };
    this.#watched.set(read, watched);
    const isTroubled =
      advice?.hasFailed(read, now - read.askedAt) || (advice?.mayProbe !== false && watched.silence.check());
    watched.troubledAt = isTroubled ? (watched.troubledAt ?? now) : undefined;
    return watched.troubledAt === undefined ? null : now - watched.troubledAt;
  }
}
