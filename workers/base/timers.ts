import type { DurationMs } from "../../hub-core/base/types.ts";

export function sleep(ms: DurationMs): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** The result of `work`, or null if it takes longer than `ms`. The work is not cancelled. */
export async function within<T>(ms: DurationMs, work: Promise<T>): Promise<T | null> {
  if (ms === Infinity) return work;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<null>((resolve) => {
    timer = setTimeout(() => resolve(null), ms);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}
