/**
 * Tracks requests that have no response headers yet, so that a graceful shutdown can wait for them. Open streams and
 * WebSockets do not count and cannot delay the shutdown.
 */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";

/** Entries expire, because the platform may silently cancel a request after its client disconnects. */
const DROPPED_AFTER_MS: DurationMs = 120_000;
const SWEEP_EVERY_MS: DurationMs = 1_000;

interface OpenRequest {
  readonly since: Millis;
  readonly client: Pick<Request, "signal"> | undefined;
  /** Position in the list of open requests. */
  index: number;
}

export class OpenRequests {
  /** Unordered. A `Set` would be rebuilt constantly, and its discarded tables would keep finished requests alive. */
  readonly #open: OpenRequest[] = [];
  #sweptAt: Millis = 0;

  /** Tracks a request while `answering` runs. After `client` has disconnected, it may never finish. */
  during<T>(answering: () => T, client?: OpenRequest["client"]): T {
    const answer = answering();
    if (!(answer instanceof Promise)) return answer;
    const since = Date.now();
    if (since - this.#sweptAt >= SWEEP_EVERY_MS) this.#sweep();
    const request = { since, client, index: this.#open.length };
    this.#open.push(request);
    const close = (): void => this.#close(request);
    answer.then(close, close);
    return answer;
  }

  get count(): number {
    this.#sweep();
    return this.#open.length;
  }

  get oldest(): Millis | null {
    return this.count === 0 ? null : this.#open.reduce((oldest, { since }) => Math.min(oldest, since), Infinity);
  }

  /** Polls for disconnects, because a listener on each request's signal costs as much as a routing decision. */
  #sweep(): void {
    this.#sweptAt = Date.now();
    for (const request of [...this.#open]) {
      if (this.#sweptAt - request.since >= DROPPED_AFTER_MS || request.client?.signal.aborted) this.#close(request);
    }
  }

  #close(request: OpenRequest): void {
    if (this.#open[request.index] !== request) return;
    const last = this.#open.pop() as OpenRequest;
    if (last === request) return;
    last.index = request.index;
    this.#open[last.index] = last;
  }
}

/** Shared by all requests of this isolate. */
export const openRequests = new OpenRequests();
