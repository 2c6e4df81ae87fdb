/**
 * A profile is a set of defaults for timers that work together. `sections.ts` has the values, next to their keys.
 *
 * `responsive` detects a silent failure in 3.5 s: up to 0.5 s until the next probe, 0.5 s for its timeout, 0.5 s for
 * indirect probes and up to 2 s of suspicion. It always tolerates a pause of 3 s.
 *
 * `economy` keeps no sockets open and wakes a hub every 9 s, just before the platform would unload it, so an idle hub
 * costs very little. Each wake-up sends a probe. A crashed process is detected by the next probe, and a silent failure
 * after 30 to 40 s.
 */

export const PROFILES = ["responsive", "economy"] as const;
export type Profile = (typeof PROFILES)[number];
