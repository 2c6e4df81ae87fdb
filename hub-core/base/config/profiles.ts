/**
 * Presets of timers that work together. Keys in the file override them.
 *
 * `responsive` detects a silent failure in 3.5 s: up to 0.5 s until the next probe, 0.5 s for its timeout, 0.5 s for
 * indirect probes and up to 2 s of suspicion. It always tolerates a pause of 3 s.
 *
 * `economy` keeps no sockets open and wakes a hub every 9 s, just before the platform would unload it, so an idle hub
 * costs very little. Each wake-up sends a probe. A crashed process is detected by the next probe, and a silent failure
 * after 30 to 40 s.
 */
import type { GossipConfig, MembershipConfig, NetworkConfig, RegistryConfig } from "./hub-config.ts";
import type { Profile } from "./settings.ts";

export interface ProfileValues {
  readonly network: Pick<NetworkConfig, "restMs">;
  readonly gossip: Pick<GossipConfig, "intervalMs" | "coalesceMs" | "antiEntropyIntervalMs">;
  readonly membership: Pick<
    MembershipConfig,
    "probeIntervalMs" | "probeTimeoutMs" | "suspicionTimeoutMs" | "pauseToleranceMs" | "redialIntervalMs"
  >;
  readonly registry: Pick<
    RegistryConfig,
    "healthCheckIntervalMs" | "healthCheckTimeoutMs" | "adoptAfterMs" | "rampUpMs" | "flapWindowMs"
  >;
}

const DEFAULTS: ProfileValues = {
  network: { restMs: 0 },
  gossip: { intervalMs: 1_000, coalesceMs: 3, antiEntropyIntervalMs: 30_000 },
  membership: {
    probeIntervalMs: 2_000,
    probeTimeoutMs: 5_000,
    suspicionTimeoutMs: 30_000,
    pauseToleranceMs: 15_000,
    redialIntervalMs: 2_000,
  },
  registry: {
    healthCheckIntervalMs: 30_000,
    healthCheckTimeoutMs: 5_000,
    adoptAfterMs: 5_000,
    rampUpMs: 30_000,
    flapWindowMs: 30_000,
  },
};

const RESPONSIVE: ProfileValues = {
  network: { restMs: 0 },
  gossip: { intervalMs: 1_000, coalesceMs: 2, antiEntropyIntervalMs: 10_000 },
  membership: {
    probeIntervalMs: 500,
    probeTimeoutMs: 500,
    suspicionTimeoutMs: 2_000,
    pauseToleranceMs: 3_000,
    redialIntervalMs: 500,
  },
  registry: {
    healthCheckIntervalMs: 2_000,
    healthCheckTimeoutMs: 1_000,
    adoptAfterMs: 2_000,
    rampUpMs: 10_000,
    flapWindowMs: 30_000,
  },
};

const ECONOMY: ProfileValues = {
  network: { restMs: 9_000 },
  gossip: { intervalMs: 30_000, coalesceMs: 10, antiEntropyIntervalMs: 30_000 },
  membership: {
    probeIntervalMs: 8_500,
    probeTimeoutMs: 5_000,
    suspicionTimeoutMs: 60_000,
    pauseToleranceMs: 30_000,
    redialIntervalMs: 10_000,
  },
  registry: {
    healthCheckIntervalMs: 30_000,
    healthCheckTimeoutMs: 5_000,
    adoptAfterMs: 30_000,
    rampUpMs: 60_000,
    flapWindowMs: 30_000,
  },
};

export function profileValues(profile: Profile | null): ProfileValues {
  switch (profile) {
    case "responsive":
      return RESPONSIVE;
    case "economy":
      return ECONOMY;
    case null:
      return DEFAULTS;
  }
}
