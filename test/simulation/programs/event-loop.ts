/**
 * Runs asynchronous code on a world's virtual time. It replaces this thread's clocks, timers and randomness. After each
 * action of the clock, all promises settle before the next one runs, so a seed always gives the same run.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate as realTurn } from "node:timers/promises";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { POOL_BYTES, randomIds, randomUuid } from "../../../lib/http/random-ids.ts";
import type { World } from "../world.ts";

interface Timer {
  run: (() => void) | null;
  unref(): Timer;
}

export class EventLoop implements Disposable {
  readonly #world: World;
  readonly #undo: (() => void)[] = [];
  #isDisposed = false;

  constructor(world: World) {
    this.#world = world;
    const { clock } = world;
    const random = world.random("event loop");
    this.replace(globalThis, {
      setTimeout: (run: () => void, ms = 0): Timer => {
        const timer: Timer = { run: AsyncLocalStorage.bind(run), unref: () => timer };
        this.after(Math.max(1, ms), () => timer.run?.());
        return timer;
      },
      clearTimeout: (timer?: Timer) => timer && Object.assign(timer, { run: null }),
    });
    this.replace(AbortSignal, {
      timeout: (ms: DurationMs): AbortSignal => {
        const late = new AbortController();
        this.after(ms, () => late.abort(new DOMException("too late", "TimeoutError")));
        return late.signal;
      },
    });
    this.replace(Date, { now: () => Math.floor(clock.now) });
    this.replace(performance, { now: () => world.elapsed, timeOrigin: clock.now - world.elapsed });
    this.replace(Math, { random: () => random.float() });
    this.replace(crypto, {
      getRandomValues: (bytes: Uint8Array) =>
        Object.assign(
          bytes,
          bytes.map(() => random.below(256)),
        ),
      randomUUID: randomUuid,
    });
    // Uses up the bytes that an earlier run has left in the pool.
    randomIds("x".repeat(POOL_BYTES))();
  }

  /** The world may run on after the loop. A program that woke up then would use the real network and real timers. */
  wake(run: () => void): void {
    if (!this.#isDisposed) run();
  }

  after(ms: DurationMs, run: () => void): void {
    this.#world.clock.after(ms, () => this.wake(run));
  }

  /** The properties return when the loop is disposed. */
  replace(object: object, properties: Readonly<Record<string, unknown>>): void {
    for (const [name, value] of Object.entries(properties)) {
      const before = Object.getOwnPropertyDescriptor(object, name);
      Object.defineProperty(object, name, { value, configurable: true, writable: true });
      this.#undo.unshift(() =>
        before ? Object.defineProperty(object, name, before) : Reflect.deleteProperty(object, name),
      );
    }
  }

  /** Lets time pass until `work` has ended. */
  async finish<T>(work: Promise<T>, withinMs: DurationMs): Promise<T> {
    const { clock } = this.#world;
    const end = clock.now + withinMs;
    let isOver = false;
    void Promise.allSettled([work]).then(() => (isOver = true));
    for (await realTurn(); !isOver; await realTurn()) {
      if (clock.nextAt > end) throw new Error(`the programs have not ended after ${withinMs} ms`);
      clock.runUntil(clock.nextAt);
    }
    return work;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    for (const undo of this.#undo) undo();
  }
}
