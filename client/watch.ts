/** Keeps a watch connected to an edge that is current, and reports when it is not (WATCH-4). */

import { pause } from "../lib/waits.ts";
import type { WatchStatus } from "../lib/watch-status.ts";
import { linkAbort } from "./abort-link.ts";
import { notify, Task, warn } from "./background.ts";
import { isRefusedToken, needsProcess, type Problem, ProblemError, problemOf, reasonOf } from "./errors.ts";
import { chunksOf, events } from "./event-stream.ts";
import type { Failover } from "./failover.ts";
import { type ExactNumber, readJson } from "./numbers.ts";
import { IS_WORKER } from "./runtime.ts";
import { type Change, WatchCursor, type Watched } from "./watch-cursor.ts";

export interface WatchOptions extends Watched {
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with true once the reader has taken all changes so far, and with false when the watch can no longer tell
   * that. A watch begins as not current.
   */
  readonly onCurrent?: (isCurrent: boolean) => void;
  /** Called with the reason when the stream breaks, or its edge is cut off. The watch continues by itself. */
  readonly interrupted?: (reason: string) => void;
  /** Reconnect after this long without data. Default: 12 s. */
  readonly silenceMs?: number;
}

/** A caller with a single edge needs only `send`. */
type Sender = Pick<Failover, "send"> & Partial<Pick<Failover, "count" | "edgeOf" | "awaitsToken">>;

const AGAIN_MS = 1_000;
const SEARCH_AGAIN_MS = 5_000;
const SILENCE_MS = 12_000;

/**
 * Yields changes until `signal` is aborted. Throws `ProblemError` if an edge rejects the watch, and `UnreachableError`
 * if the first connection fails.
 */
export function watch(edges: Sender, options: WatchOptions, exactNumber?: ExactNumber): AsyncGenerator<Change, void> {
  return new Watch(edges, options, exactNumber).changes();
}

class Watch {
  readonly #edges: Sender;
  readonly #count: number;
  readonly #o: WatchOptions;
  readonly #exactNumber: ExactNumber | undefined;
  readonly #cursor: WatchCursor;
  /** Undefined until the first stream is open. From then on, the watch chooses its edge itself. */
  #edge: number | undefined;
  /** The edges that were left since the watch was last current. */
  #left = 0;
  #isCurrent = false;
  #hasWarned = false;

  constructor(edges: Sender, options: WatchOptions, exactNumber: ExactNumber | undefined) {
    this.#edges = edges;
    this.#count = edges.count ?? 1;
    this.#o = options;
    this.#exactNumber = exactNumber;
    this.#cursor = new WatchCursor(options);
  }

  changes(): AsyncGenerator<Change, void> {
    const changes = this.#changes();
    if (!IS_WORKER) return changes;
    // A later request cannot read the stream, so the watch reconnects. A step that was left open blocks all further ones.
    const next = changes.next.bind(changes);
    const end = changes.return.bind(changes);
    let step: Task<unknown> | undefined;
    const isBlocked = async (): Promise<boolean> => (await step?.result().catch(() => undefined)) === null;
    changes.next = async () => {
      if (await isBlocked()) throw needsProcess("watch");
      const result = next();
      step = new Task(result, () => this.#report(false));
      return result;
    };
    changes.return = async () => ((await isBlocked()) ? { done: true, value: undefined } : end());
    return changes;
  }

  async *#changes(): AsyncGenerator<Change, void> {
    const { signal } = this.#o;
    while (!signal?.aborted) {
      const connection = new AbortController();
      const unlink = signal && linkAbort(signal, connection);
      let stream: ReadableStream<Uint8Array> | null = null;
      let mustPause = true;
      try {
        stream = await this.#open(connection.signal);
        yield* this.#read(stream, connection);
      } catch (error) {
        mustPause = !connection.signal.aborted && this.#recover(error, stream !== null);
      } finally {
        unlink?.();
        connection.abort();
        this.#report(false);
      }
      if (mustPause) await pause(AGAIN_MS, signal);
    }
  }

