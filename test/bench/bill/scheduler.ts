/**
 * Replaces the clock and the timers of this process. One event runs at a time, with all the promises that it settles, so
 * every timer and every millisecond of CPU time belongs to a known invocation.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { threadCpuUsage } from "node:process";
import { setImmediate as realTurn } from "node:timers/promises";
import type { Random } from "../../../hub-core/base/random.ts";
import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { EventHeap } from "../../simulation/clock/event-heap.ts";
import { cipherAtOnce } from "./ciphers.ts";
import { enter, type ModuleState } from "./module-state.ts";

/** A request to an isolate, or a Durable Object. */
export interface Owner {
  readonly place: Coordinates;
  /** The variables of its isolate. Absent if it runs none of MPREG's code. */
  readonly state?: ModuleState;
  /** The name of its script, if it is a request. */
  readonly script?: string;
  /** The number of its machine in the data centre, if it is a request. */
  readonly machine?: number;
  waitUntil?(work: Promise<unknown>): void;
  /** Its timers no longer fire, and its calls get no answer. */
  isOver?(): boolean;
  /** Called for each timer and call. The result is called when that has ended. */
  hold?(): () => void;
  ran?(cpuMs: DurationMs): void;
  /** Called for each of its calls to a hub or to a region. */
  synced?(): void;
}

/** A timer that has fired, or a call to a hub that has ended. */
export interface Wait {
  /** The hub's place. Null for a timer. */
  readonly hubAt: Coordinates | null;
  readonly startedAt: Millis;
  readonly endedAt: Millis;
}

/** A hub's chain of causes never ends. */
const MAX_WAITS = 16;
/** So many timers of 0 ms in one instant are a loop, which would stop virtual time. */
const MAX_INSTANT_TIMERS = 20_000;
const OUTSIDE: Owner = { place: { latitude: 0, longitude: 0 } };

interface Event {
  readonly waits: readonly Wait[];
  readonly owner: Owner;
  run: (() => void) | null;
}

const CIPHERS = ["importKey", "sign", "verify", "digest", "encrypt", "decrypt"] as const;

export class Scheduler {
  now: Millis = Date.UTC(2027, 0, 1);
  /** How far the clock of a data centre is ahead. Timers keep their length. */
  readonly clockErrors = new Map<Coordinates, DurationMs>();
  /** A request can continue in the event of another one, if both wait for one promise. */
  readonly #owners = new AsyncLocalStorage<Owner>();
  /** The waits that have led to the running event. */
  #waits: readonly Wait[] = [];
  /** The latest answer of a hub that has reached each isolate. Code that polls for one has waited for it too. */
  readonly #answers = new WeakMap<ModuleState, Wait>();
  #instantTimers = { at: 0, count: 0 };
  #events = new EventHeap<Event>();
  /** Node's ciphers run in other threads, so virtual time must wait for them. */
  readonly #ciphers = new Set<Promise<unknown>>();

  constructor() {
    const now = (): Millis => this.now + (this.clockErrors.get(this.owner.place) ?? 0);
    const VirtualDate = new Proxy(Date, {
      construct: (Real, given) => new Real(...((given.length > 0 ? given : [now()]) as [Millis])),
    });
    Date.now = now;
    const startedAt = this.now;
    Object.defineProperties(performance, { timeOrigin: { value: startedAt }, now: { value: () => now() - startedAt } });
    Object.assign(globalThis, {
      Date: VirtualDate,
      setTimeout: (run: () => void, ms = 0) => this.#setTimer(run, ms),
      setInterval: (run: () => void, ms: DurationMs) => this.#setInterval(run, ms),
      clearInterval: (cancel?: () => void) => cancel?.(),
      clearTimeout: (cancel?: () => void) => cancel?.(),
    });
    AbortSignal.timeout = (ms) => {
      const late = new AbortController();
      this.#afterWait(ms, () => late.abort(new DOMException("too late", "TimeoutError")));
      return late.signal;
    };
    for (const name of CIPHERS) this.#awaitCalls(name);
  }

  get owner(): Owner {
    return this.#owners.getStore() ?? OUTSIDE;
  }

  /** Returns what has delayed the running code since `at`. Work that merely ran beside it is left out. */
  waitsSince(at: Millis): Wait[] {
    return this.#waits.filter(({ endedAt }) => endedAt > at);
  }

