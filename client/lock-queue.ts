/**
 * Acquires a lock, which is a strong key on its holder's lease. That key alone gives exclusion, also against programs
 * that know no queue. For the order, each waiter has a key of its own, and watches only the one before it (CLIENT-3).
 */
import { hash32 } from "../hub-core/base/random.ts";
import { pause, within } from "../lib/waits.ts";
import { scoped } from "./abort-link.ts";
import { isTemporary, LockError, ProblemError, UnreachableError, undefinedOn } from "./errors.ts";
import type { Failover } from "./failover.ts";
import { Lease } from "./lease.ts";
import type { Methods } from "./methods.ts";
import { IS_BROWSER } from "./runtime.ts";
import { type Entry, type KeyMethods, keyMethods, pages, type ScopeOptions, scopeOf } from "./state.ts";
import type { Call } from "./typed.ts";

export interface LockAccess {
  readonly edges: Pick<Failover, "names" | "awaitsToken">;
  /** Makes calls whose deadlines follow from this TTL. */
  within(ttlMs: number): Call;
  readonly watch: Methods["watch"];
}

export interface Wish extends ScopeOptions {
  readonly key: string;
  readonly value: unknown;
  readonly ttlMs: number;
  readonly timeoutMs: number;
  /** Gets each reason to wait. It may throw to give up. */
  waiting(obstacle: Error, isFirst: boolean): void;
}

export interface Grant {
  readonly lease: Lease;
  readonly fencingToken: number;
}

/** A waiter that has died blocks the queue for no longer than this, whatever the lock's TTL. */
const LONGEST_WAITER_TTL_MS = 15_000;
const RETRY_MS = 500;
/** The first try gets at least this long, so that a short timeout can get a free lock. */
const FIRST_TRY_MS = 2_500;
/** After a timeout, the caller waits this long for the release of the waiter's lease, which then goes on without it. */
const CLEAN_UP_MS = 800;
/** Leaves room for the rest of a waiter's key, within the 512 bytes of a name. */
const LONGEST_NAME_BYTES = 400;
/** Browsers allow six connections, and renewals need some of them. Further waiters poll. */
let freeStreams = IS_BROWSER ? 2 : Infinity;

export function acquire(access: LockAccess, wish: Wish): Promise<Grant> {
  return scoped(wish.signal, (scope) => new Waiter(access, wish, scope).run());
}

class Waiter {
  readonly #access: LockAccess;
  readonly #wish: Wish;
  readonly #stop: AbortController;
  readonly #options: ScopeOptions;
  readonly #state: KeyMethods;
  readonly #queue: string;
  readonly #waiterTtlMs: number;
  /** By TTL. One lease serves for waiting and for holding, unless the lock's TTL is long. */
  readonly #leases = new Map<number, Lease>();
  #obstacle: Error | null = null;
  #isOverdue: boolean;

  constructor(access: LockAccess, wish: Wish, stop: AbortController) {
    this.#access = access;
    this.#wish = wish;
    this.#stop = stop;
    this.#options = { scope: scopeOf(wish), signal: stop.signal };
    this.#waiterTtlMs = Math.min(wish.ttlMs, LONGEST_WAITER_TTL_MS);
    this.#state = keyMethods(access.within(this.#waiterTtlMs));
    this.#queue = queueOf(wish.key);
    this.#isOverdue = wish.timeoutMs <= 0;
  }

  async run(): Promise<Grant> {
    const { timeoutMs } = this.#wish;
    const granted = this.#wait();
    if (timeoutMs <= 0) return granted;
    let grant = await within(timeoutMs, granted);
    this.#isOverdue = true;
    if (!this.#obstacle) grant ??= await within(FIRST_TRY_MS - timeoutMs, granted);
    if (grant) return grant;
    const silence = new DOMException("no answer in time", "TimeoutError");
    this.#stop.abort(this.#obstacle ?? new UnreachableError(this.#access.edges.names, silence));
    await within(
      CLEAN_UP_MS,
      granted.then(({ lease }) => lease.release()).catch(() => undefined),
    );
    throw this.#stop.signal.reason;
  }

  async #wait(): Promise<Grant> {
    const { signal } = this.#stop;
    try {
      for (;;) {
        signal.throwIfAborted();
        const grant = await this.#advance().catch((error: unknown) => this.#failed(error));
        if (!grant) continue;
        this.#leases.delete(grant.lease.ttlMs);
        void this.#leave();
        return grant;
      }
    } catch (error) {
      // A write that got no answer may still have taken the lock.
      await this.#leave();
      throw error;
    }
  }

