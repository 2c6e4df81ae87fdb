/** Notices a heap beyond the limit of an isolate. It does not reset the isolate, so that a large federation still runs. */
import { LIMITS } from "./limits.ts";

/** Gives the isolate the global function `getV8Statistics`. */
export const HEAP_FLAG = "--expose-statistics";
/** Reading the statistics walks the whole heap, which takes a few milliseconds for every 10 MiB. */
export const HEAP_CHECK_MS = 20_000;

/** V8's function, which first collects garbage if it is asked to. */
export type Statistics = (collect: boolean) => Readonly<Record<string, number>>;

/** The spaces of the heap, and the contents of buffers, which Cloudflare counts too. */
const USED = /_space_live_bytes$|^amount_of_external_allocated_memory$/;

export class HeapWatch {
  readonly #statistics: Statistics | undefined;
  #checkedAt: number | null = null;

  constructor(statistics: Statistics | undefined) {
    this.#statistics = statistics;
  }

  /** Returns the live bytes if a check is due and they exceed the limit. */
  excess(now: number): number | null {
    this.#checkedAt ??= now;
    if (Math.abs(now - this.#checkedAt) < HEAP_CHECK_MS) return null;
    this.#checkedAt = now;
    if (this.#usedBytes(false) <= LIMITS.memory_bytes) return null;
    const live = this.#usedBytes(true);
    return live > LIMITS.memory_bytes ? live : null;
  }

  #usedBytes(collect: boolean): number {
    const figures = Object.entries(this.#statistics?.(collect) ?? {});
    return figures.reduce((sum, [name, bytes]) => (USED.test(name) ? sum + bytes : sum), 0);
  }
}
