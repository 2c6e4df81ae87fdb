/** The times of leases and changes. They follow from the profile, so a federation that rests is not woken for them. */
import type { RegistryConfig } from "../../base/config/hub-config.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { ClusterRecord } from "../../base/wire/catalog.ts";
import { MAX_LEASE_MS } from "./lease.ts";

/** A lease must outlast the election of a new leader. */
const MIN_LEASE_MS: DurationMs = 4_000;

export interface Timing {
  readonly leaseMs: DurationMs;
  /** Time for another hub to adopt and check a cluster whose hub has failed. It is the default of `failover_after`. */
  readonly adoptedWithinMs: DurationMs;
}

export function timingOf({ registry }: { readonly registry: Pick<RegistryConfig, "adoptAfterMs"> }): Timing {
  const adoptedWithinMs = Math.max(MIN_LEASE_MS, 2 * registry.adoptAfterMs);
  return { leaseMs: Math.min(MAX_LEASE_MS, adoptedWithinMs), adoptedWithinMs };
}

/** How long a dead cluster may still look healthy to the leader, unless a hub restarts meanwhile. */
export function unnoticedMsFor(
  { ttlMs, healthCheck }: Pick<ClusterRecord, "ttlMs" | "healthCheck">,
  config: { readonly registry: Pick<RegistryConfig, "adoptAfterMs" | "unhealthyThreshold"> },
): DurationMs {
  const roundMs = healthCheck ? healthCheck.intervalMs + healthCheck.timeoutMs : 0;
  return (ttlMs ?? config.registry.unhealthyThreshold * roundMs) + timingOf(config).adoptedWithinMs;
}

/** A change pauses requests for this time at most, plus the margin of `waitMsFor`. */
export function renewMsFor(leaseMs: DurationMs): DurationMs {
  return leaseMs / 8;
}

/** The margin covers one jump of the leader's clock, and a tenth of a lease that a holder's clock loses unnoticed. */
export function waitMsFor(leaseMs: DurationMs): DurationMs {
  return leaseMs + leaseMs / 8;
}

/** Measures the wait in short steps, so that a clock that jumps forward adds only one of them. */
export class LeaseWait {
  readonly #leaseMs: DurationMs;
  #remainingMs: DurationMs;
  #lookedAt: Millis;

  constructor(leaseMs: DurationMs, now: Millis) {
    this.#leaseMs = leaseMs;
    this.#remainingMs = waitMsFor(leaseMs);
    this.#lookedAt = now;
  }

  get isOver(): boolean {
    return this.#remainingMs <= 0;
  }

  advance(now: Millis): void {
    this.#remainingMs -= Math.min(now - this.#lookedAt, this.#leaseMs / 40);
    this.#lookedAt = now;
  }

  /** Well below the longest step, so that a late timer loses nothing. */
  nextDeadline(): Millis {
    const stepMs = Math.ceil(Math.min(this.#remainingMs, this.#leaseMs / 80));
    return this.isOver ? Number.POSITIVE_INFINITY : this.#lookedAt + stepMs;
  }
}