  async #open(signal: AbortSignal): Promise<ReadableStream<Uint8Array>> {
    const only = this.#edge;
    const { path, headers } = await this.#cursor.request(async (page) => {
      const response = await accepted(this.#edges.send(page, { signal }, { only }));
      return readJson(await response.text(), this.#exactNumber);
    });
    const response = await this.#connect(only, path, headers, signal);
    this.#edge = this.#edges.edgeOf?.(response) ?? 0;
    return response.body as ReadableStream<Uint8Array>;
  }

  #connect(only: number | undefined, path: string, headers: object, signal: AbortSignal): Promise<Response> {
    const init = { headers: { accept: "text/event-stream", ...headers }, signal };
    return accepted(this.#edges.send(path, init, { isStream: true, only, withinMs: SILENCE_MS }));
  }

  async *#read(stream: ReadableStream<Uint8Array>, connection: AbortController): AsyncGenerator<Change, void> {
    const cursor = this.#cursor;
    // A stream begins with its status.
    let status: WatchStatus | null = null;
    let search: AbortController | null = null;
    const silenceMs = (): number => this.#o.silenceMs ?? SILENCE_MS;
    try {
      for await (const { id, event, data } of events(chunksOf(stream, silenceMs))) {
        const body: unknown = data === null ? null : readJson(data, this.#exactNumber);
        if (event === "problem") throw new ProblemError(body as Problem);
        if (event === "status") status = body as WatchStatus;
        else yield* cursor.take(id, event, body);
        if (status?.current && cursor.isComplete) yield* cursor.endCatalog();
        this.#report(status?.current === true && cursor.isComplete);
        if (status?.reason !== "cut_off") {
          search?.abort();
          search = null;
        } else if (search === null) {
          notify(this.#o.interrupted, "the edge is cut off from the majority of the federation");
          // This edge's catalog may be older than the one that the reader has.
          if (cursor.isReplacingCatalog && this.#hasUntriedEdge) return this.#leave();
          search = new AbortController();
          if (cursor.canMove) void this.#search(search.signal, connection);
        }
      }
    } finally {
      search?.abort();
    }
  }

  /** Ends `connection` once another edge is current. Until then it still delivers the changes of its own side. */
  async #search(signal: AbortSignal, connection: AbortController): Promise<void> {
    const others = [...Array(this.#count).keys()].filter((edge) => edge !== this.#edge);
    const awaitCurrent = async (edge: number): Promise<number> => {
      while (!(await this.#becomesCurrent(edge, signal).catch(() => false))) {
        if (!(await pause(SEARCH_AGAIN_MS, signal))) throw signal.reason;
      }
      return edge;
    };
    const found = await Promise.any(others.map(awaitCurrent)).catch(() => null);
    if (found === null || signal.aborted) return;
    this.#edge = found;
    connection.abort();
  }

  async #becomesCurrent(edge: number, signal: AbortSignal): Promise<boolean> {
    const { body } = await this.#connect(edge, this.#cursor.pathFrom(undefined), {}, signal);
    for await (const { event, data } of events(chunksOf(body as ReadableStream<Uint8Array>, () => SILENCE_MS)))
      if (event === "status" && (JSON.parse(data ?? "") as WatchStatus).current) return true;
    return false;
  }

  /** Throws if the watch cannot continue. Returns whether to pause first. */
  #recover(error: unknown, wasOpen: boolean): boolean {
    if (error instanceof ProblemError && error.status === 410) {
      // Another edge may still have the changes, which are better than a snapshot.
      const needsHistory = "revision" in error.problem || !this.#cursor.canMove;
      if (needsHistory && this.#hasUntriedEdge) this.#leave();
      else if (!this.#cursor.startAgain(error.problem)) throw error;
      return wasOpen;
    }
    const awaitsToken = !wasOpen && this.#edges.awaitsToken?.(error);
    if (this.#edge === undefined || (isFinal(error, wasOpen) && !awaitsToken)) throw error;
    notify(this.#o.interrupted, error instanceof ProblemError ? error.message : reasonOf(error));
    if (awaitsToken && !this.#hasWarned) warn("a watch waits for a new token", error);
    if (awaitsToken) this.#hasWarned = true;
    if (isRefusedToken(error)) return true;
    this.#leave();
    return wasOpen || this.#left >= this.#count;
  }

  get #hasUntriedEdge(): boolean {
    return this.#count > 1 && this.#left < this.#count;
  }

  #leave(): void {
    this.#edge = ((this.#edge ?? 0) + 1) % this.#count;
    this.#left += 1;
  }

  #report(isCurrent: boolean): void {
    if (isCurrent === this.#isCurrent) return;
    if (isCurrent) this.#left = 0;
    this.#isCurrent = isCurrent;
    this.#hasWarned = false;
    notify(this.#o.onCurrent, isCurrent);
  }
}

async function accepted(sent: Promise<Response>): Promise<Response> {
  const response = await sent;
  if (!response.ok) throw new ProblemError(await problemOf(response));
  return response;
}

/** Whether an edge has rejected a watch that had begun, so that reconnecting would not help. */
function isFinal(error: unknown, wasOpen: boolean): boolean {
  if (!(error instanceof ProblemError) || error.status >= 500 || error.status === 429) return false;
  // A gateway without an edge behind it may answer 404. A token that ends during a stream may have a successor.
  return error.code !== "no_edge" && !(wasOpen && error.status === 401);
}
