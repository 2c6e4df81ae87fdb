/** The waits of failover by DNS, which follow from the profile. */
import type { HubConfig } from "../../base/config/hub-config.ts";
import { Beat } from "../../base/time/beat.ts";
import type { DurationMs } from "../../base/types.ts";
import { PROBE_WITHIN_MS } from "../../services/declaration/observed.ts";

export interface Pace {
  readonly beat: Beat;
  readonly probeEveryMs: DurationMs;
  readonly probeTimeoutMs: DurationMs;
  /** The time that each observer leaves to the one before it. */
  readonly turnMs: DurationMs;
  /** The time in which all observers have fresh findings. */
  readonly settleMs: DurationMs;
  /** The time in which a hub notices that it is cut off. Until then, a foreign change may be the majority's. */
  readonly doubtMs: DurationMs;
}

export function paceOf({ network, registry, membership }: HubConfig): Pace {
  const timeoutMs = registry.healthCheckTimeoutMs;
  return {
    beat: new Beat(network.restMs),
    probeEveryMs: Math.min(PROBE_WITHIN_MS, registry.healthCheckIntervalMs),
    probeTimeoutMs: timeoutMs,
    turnMs: Math.min(5_000, 1.5 * timeoutMs),
    settleMs: timeoutMs + 2_000,
    doubtMs: 4 * membership.probeIntervalMs + 2 * membership.probeTimeoutMs + 2_000,
  };
}
