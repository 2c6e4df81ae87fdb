/**
 * Replaces the clock and the timers of this process. One event runs at a time, with all the promises that it settles, so
 * every timer and every millisecond of CPU time belongs to a known invocation.
 */
import { threadCpuUsage } from "node:process";
import { setImmediate as realTurn } from "node:timers/promises";
import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { EventHeap } from "../../simulation/clock/event-heap.ts";

/** A request to an isolate, or a Durable Object. */
export interface Owner {
  readonly place: Coordinates;
  /** Its timers no longer fire, and its calls get no answer. */
  isOver?(): boolean;
  /** Called for each timer and call. The result is called when that has ended. */
  hold?(): () => void;
  ran?(cpuMs: DurationMs): void;
}

interface Event {
  readonly owner: Owner;
  run: (() => void) | null;
}

const CIPHERS = ["importKey", "sign", "verify", "digest", "encrypt", "decrypt"] as const;

export class Scheduler {
  now: Millis = Date.UTC(2027, 0, 1);
  owner: Owner = { place: { latitude: 0, longitude: 0 } };
  #events = new EventHeap<Event>();
  /** Node's ciphers run in other threads, so virtual time must wait for them. */
  readonly #ciphers = new Set<Promise<unknown>>();

  constructor() {
    const now = (): Millis => this.now;
    const VirtualDate = new Proxy(Date, {
      construct: (Real, given) => new Real(...((given.length > 0 ? given : [now()]) as [Millis])),
    });
    Date.now = now;
    Object.assign(globalThis, {
      Date: VirtualDate,
      setTimeout: (run: () => void, ms = 0) => this.#setTimer(run, ms),
      clearTimeout: (cancel?: () => void) => cancel?.(),
    });
    AbortSignal.timeout = (ms) => {
      const late = new AbortController();
      this.after(ms, this.owner, () => late.abort(new DOMException("too late", "TimeoutError")));
      return late.signal;
    };
    for (const name of CIPHERS) this.#awaitCalls(name);
  }

  after(ms: DurationMs, owner: Owner, run: () => void): Event {
    const event = { owner, run };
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

  async run(forMs: DurationMs): Promise<void> {
    const end = this.now + forMs;
    const outside = this.owner;
    while (this.#events.nextAt <= end) {
      const { at, item } = this.#events.pop() as { at: Millis; item: Event };
      this.now = at;
      if (!item.run || item.owner.isOver?.()) continue;
      this.owner = item.owner;
      const cpuMs = item.owner.ran ? threadCpuMs() : 0;
      item.run();
      for (await realTurn(); this.#ciphers.size > 0; await realTurn()) await Promise.allSettled(this.#ciphers);
      item.owner.ran?.(threadCpuMs() - cpuMs);
    }
    this.now = end;
    this.owner = outside;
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

  clear(): void {
    this.#events = new EventHeap();
  }

  /** Returns the function that cancels the timer. */
  #setTimer(run: () => void, ms: DurationMs): () => void {
    const release = this.owner.hold?.();
    const cancel = (): void => {
      if (event.run) release?.();
      event.run = null;
    };
    const event = this.after(ms, this.owner, () => {
      cancel();
      run();
    });
    return cancel;
  }

  /** Thousands of isolates import the same keys and sign the same texts, which would take half of the run. */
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
    Object.assign(crypto.subtle, { [name]: name === "encrypt" || name === "decrypt" ? awaited : remembered });
  }
}

const keyNumbers = new Map<CryptoKey, number>();

function identityOf(input: unknown): string | number {
  if (input instanceof ArrayBuffer || input instanceof Uint8Array) return new Uint8Array(input).join(" ");
  if (!(input instanceof CryptoKey)) return JSON.stringify(input);
  if (!keyNumbers.has(input)) keyNumbers.set(input, keyNumbers.size);
  return keyNumbers.get(input) as number;
}

function threadCpuMs(): DurationMs {
  const { user, system } = threadCpuUsage();
  return (user + system) / 1_000;
}