  after(ms: DurationMs, owner: Owner, run: () => void): Event {
    const event = { owner, run, waits: this.#waits };
    this.#events.push(this.now + Math.max(0, Math.round(ms)), event);
    return event;
  }

  /** Runs `work` as `callee`, and carries the result back. */
  call<T>(eachWayMs: DurationMs, callee: Owner, work: () => T | Promise<T>): Promise<T> {
    const caller = this.owner;
    const release = caller.hold?.();
    return new Promise<T>((resolve) => {
      this.after(eachWayMs, callee, () => {
        const done = callee.hold?.();
        const result = new Promise<T>((settle) => settle(work()));
        const answer = (): void => {
          done?.();
          this.after(eachWayMs, caller, () => resolve(result.finally(release)));
        };
        result.then(answer, answer);
      });
    });
  }

  /** Like `call`, and counts as a wait for everything that follows from the answer. */
  callHub<T>(eachWayMs: DurationMs, hub: Owner, work: () => T | Promise<T>): Promise<T> {
    const startedAt = this.now;
    const before = this.#waits;
    return this.call(eachWayMs, hub, work).finally(() => {
      this.#waits = [...before, ...this.waitsSince(startedAt)];
      this.#noteWait(hub.place, startedAt);
      this.#noteAnswer(this.owner);
    });
  }

  async run(forMs: DurationMs): Promise<void> {
    const end = this.now + forMs;
    while (this.#events.nextAt <= end) {
      const { at, item } = this.#events.pop() as { at: Millis; item: Event };
      this.now = at;
      if (!item.run || item.owner.isOver?.()) continue;
      this.#waits = item.waits;
      if (item.owner.state) enter(item.owner.state);
      this.#noteAnswer(item.owner);
      const cpuMs = item.owner.ran ? threadCpuMs() : 0;
      this.#owners.run(item.owner, item.run);
      for (await realTurn(); this.#ciphers.size > 0; await realTurn()) await Promise.allSettled(this.#ciphers);
      item.owner.ran?.(threadCpuMs() - cpuMs);
    }
    this.now = end;
  }

  /** Lets time pass until `work` has ended. */
  async finish<T>(work: () => Promise<T>): Promise<T> {
    const { promise, resolve } = Promise.withResolvers<T>();
    let isOver = false;
    const result = promise.finally(() => (isOver = true));
    this.after(0, this.owner, () => resolve(work()));
    while (!isOver) await this.run(10);
    return result;
  }

  /** Also moves to the next full hour, so that the hubs' periodic work does not depend on earlier runs. */
  clear(): void {
    this.now = Math.ceil(this.now / 3_600_000) * 3_600_000;
    this.#events = new EventHeap();
  }

  /** Makes a run independent of the runs before it, and of the ids that hubs and edges would draw. */
  restart(random: Random): void {
    this.now = performance.timeOrigin;
    this.#waits = [];
    this.clockErrors.clear();
    this.clear();
    Math.random = () => (random.uint32() + 0.5) / 2 ** 32;
    Object.assign(crypto, {
      randomUUID: () => "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".replace(/x/g, () => random.below(16).toString(16)),
      getRandomValues(values: Uint8Array | Uint32Array) {
        values.set(values.map(() => random.uint32()));
        return values;
      },
    });
  }

  #noteWait(hubAt: Coordinates | null, startedAt: Millis): void {
    if (this.now > startedAt)
      this.#waits = [...this.#waits.slice(1 - MAX_WAITS), { hubAt, startedAt, endedAt: this.now }];
  }

  #noteAnswer({ script, state }: Owner): void {
    const last = this.#waits.at(-1);
    if (script && state && last?.hubAt && last.endedAt === this.now) this.#answers.set(state, last);
  }

  #afterWait(ms: DurationMs, run: () => void): Event {
    const startedAt = this.now;
    return this.after(ms, this.owner, () => {
      const answer = this.owner.state && this.#answers.get(this.owner.state);
      if (answer && answer.endedAt >= startedAt && !this.#waits.includes(answer))
        this.#waits = [...this.#waits, answer];
      this.#noteWait(null, startedAt);
      run();
    });
  }

  #setInterval(run: () => void, ms: DurationMs): () => void {
    const tick = (): void => {
      cancel = this.#setTimer(tick, ms);
      run();
    };
    let cancel = this.#setTimer(tick, ms);
    return () => cancel();
  }

  /** Returns the function that cancels the timer. */
  #setTimer(run: () => void, ms: DurationMs): () => void {
    if (this.#instantTimers.at !== this.now) this.#instantTimers = { at: this.now, count: 0 };
    if (ms < 1 && ++this.#instantTimers.count > MAX_INSTANT_TIMERS) {
      const loop = new Error(`a timer of ${ms} ms is set in a loop`);
      // The looping code could catch an error that is thrown here.
      void Promise.reject(loop);
    }
    const release = this.owner.hold?.();
    const cancel = (): void => {
      if (event.run) release?.();
      event.run = null;
    };
    const event = this.#afterWait(ms, () => {
      cancel();
      run();
    });
    return cancel;
  }

  /** Thousands of isolates import the same keys, which would take much of the run. */
  #awaitCalls(name: (typeof CIPHERS)[number]): void {
    const real = (crypto.subtle[name] as (...input: unknown[]) => Promise<unknown>).bind(crypto.subtle);
    const awaited = (...input: unknown[]): Promise<unknown> => {
      const call = real(...input).finally(() => this.#ciphers.delete(call));
      this.#ciphers.add(call);
      return call;
    };
    const known = new Map<string, Promise<unknown>>();
    const remembered = (...input: unknown[]): Promise<unknown> => {
      const key = input.map(identityOf).join();
      if (!known.has(key)) known.set(key, awaited(...input));
      return known.get(key) as Promise<unknown>;
    };
    const later = name === "encrypt" || name === "decrypt" ? awaited : remembered;
    Object.assign(crypto.subtle, {
      [name]: async (...input: unknown[]) => cipherAtOnce(name, input) ?? later(...input),
    });
  }
}

const keyNumbers = new Map<CryptoKey, number>();

function identityOf(input: unknown): string | number {
  if (input instanceof ArrayBuffer || input instanceof Uint8Array) return new Uint8Array(input).toBase64();
  if (!(input instanceof CryptoKey)) return JSON.stringify(input);
  if (!keyNumbers.has(input)) keyNumbers.set(input, keyNumbers.size);
  return keyNumbers.get(input) as number;
}

function threadCpuMs(): DurationMs {
  const { user, system } = threadCpuUsage();
  return (user + system) / 1_000;
}
