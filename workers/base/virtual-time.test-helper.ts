import { setImmediate } from "node:timers/promises";
import { vi } from "vitest";

const STEP_MS = 100;

/**
 * Runs `work` and advances fake timers until it ends. The clock stands still during WebCrypto calls, which run on other
 * threads. Otherwise a busy machine would turn a signature into a timeout.
 */
export async function inVirtualTime<T>(work: () => Promise<T>): Promise<T> {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  const spies = (["importKey", "sign", "verify", "digest"] as const).map((name) => vi.spyOn(crypto.subtle, name));
  const isComputing = (): boolean =>
    spies.some(({ mock }) => mock.settledResults.some(({ type }) => type === "incomplete"));
  let isOver = false;
  const result = work();
  void Promise.allSettled([result]).then(() => {
    isOver = true;
  });
  for (await setImmediate(); !isOver; await setImmediate()) {
    if (!isComputing()) await vi.advanceTimersByTimeAsync(STEP_MS);
  }
  return result;
}
