/**
 * Programs that take turns at a lock and follow a counter, with the real client. They check its
 * guarantees as they run, in the simulator and on real processes alike.
 */

import { scoped } from "../../client/abort-link.ts";
import { isTemporary } from "../../client/errors.ts";
import { type Client, connect, type Held, type LiveView, LockError } from "../../client/index.ts";
import { pause } from "../../lib/waits.ts";

const LOCK = "programs/lock";
const COUNTERS = ["programs/count", "programs/twin"] as const;
const TTL_MS = 12_000;
const ROUND_MS = 1_000;
/** The bound of docs/reference/GUARANTEES.md. */
const SAYS_SO_WITHIN_MS = 30_000;
/** A watch may first try other edges that are silent. */
const MOVES_WITHIN_MS = 45_000;

export class Programs {
  /** Rejects at the first violation. */
  readonly violated: Promise<never>;
  readonly counts = { terms: 0, losses: 0, changes: 0, notCurrent: 0 };
  readonly #fail: (invariant: string, detail: string) => void;
  readonly #token: string | null;
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>[] = [];
  readonly #views: LiveView[] = [];
  readonly #acknowledged: { readonly count: number; readonly at: number }[] = [];
  #holder: Held | undefined;

  constructor(token: string | null, violation: (invariant: string, detail: string) => Error) {
    const { promise, reject } = Promise.withResolvers<never>();
    this.#token = token;
    this.violated = promise;
    this.#fail = (invariant, detail) => reject(violation(invariant, detail));
    promise.catch(() => undefined);
  }

  async start(name: string, edges: readonly string[]): Promise<void> {
    const { signal } = this.#stop;
    const mpreg = connect({ edges, token: this.#token });
    const servedMs = await this.#witness(mpreg, edges);
    const view = await mpreg.state.follow("programs/", { signal });
    this.#views.push(view);
    this.#keep(this.#checkChanges(name, view));
    this.#repeat(() => this.#checkAge(name, view, servedMs()));
    this.#repeat(() => this.#count(mpreg));
    this.#keep(mpreg.lead(LOCK, (held) => this.#hold(name, held, servedMs), { id: name, ttlMs: TTL_MS, signal }));
  }

  /** Call it after the faults have ended. The lock must change hands again, and every view must catch up. */
  async finish(withinMs: number): Promise<void> {
    const { terms } = this.counts;
    const writes = this.#acknowledged.length;
    const end = performance.now() + withinMs;
    const hasAll = (view: LiveView): boolean =>
      view.isCurrent && countIn(view) >= (this.#acknowledged[writes]?.count ?? Infinity);
    while (this.counts.terms === terms || !this.#views.every(hasAll)) {
      if (performance.now() > end)
        this.#fail("programs-recover", `${this.counts.terms - terms} terms, views ${this.#views.map(hasAll)}`);
      await Promise.race([this.violated, pause(ROUND_MS / 4)]);
    }
    await Promise.race([this.violated, this.stop()]);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#running);
  }

  async #hold(name: string, held: Held, servedMs: () => number): Promise<void> {
    const before = this.#holder;
    this.#holder = held;
    this.counts.terms += 1;
    if (before?.signal.aborted === false) this.#fail("one-holder", `${name} has ${held.fence} beside ${before.fence}`);
    if (before && before.fencingToken >= held.fencingToken)
      this.#fail("token-rises", `${held.fence} follows ${before.fence}`);
    await pause(Math.random() ** 2 * 2 * TTL_MS, held.signal);
    if (!(held.signal.reason instanceof LockError)) return;
    this.counts.losses += 1;
    if (servedMs() > (TTL_MS * 2) / 3)
      this.#fail(
        "lease-survives",
        `an edge has served ${name} for ${servedMs()} ms, but ${held.signal.reason.message}`,
      );
  }

  async #count({ state }: Client): Promise<void> {
    const { signal } = this.#stop;
    const { value = 0, version = 0 } =
      (await state.get<number>(COUNTERS[0], { signal, consistency: "linearizable" })) ?? {};
    const writes = COUNTERS.map((key) => ({ op: "put" as const, key, value: value + 1 }));
    const written = state.transaction({ conditions: [{ key: COUNTERS[0], version }], writes }, { signal });
    if (await written.catch(() => null)) this.#acknowledged.push({ count: value + 1, at: performance.now() });
  }

