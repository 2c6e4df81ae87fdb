/**
 * Inside a Durable Object, `Date.now()` never goes back. After the machine's clock is set back, it stands still and no
 * timer fires until the clock has caught up. A hub cannot notice that, so its supervisor does.
 */
import { ClockWatch } from "../../hub-core/base/time/clock-watch.ts";

const POLL_MS = 250;

/** Calls `steppedBack` after each step back, until the returned function is called. */
export function watchClock(steppedBack: () => void): () => void {
  const watch = new ClockWatch();
  const poll = (): void => {
    if (watch.hasSteppedBack(Date.now())) steppedBack();
  };
  poll();
  const timer = setInterval(poll, POLL_MS).unref();
  return () => clearInterval(timer);
}
