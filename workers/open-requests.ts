/**
 * Tracks requests that have no response headers yet, so that a graceful shutdown can wait for them. Open streams and
 * WebSockets do not count and cannot delay the shutdown.
 */
import type { DurationMs, Millis } from "../hub-core/common/types.ts";

/** Entries expire, because the platform may silently cancel a request after its client disconnects. */
const DROPPED_AFTER_MS: DurationMs = 120_000;

interface OpenRequest {
  readonly since: Millis;
}

export class OpenRequests {
  /** Oldest first. */
  readonly #open = new Set<OpenRequest>();

  /** Tracks a request while `answering` runs. `left` signals a client disconnect, after which it may never finish. */
  async during<T>(answering: () => Promise<T>, left?: AbortSignal): Promise<T> {
    const request = { since: Date.now() };
    this.#forget(request.since);
    this.#open.add(request);
    left?.addEventListener("abort", () => this.#open.delete(request), { once: true });
    try {
      return await answering();
    } finally {
      this.#open.delete(request);
    }
  }

  #forget(now: Millis): void {
    for (const request of this.#open) {
      if (now - request.since < DROPPED_AFTER_MS) return;
      this.#open.delete(request);
    }
  }

  get count(): number {
    return this.#open.size;
  }

  get oldest(): Millis | null {
    const [first] = this.#open;
    return first?.since ?? null;
  }
}

/** Shared by all requests of this isolate. */
export const openRequests = new OpenRequests();
