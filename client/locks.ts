/**
 * Locks and leader election. A holder learns of a loss while it still has time to stop (CLIENT-2):
 *
 *   0          1/6                       2/3                 1 × TTL
 *   renewal    next renewal, retries …   the signal aborts   another process can acquire the lock
 */
import { randomUuid } from "../lib/http/random-ids.ts";
import { pause } from "../lib/waits.ts";
import { scoped } from "./abort-link.ts";
import { notify, outliveRequest, warn } from "./background.ts";
import { isRefusedToken, LockError, UnreachableError } from "./errors.ts";
import { acquire, type Grant, type LockAccess, type Wish } from "./lock-queue.ts";
import { IS_WORKER } from "./runtime.ts";
import { keyMethods, type ScopeOptions } from "./state.ts";
import { steadyNow } from "./steady-clock.ts";
import { DEFAULT_TTL_MS } from "./timeouts.ts";

export interface Held {
  /** Higher than that of every earlier holder. */
  readonly fencingToken: number;
  /** Aborts with a `LockError` before the lease can have expired. It also aborts with the caller's signal, and at the release. */
  readonly signal: AbortSignal;
  /** For the option `fence` of a write in the same scope. */
  readonly fence: string;
  /** For the option `lease` of a write, whose key then ends with the lock. */
  readonly lease: string;
}

export interface LockOptions extends ScopeOptions {
  /** How long the lock outlives a holder that has died. Default: 15 s. */
  readonly ttlMs?: number;
  /** How long to wait for the lock, or 0 to try once. Default: no limit. */
  readonly timeoutMs?: number;
  /** The value of the lock's key, which shows others who holds it. */
  readonly value?: unknown;
  /** Gets each new reason to wait, and may throw to give up. By default, `lock` gives up only if no edge has ever answered. */
  readonly waiting?: (obstacle: Error, isFirst: boolean) => void;
  /** Called if the release fails. The lock is then free when its lease expires. Default: `console.warn`. */
  readonly notReleased?: (error: Error) => void;
}

export interface LeadOptions extends Omit<LockOptions, "timeoutMs" | "value"> {
  /** The name that `leader` returns. Default: a random one. */
  readonly id?: string | undefined;
}

export interface LockMethods {
  /**
   * Waits for the lock, runs `work`, releases the lock and returns the work's result. Throws `LockError` after
   * `timeoutMs`, or if the lock was lost before the work ended.
   */
  lock<T>(name: string, work: (held: Held) => T | Promise<T>, options?: LockOptions): Promise<T>;
  leader(name: string, options?: ScopeOptions): Promise<{ id: string; fencingToken: number } | undefined>;
}

const GIVE_UP_AT = 2 / 3;
const VERIFY_EVERY_MS = 1_000;
/** Work that returns at once must not flood the group with elections. */
const ELECTION_EVERY_MS = 1_000;

export function lockMethods(access: LockAccess): LockMethods {
  const lock: LockMethods["lock"] = async (key, work, options = {}) => {
    const { ttlMs = DEFAULT_TTL_MS, timeoutMs = Infinity, value = null, waiting = failIfNeverReached } = options;
    if (!(ttlMs > 0) || Number.isNaN(timeoutMs)) throw new TypeError("ttlMs must be above 0, and timeoutMs a number");
    const wish = { ...options, key, value, ttlMs, timeoutMs, waiting };
    const grant = await acquire(access, wish);
    try {
      options.signal?.throwIfAborted();
      return await scoped(options.signal, (scope) => hold(access, wish, grant, scope, work));
    } finally {
      // Ends the lease instead of deleting the key, which may belong to the next holder by now.
      const { notReleased = (error) => warn(`the lock ${key} stays taken until its lease expires`, error) } = options;
      await grant.lease.release().catch((error: Error) => notify(notReleased, error));
    }
  };
  return {
    lock(key, work, options) {
      const ended = lock(key, work, options);
      // A visitor who disconnects would otherwise stop the work halfway, and leave the lock taken for its TTL.
      outliveRequest(ended.catch(() => null));
      return ended;
    },
    async leader(name, options) {
      const { get } = keyMethods(access.within(DEFAULT_TTL_MS));
      const holder = await get<{ id?: string } | null>(name, { ...options, consistency: "linearizable" });
      return holder?.lease ? { id: holder.value?.id ?? holder.lease, fencingToken: holder.fencing_token } : undefined;
    },
  };
}

