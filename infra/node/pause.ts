import { setTimeout as sleep } from "node:timers/promises";

/** False: the signal ended the pause. */
export function pause(ms: number, signal: AbortSignal): Promise<boolean> {
  return sleep(ms, true, { signal }).catch(() => false);
}
