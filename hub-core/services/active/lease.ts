/**
 * A lease permits requests to the active cluster of a service for a short time. Hubs, edges and site Workers all keep
 * theirs in a `LeaseHolder`, and each passes the remaining time on to the next.
 */
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";

export const EPOCH_HEADER = "x-mpreg-epoch";
export const MAX_LEASE_MS: DurationMs = 30_000;
/** How often holders ask while a lease is about to end or has ended. */
export const RETRY_MS: DurationMs = 100;
/** Concurrent requests of a Worker can read slightly different times. */
export const JITTER_MS: DurationMs = 50;

export interface ServiceName {
  readonly namespace: string;
  readonly service: string;
}

export interface Lease extends ServiceName {
  /** Null while no cluster is active. */
  readonly cluster_id: ClusterId | null;
  readonly epoch: number;
  /** Counts from before the holder asked, so that a delayed answer extends nothing. 0 permits no request. */
  readonly valid_ms: DurationMs;
  /** True if a change of the active cluster has begun. Requests should then wait for the next lease. */
  readonly is_changing: boolean;
  /** True if an operator has asked for the change. The old cluster then probably answers the requests that it has. */
  readonly is_planned?: boolean | undefined;
}

export interface Leases {
  readonly leases: readonly Lease[];
  /** A holder that has requests to serve should ask again after this time. */
  readonly renew_ms: DurationMs;
}

/** The moment before a holder asked. It is only meaningful to that holder. */
export interface LeaseTicket {
  readonly askedAt: Millis;
}

interface Held extends Omit<Lease, "valid_ms"> {
  readonly until: Millis;
}

export class LeaseHolder {
  readonly #held = new Map<string, Held>();
  #latest: Millis = Number.NEGATIVE_INFINITY;
  #offsetMs: DurationMs = 0;

  /** Call this before the question is sent. */
  ticket(now: Millis): LeaseTicket {
    return { askedAt: this.#time(now) };
  }

  /** Answers may arrive late, in any order and from any hub. The lease that ends last is kept. */
  take(leases: readonly Lease[], { askedAt }: LeaseTicket, now: Millis): void {
    const time = this.#time(now);
    for (const [key, { until }] of this.#held) if (until <= time) this.#held.delete(key);
    for (const { valid_ms, ...lease } of leases) {
      const key = serviceKey(lease);
      const until = askedAt + Math.min(valid_ms, MAX_LEASE_MS);
      const held = this.#held.get(key);
      const { is_changing, is_planned } = lease;
      this.#held.set(key, held && held.until > until ? { ...held, is_changing, is_planned } : { ...lease, until });
    }
  }

  /** Call this immediately before each attempt, and send only if `valid_ms` is above 0. */
  of(namespace: string, service: string, now: Millis): Lease | undefined {
    const held = this.#held.get(serviceKey({ namespace, service }));
    return held && remainderOf(held, this.#time(now));
  }

  /** The leases for another holder. */
  all(now: Millis): Lease[] {
    const time = this.#time(now);
    return Array.from(this.#held.values(), (held) => remainderOf(held, time));
  }

  /** Ends all leases and tickets. */
  endAll(): void {
    this.#offsetMs += MAX_LEASE_MS;
  }

  /** A time that never goes back. When the clock does, an unknown time has passed, so all leases and tickets end. */
  #time(now: Millis): Millis {
    if (now < this.#latest - JITTER_MS) {
      this.#offsetMs += this.#latest - now + MAX_LEASE_MS;
      this.#latest = now;
    }
    this.#latest = Math.max(this.#latest, now);
    return this.#latest + this.#offsetMs;
  }
}

/** Ids contain no slash. */
export function serviceKey({ namespace, service }: ServiceName): string {
  return `${namespace}/${service}`;
}

function remainderOf({ until, ...lease }: Held, time: Millis): Lease {
  return { ...lease, valid_ms: lease.cluster_id === null ? 0 : Math.max(0, until - time) };
}
