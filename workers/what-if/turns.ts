/** Runs long computations one at a time and in slices, so that the isolate keeps serving other requests. */
import type { DurationMs, Millis } from "../../hub-core/common/types.ts";

const POLL_MS: DurationMs = 20;
/** The lock expires unless it is renewed, because the platform may cancel the request that holds it. */
const LOCK_TTL_MS: DurationMs = 2_000;
const RENEW_EVERY_MS: DurationMs = 200;

interface Turn {
  until: Millis;
}

let taken: Turn | null = null;

/** Runs `work` under an isolate-wide lock, so that only one computation holds memory at a time. */
export async function inTurn<T>(work: () => Promise<T>): Promise<T> {
  while (taken && Date.now() < taken.until) await pause(POLL_MS);
  const turn: Turn = { until: Date.now() + LOCK_TTL_MS };
  taken = turn;
  const renewal = setInterval(() => {
    turn.until = Date.now() + LOCK_TTL_MS;
  }, RENEW_EVERY_MS);
  try {
    return await work();
  } finally {
    clearInterval(renewal);
    // The lock may have expired and passed to another request.
    if (taken === turn) taken = null;
  }
}

/** Runs the generator to completion, yielding to the event loop after each step. */
export async function runInSlices<T>(steps: Generator<void, T>): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
    await pause(0);
  }
}

function pause(ms: DurationMs): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