export async function lead(
  lock: LockMethods["lock"],
  name: string,
  work: (held: Held) => unknown,
  { id = randomUuid(), ...options }: LeadOptions = {},
): Promise<void> {
  for (let nextAt = 0; await pause(nextAt - steadyNow(), options.signal);) {
    nextAt = steadyNow() + ELECTION_EVERY_MS;
    await lock(name, work, { waiting: warnOfToken, ...options, value: { id } }).catch((error: unknown) => {
      const isLost = error instanceof LockError && error.code === "lock_lost" && error.key === name;
      if (!isLost && !options.signal?.aborted) throw error;
    });
  }
}

/** That suggests a wrong address or a wrong token. */
function failIfNeverReached(obstacle: Error, isFirst: boolean): void {
  if (isFirst && (obstacle instanceof UnreachableError || isRefusedToken(obstacle))) throw obstacle;
  warnOfToken(obstacle);
}

function warnOfToken(obstacle: Error): void {
  if (isRefusedToken(obstacle)) warn("a lock waits for a new token", obstacle);
}

/** A Worker's timers end with their request, so a later request that looks at the signal must run the check. */
function checkOnUse(signal: AbortSignal, check: () => void): void {
  for (const name of ["aborted", "reason", "throwIfAborted"]) {
    const get = (): unknown => {
      if (!Reflect.get(AbortSignal.prototype, "aborted", signal)) check();
      return Reflect.get(AbortSignal.prototype, name, signal);
    };
    Object.defineProperty(signal, name, { get });
  }
}

async function hold<T>(
  access: LockAccess,
  { key, scope }: Wish,
  { lease, fencingToken }: Grant,
  stop: AbortController,
  work: (held: Held) => T | Promise<T>,
): Promise<T> {
  const { get } = keyMethods(access.within(lease.ttlMs));
  let loss: LockError | undefined;
  const lose = (reason: string): void => {
    loss ??= new LockError("lock_lost", key, { reason, remainingMs: Math.max(0, lease.msUntil(1)) });
    // Work that ignores its signal must not keep others waiting.
    lease.abandon();
    stop.abort(loss);
  };
  const checkLease = (): void => {
    if (lease.ended.aborted) lose("its lease has expired or was revoked");
    else if (lease.msUntil(GIVE_UP_AT) <= 0)
      lose(`its lease could not be renewed in time (${lease.failure ?? "no answer"})`);
  };
  // Renewals succeed even after an operator has deleted or overwritten the key. A failed read proves nothing.
  const checkKey = (): Promise<void> =>
    get(key, { scope, signal: lease.ended, consistency: "linearizable" }).then(
      (holder) => (holder?.lease === lease.id ? undefined : lose("its key was deleted or replaced")),
      () => undefined,
    );
  const repeat = async (check: () => unknown, afterMs: () => number): Promise<void> => {
    while (await pause(afterMs(), lease.ended)) await check();
  };
  if (IS_WORKER) checkOnUse(stop.signal, checkLease);
  lease.ended.addEventListener("abort", checkLease);
  void repeat(checkLease, () => lease.msUntil(GIVE_UP_AT));
  void repeat(checkKey, () => VERIFY_EVERY_MS);
  const held = { fencingToken, signal: stop.signal, fence: `${key}@${fencingToken}`, lease: lease.id };
  const [result] = await Promise.allSettled([(async () => work(held))()]);
  // Work that blocks the event loop keeps the timers from running. A fenced write may notice a loss before the next check.
  checkLease();
  if (result.status === "rejected" && !stop.signal.aborted) await checkKey();
  if (loss)
    throw result.status === "rejected" && result.reason !== loss ? Object.assign(loss, { cause: result.reason }) : loss;
  if (result.status === "rejected") throw result.reason;
  return result.value;
}
