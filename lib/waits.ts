/** Waits that end at a time or with a signal. They leave no timer or listener behind, and never cancel the work. */
import type { DurationMs } from "../hub-core/base/types.ts";

export function sleep(ms: DurationMs): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/**
 * On Cloudflare the clock never passes the time of the earliest timer, which includes the timer whose callback runs. A
 * timer of 0 ms that sets the next one therefore stops the clock and all later timers. This continues in an event of
 * its own, in which the timer no longer counts. workerd reads bodies and streams from memory in the same event, but it
 * cannot run `HTMLRewriter` there.
 */
export async function leaveTimer(): Promise<void> {
  const page = new Response(" ");
  await (typeof HTMLRewriter === "undefined" ? page : new HTMLRewriter().transform(page)).text();
}

/** Lets other work run. Unlike `sleep(0)`, it may be called in a loop. */
export async function nextTurn(): Promise<void> {
  await sleep(0);
  await leaveTimer();
}

/** Sleeps for `ms`. Returns false if the signal aborted the sleep. */
export async function pause(ms: DurationMs, signal?: AbortSignal): Promise<boolean> {
  await within(ms, new Promise(() => undefined), signal);
  return !signal?.aborted;
}

/** The result of `work`, or null if it takes longer than `ms` or the signal aborts first. */
export async function within<T>(ms: DurationMs, work: Promise<T>, signal?: AbortSignal): Promise<T | null> {
  if (ms === Infinity && !signal) return work;
  let giveUp = (): void => undefined;
  const late = new Promise<null>((resolve) => {
    giveUp = () => resolve(null);
  });
  // A longer timer would fire at once, and Node warns about a negative one.
  const timer = ms >= 2 ** 31 ? undefined : setTimeout(giveUp, Math.max(0, ms));
  if (signal?.aborted) giveUp();
  signal?.addEventListener("abort", giveUp);
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", giveUp);
  }
}

/** The result of `work`. Throws the signal's reason if it aborts first. */
export async function inTime<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const result = await within(Infinity, work, signal);
  signal.throwIfAborted();
  return result as T;
}
