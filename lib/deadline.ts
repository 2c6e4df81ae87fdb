/**
 * Runs `work` and aborts it after `timeoutMs`. Avoids `AbortSignal.timeout`, whose timer outlives the work and keeps
 * the object awake until it fires.
 */
import type { DurationMs } from "../hub-core/base/types.ts";

export async function withDeadline<T>(timeoutMs: DurationMs, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const attempt = new AbortController();
  const clock = setTimeout(() => attempt.abort(new DOMException("timed out", "TimeoutError")), timeoutMs);
  try {
    return await work(attempt.signal);
  } finally {
    clearTimeout(clock);
  }
}