  async #checkChanges(name: string, view: LiveView): Promise<void> {
    let count = countIn(view);
    const isWaiter = (key: string): boolean => key.startsWith(`${LOCK}/`);
    const waiters = new Set([...view].map(({ key }) => key).filter(isWaiter));
    for await (const change of view.changes()) {
      const { key, value } = change;
      this.counts.changes += 1;
      if (key === COUNTERS[0] && value !== ++count)
        this.#fail("each-change-once", `${name} got ${value}, not ${count}`);
      if (countIn(view) !== countIn(view, COUNTERS[1])) this.#fail("view-is-whole", `${name} sees half a transaction`);
      if (change.type === "delete") waiters.delete(key);
      else if (isWaiter(key)) waiters.add(key);
      else if (key === LOCK && [...waiters].findIndex((waiter) => waiter.endsWith(`/${change.lease}`)) > 0)
        this.#fail("waiters-in-order", `${change.lease} has the lock, but the queue is ${[...waiters]}`);
      const holder = this.#holder;
      if (
        change.type === "delete" &&
        key === LOCK &&
        holder?.signal.aborted === false &&
        holder.fencingToken < change.revision
      )
        this.#fail("signal-comes-first", `${holder.fence} has ended, and its holder does not know`);
    }
  }

  #checkAge(name: string, view: LiveView, servedMs: number): void {
    const missing = this.#acknowledged.find(({ count }) => count > countIn(view));
    const behindMs = missing ? performance.now() - missing.at : 0;
    if (!view.isCurrent) this.counts.notCurrent += 1;
    else if (behindMs > SAYS_SO_WITHIN_MS) this.#fail("current-or-says-so", `${name} is ${behindMs} ms behind`);
    if (Math.min(behindMs, servedMs) > MOVES_WITHIN_MS) this.#fail("watch-moves", `${name} is ${behindMs} ms behind`);
  }

  /** Writes through each edge without the client. Returns for how long the best edge has answered every write promptly. */
  async #witness(mpreg: Client, edges: readonly string[]): Promise<() => number> {
    const { lease_id } = await mpreg.call(({ api }) => api.leases.$post({ header: {}, json: { ttl_ms: 86_400_000 } }));
    const headers = this.#token === null ? {} : { authorization: `Bearer ${this.#token}` };
    const spans = edges.map((edge) => {
      const span = { from: Infinity, to: 0 };
      const renew = async ({ signal }: AbortController): Promise<boolean> =>
        (await (await fetch(`${edge}/api/leases/${lease_id}`, { method: "PUT", headers, signal })).text()).includes(
          "ttl_ms",
        );
      this.#repeat(async () => {
        const isServed = await scoped(null, renew, ROUND_MS).catch(() => false);
        span.to = performance.now();
        span.from = isServed ? Math.min(span.from, span.to) : Infinity;
      });
      return span;
    });
    return () => Math.max(...spans.map(({ from, to }) => to - from));
  }

  #repeat(work: () => Promise<void> | void): void {
    const rounds = async (): Promise<void> => {
      while (await pause(ROUND_MS, this.#stop.signal))
        await work()?.catch((error) => isTemporary(error) || Promise.reject(error));
    };
    this.#keep(rounds());
  }

  #keep(work: Promise<void>): void {
    this.#running.push(
      work.catch((error: Error) => this.#stop.signal.aborted || this.#fail("program-goes-on", String(error.stack))),
    );
  }
}

function countIn(view: LiveView, key: string = COUNTERS[0]): number {
  return view.get<number>(key)?.value ?? 0;
}
