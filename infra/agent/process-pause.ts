/** Detects that this process stood still. The results of checks from before then must not vouch for a service (REG-145). */
import { steadyNow } from "../../client/steady-clock.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { within } from "../../lib/waits.ts";

/** A delay of this length counts as a pause. */
export const PAUSE_MS: DurationMs = 1_000;
/** A timer tells a pause from slow work, because it is late only after a pause. */
const TICK_MS: DurationMs = 250;
/** On a machine that stalls all the time, the agent must still send heartbeats. */
const MAX_RUNS = 3;

/** Repeats `work` until one run has met no pause. An answer can wait in its socket for as long as a pause lasts. */
export async function withoutPause(work: () => Promise<unknown>): Promise<void> {
  for (let run = 0; run < MAX_RUNS; run++) {
    let wasPaused = false;
    let awakeAt = steadyNow();
    const running = work().then(() => true);
    for (let hasEnded = false; !hasEnded; ) {
      hasEnded = (await within(TICK_MS, running)) ?? false;
      const now = steadyNow();
      wasPaused ||= now - awakeAt >= PAUSE_MS;
      awakeAt = now;
    }
    if (!wasPaused) return;
  }
}