  /** Each step starts from what the hubs have, so it does not matter whether an unanswered write was applied. */
  async #advance(): Promise<Grant | undefined> {
    const { key, value, ttlMs } = this.#wish;
    const [holder, waiters] = await Promise.all([this.#read(key), this.#waiters()]);
    const lease = this.#leases.get(ttlMs);
    if (lease && holder?.lease === lease.id) return this.#ifFresh({ lease, fencingToken: holder.fencing_token });
    if (holder?.lease === null) throw new LockError("not_a_lock", key, { holder });
    const position = waiters.findIndex((waiter) => waiter.key === this.#ownKey);
    const ahead = position < 0 ? waiters.at(-1) : waiters[position - 1];
    const blocker = ahead ?? holder;
    if (!blocker) return this.#claim();
    this.#mustWait(new LockError("lock_held", key, { holder }));
    if (position >= 0) {
      await this.#untilChanged(blocker);
      return ahead || this.#ownKey === null ? undefined : this.#claim();
    }
    const { id } = await this.#lease(this.#waiterTtlMs);
    await this.#state.put(this.#queue + id, value, { ...this.#options, lease: id });
    return undefined;
  }

  async #claim(): Promise<Grant | undefined> {
    const { key, value, ttlMs } = this.#wish;
    const own = this.#ownKey;
    const lease = await this.#lease(ttlMs);
    const leaving = own === null ? [] : [{ op: "delete", key: own } as const];
    const writes = [{ op: "put", key, value, lease: lease.id } as const, ...leaving];
    const claim = this.#state.transaction({ conditions: [{ key, version: 0 }], writes }, this.#options);
    const written = await undefinedOn("version_mismatch", claim);
    return written && this.#ifFresh({ lease, fencingToken: written.revision });
  }

  /** After a slow answer or a pause of this process, the lease may be about to end. */
  async #ifFresh(grant: Grant): Promise<Grant | undefined> {
    if (grant.lease.msUntil(1 / 2) > 0 && !grant.lease.ended.aborted) return grant;
    this.#mustWait(
      new LockError("lock_lost", this.#wish.key, { reason: "acquiring it took more than half of its TTL" }),
    );
    await pause(this.#waiterTtlMs / 20, this.#stop.signal);
    return undefined;
  }

  async #failed(error: unknown): Promise<undefined> {
    this.#stop.signal.throwIfAborted();
    if (error instanceof ProblemError && error.code === "lease_unknown") return void (await this.#leave());
    if (!isTemporary(error) && !this.#access.edges.awaitsToken(error)) throw error;
    this.#mustWait(error as Error);
    await pause(RETRY_MS * (0.5 + Math.random()), this.#stop.signal);
    return undefined;
  }

  #mustWait(obstacle: Error): void {
    if (this.#isOverdue) throw obstacle;
    if (obstacle.message !== this.#obstacle?.message) this.#wish.waiting(obstacle, this.#obstacle === null);
    this.#obstacle = obstacle;
  }

  /** It also polls, because a token may not be allowed to watch, and to notice that its own place in the queue is gone. */
  #untilChanged({ key, version, revision }: Read): Promise<void> {
    return scoped(this.#stop.signal, ({ signal }) => {
      const poll = async (everyMs: number): Promise<void> => {
        while (await pause(everyMs, signal))
          if (this.#ownKey === null || (await this.#read(key, signal))?.version !== version) return;
      };
      const watch = async (): Promise<void> => {
        const { scope = "global" } = this.#options;
        const changes = this.#access.watch({ kinds: ["state"], prefix: key, since: String(revision), scope, signal });
        for await (const change of changes) if (change.kind === "state" && change.key === key) return;
      };
      if (freeStreams === 0) return poll(RETRY_MS);
      freeStreams -= 1;
      const watched = watch().finally(() => (freeStreams += 1));
      return Promise.race([watched.catch(() => poll(RETRY_MS)), poll(this.#waiterTtlMs / 3)]);
    });
  }

  get #ownKey(): string | null {
    const lease = this.#leases.get(this.#waiterTtlMs);
    return lease && !lease.ended.aborted ? this.#queue + lease.id : null;
  }

  #read(key: string, signal = this.#stop.signal): Promise<Read | undefined> {
    return this.#state.get(key, { ...this.#options, signal, consistency: "linearizable" }) as Promise<Read | undefined>;
  }

  async #waiters(): Promise<Read[]> {
    const waiters: Read[] = [];
    for await (const { keys, revision } of pages(this.#access.within(this.#waiterTtlMs), this.#queue, this.#options))
      for (const entry of keys) if (entry.key === this.#queue + entry.lease) waiters.push({ ...entry, revision });
    return waiters.sort((a, b) => a.create_revision - b.create_revision);
  }

  async #lease(ttlMs: number): Promise<Lease> {
    const known = this.#leases.get(ttlMs);
    if (known && !known.ended.aborted) return known;
    const lease = await Lease.grant(this.#access.within(ttlMs), ttlMs, this.#options);
    this.#leases.set(ttlMs, lease);
    this.#stop.signal.throwIfAborted();
    return lease;
  }

  /** A lease that cannot be released expires. */
  async #leave(): Promise<void> {
    const leases = [...this.#leases.values()];
    this.#leases.clear();
    await Promise.allSettled(leases.map((lease) => lease.release()));
  }
}

/** A key, with the group's revision at the time of the read. */
type Read = Entry & { readonly revision: number };

/** The queue begins like the lock's name, so it is in the same namespace. */
function queueOf(key: string): string {
  const { read } = new TextEncoder().encodeInto(key, new Uint8Array(LONGEST_NAME_BYTES));
  return `${read === key.length ? key : key.slice(0, read) + hash32(key)}/.waiters/`;
}
