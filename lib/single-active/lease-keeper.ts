/** Holds the leases of one isolate. A Worker has no timer of its own, so the requests that need a lease renew it. */
import { type Backoff, delayOf } from "../../hub-core/base/time/backoff.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import {
  JITTER_MS,
  type Lease,
  LeaseHolder,
  type Leases,
  RETRY_MS,
  type ServiceName,
  serviceKey,
} from "../../hub-core/services/active/lease.ts";
import { IsolateClock } from "../isolate-clock.ts";
import { nextTurn, sleep } from "../waits.ts";

export interface ValidLease extends Lease {
  readonly cluster_id: ClusterId;
  /** The keeper that holds and renews it. */
  readonly keeper: LeaseKeeper;
}

/** One request's access to the lease of its service. Workers cannot share connections between requests. */
export interface LeaseSource extends ServiceName {
  /**
   * `turn` selects the hub or region, and may exceed their number. 0 is the nearest. The leases will be counted from
   * `askedAt`. Rejects if there is no answer.
   */
  ask(turn: number, askedAt: Millis): Promise<Leases>;
  /** Lets a call go on after the response. */
  keep(work: Promise<unknown>): void;
}

/** Timers fire late, so connections are closed this long before the lease ends. */
export const CLOSE_EARLY_MS: DurationMs = 50;
/** During a change, no request starts this close to the end, so that the last ones arrive before the promotion. */
const DRAIN_MS: DurationMs = 100;
/** A lease that would not outlast this many renewals is sought at every source in turn. */
const SAFE_RENEWALS = 3;
/** How long a request waits for a change to finish. */
const HOLD_MS: DurationMs = 30_000;
/** How long requests wait for an answer if no change is known. It covers the election of a leader. */
const DOUBT_MS: DurationMs = 3_000;
/** A source that announces a change is asked again, unless it has been silent for this long. */
const SILENT_MS: DurationMs = 500;
/** The pace of calls once requests have stopped waiting. */
const OUTAGE_RETRY_MS: DurationMs = 500;
/** After this time without a call, earlier failures say nothing about the present. */
const IDLE_MS: DurationMs = 5_000;
const POLLS: Backoff = { firstMs: 2, longestMs: 25 };

export class LeaseKeeper {
  readonly clock: IsolateClock;
  readonly #holder = new LeaseHolder();
  /** Since when each service has had neither a lease nor a known change. */
  readonly #doubtedSince = new Map<string, Millis>();
  #askedAt: Millis = Number.NEGATIVE_INFINITY;
  #announcedAt: Millis = Number.NEGATIVE_INFINITY;
  #renewMs: DurationMs = RETRY_MS;
  #turn = 0;
  #steps = 0;

  constructor(clock: IsolateClock) {
    this.clock = clock;
  }

  get renewMs(): DurationMs {
    return this.#renewMs;
  }

  /** The remaining time of all leases, for another keeper. */
  get all(): Leases {
    return { leases: this.#holder.all(this.#now()), renew_ms: this.#renewMs };
  }

  of({ namespace, service }: ServiceName): Lease | undefined {
    return this.#holder.of(namespace, service, this.#now());
  }

  /** Returns null if the active cluster is unknown. It polls, because a promise of a cancelled request never settles. */
  async wait(source: LeaseSource): Promise<ValidLease | null> {
    if (this.clock.lagMs > JITTER_MS) await nextTurn();
    // This request cannot tell a pause from a step. It trusts no lease of the others, and ends none of theirs.
    if (this.clock.lagMs > JITTER_MS) return new LeaseKeeper(new IsolateClock()).wait(source);
    const key = serviceKey(source);
    const watchSteps = this.clock.stepWatch();
    for (let polls = 0, waitedMs = 0; waitedMs < HOLD_MS; polls++) {
      watchSteps();
      this.renew(source);
      const lease = this.of(source);
      const isValid = lease !== undefined && lease.valid_ms > (lease.is_changing ? DRAIN_MS : CLOSE_EARLY_MS);
      if (isValid || lease?.is_changing) this.#doubtedSince.delete(key);
      else if (!this.#doubtedSince.has(key)) this.#doubtedSince.set(key, this.#now());
      if (isValid) return { ...lease, keeper: this } as ValidLease;
      if (this.#hasGivenUp(source)) return null;
      const pauseMs = delayOf(POLLS, polls);
      waitedMs += pauseMs;
      await sleep(pauseMs);
    }
    return null;
  }

  /** Starts a call if one is due, and returns it. Calls overlap, so that a silent source delays no other. */
  renew(source: LeaseSource): Promise<void> | null {
    const now = this.#now();
    // The clock may have been set back.
    const sinceMs = Math.abs(now - this.#askedAt);
    const isShort = this.#isShort(source);
    const retryMs = this.#hasGivenUp(source) ? OUTAGE_RETRY_MS : RETRY_MS;
    if (sinceMs < (isShort ? retryMs : this.#renewMs)) return null;
    if (sinceMs > IDLE_MS) this.#doubtedSince.clear();
    this.#turn = sinceMs > IDLE_MS ? 0 : this.#turn + Number(isShort && !this.#isFollowingChange);
    this.#askedAt = now;
    const call = this.#ask(source, this.#turn);
    source.keep(call);
    return call;
  }

  async #ask(source: LeaseSource, turn: number): Promise<void> {
    const now = this.#now();
    const ticket = this.#holder.ticket(now);
    const answer = await source.ask(turn, now).catch(() => null);
    const wasShort = this.#isShort(source);
    // A failure also makes the holder forget an expired lease, and the change that it announced.
    this.#holder.take(answer?.leases ?? [], ticket, this.#now());
    this.#renewMs = answer?.renew_ms ?? this.#renewMs;
    const isAnnounced = answer?.leases.some((one) => one.is_changing && serviceKey(one) === serviceKey(source));
    if (isAnnounced ? !this.#isFollowingChange : wasShort && !this.#isShort(source)) this.#turn = turn;
    if (isAnnounced) this.#announcedAt = this.#now();
  }

  /** Other requests may have seen a step back that leaves the clock above this keeper's last reading. */
  #now(): Millis {
    if (this.#steps !== this.clock.steps) this.#holder.endAll();
    this.#steps = this.clock.steps;
    return this.clock.now();
  }

  get #isFollowingChange(): boolean {
    return Math.abs(this.#now() - this.#announcedAt) < SILENT_MS;
  }

  #isShort(name: ServiceName): boolean {
    return (this.of(name)?.valid_ms ?? 0) < SAFE_RENEWALS * this.#renewMs;
  }

  #hasGivenUp(name: ServiceName): boolean {
    const since = this.#doubtedSince.get(serviceKey(name));
    return since !== undefined && this.#now() - since >= DOUBT_MS;
  }
}
