/** Two ways to offer load: clients that wait for their answers, and arrivals at a fixed rate. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Outcome, TIMED_OUT } from "./sender.ts";

/** Sends the nth request. */
export type Attempt = (n: number, withinMs: number) => Promise<Outcome>;

export interface Offered {
  /** The time of each successful attempt that ended while the load lasted. */
  readonly latencies: readonly number[];
  /** Attempts that got 429 or 503. */
  readonly refused: number;
  readonly timedOut: number;
  /** The status of every other failure. */
  readonly failed: readonly number[];
  /** Arrivals for which the generator had no time or no free connection. */
  readonly unsent: number;
}

const PATIENCE_MS = 10_000;
const RETRIES = { attempts: 3, patienceMs: 2_000 };
/** Keeps the generator within its file descriptors. */
export const MOST_OPEN = 6_000;
const TICK_MS = 5;
/** A generator that tried to catch up further would send in bursts, and read its answers late. */
const MOST_BEHIND_MS = 100;

/** Returns the requests per second that clients get answered if each waits for its answer. */
export async function capacityOf(attempt: Attempt, seconds: number, clients = 64): Promise<number> {
  const start = performance.now();
  let sent = 0;
  let served = 0;
  const client = async (): Promise<void> => {
    while (performance.now() - start < 1_000 * seconds) if (isServed(await attempt(sent++, PATIENCE_MS))) served += 1;
  };
  await Promise.all(Array.from({ length: clients }, client));
  return (1_000 * served) / (performance.now() - start);
}

/**
 * Returns when the last attempt has ended. A client that retries makes up to three attempts of 2 s, and obeys
 * `Retry-After`. It has no budget, so the offered load triples.
 */
export async function offer(attempt: Attempt, perSecond: number, seconds: number, retries: boolean): Promise<Offered> {
  const result = { latencies: [] as number[], refused: 0, timedOut: 0, failed: [] as number[], unsent: 0 };
  const start = performance.now();
  const isOver = (): boolean => performance.now() - start >= 1_000 * seconds;
  let open = 0;
  const once = async (n: number): Promise<Outcome> => {
    open += 1;
    const outcome = await attempt(n, retries ? RETRIES.patienceMs : PATIENCE_MS);
    open -= 1;
    return outcome;
  };
  const client = async (n: number): Promise<void> => {
    for (let left = retries ? RETRIES.attempts : 1; left > 0 && !isOver(); left--) {
      if (open >= MOST_OPEN) return void result.unsent++;
      const sentAt = performance.now();
      const outcome = await once(n);
      if (isServed(outcome) && isOver()) return;
      if (isServed(outcome)) return void result.latencies.push(performance.now() - sentAt);
      if (outcome.status === 429 || outcome.status === 503) result.refused += 1;
      else if (outcome.status === TIMED_OUT) result.timedOut += 1;
      else result.failed.push(outcome.status);
      if (left > 1) await sleep(outcome.retryAfterMs);
    }
  };
  for (let sent = 0; !isOver(); await sleep(TICK_MS)) {
    const due = (perSecond * (performance.now() - start)) / 1_000;
    const missed = Math.max(0, Math.floor(due - sent - (perSecond * MOST_BEHIND_MS) / 1_000));
    result.unsent += missed;
    for (sent += missed; sent < due; sent++) void client(sent);
  }
  // The attempts that are still open are the most likely to time out.
  while (open > 0) await sleep(TICK_MS);
  return result;
}

export function isServed({ status }: Pick<Outcome, "status">): boolean {
  return status >= 200 && status < 300;
}
