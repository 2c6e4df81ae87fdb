/**
 * Consul's answers have no pages, so one may hold all keys or the whole catalog. Requests that read much therefore take
 * turns, and only a few of their responses wait for clients.
 */

import { checkHeap } from "../../../durable-objects/heap-check.ts";
import type { Caller } from "../../../hub-core/base/caller.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { Awaitable } from "../../../workers/base/awaitable.ts";
import { shed } from "../../../workers/base/shed.ts";
import { Turns } from "../../../workers/base/turns.ts";
import type { EncodedAnswer } from "../formats/index.ts";
import { NativeError } from "./native-error.ts";

export const LARGE_LENGTH = 512 * 1_024;
/** A blocking query with a larger result does not keep it while it waits, and reads it again. */
const KEPT_LENGTH = 64 * 1_024;
const CHUNK_BYTES = 64 * 1_024;
/** A client that reads nothing of a large response for this long is disconnected. */
const STALLED_AFTER_MS: DurationMs = 5_000;

const reading = new Turns(1);
const sending = new Turns(4);

/** Counts what one request has read. */
export class LargeReads {
  #length = 0;
  /** Resolves to the function that ends this request's turn, or to null under overload. */
  #turn: Promise<(() => void) | null> | null = null;
  readonly #caller: () => Caller | undefined;

  constructor(caller: () => Caller | undefined = () => undefined) {
    this.#caller = caller;
  }

  /** A page that makes the request large is not kept while the request waits for its turn. It is read again. */
  async read<Page>(load: () => Promise<Page>): Promise<Page> {
    for (;;) {
      const hasTurn = this.#turn !== null;
      if (hasTurn) await this.#awaitTurn();
      const kept = this.#keep(await load(), hasTurn);
      if (kept !== null) return kept;
    }
  }

  /** Waits for a turn if the answer will be large, although little was read from hubs. */
  async expect(length: number): Promise<void> {
    this.#length = Math.max(this.#length, length);
    if (length > LARGE_LENGTH) await this.#awaitTurn();
  }

  /** Call it before a long wait, and at the end. Returns whether what was read is small enough to be kept. */
  endTurn(): boolean {
    const isSmall = this.#length <= KEPT_LENGTH;
    if (!isSmall) checkHeap();
    void this.#turn?.then((end) => end?.());
    this.#turn = null;
    this.#length = 0;
    return isSmall;
  }

  /** A large body counts as being sent until its client has read it. */
  send(answer: EncodedAnswer): Awaitable<EncodedAnswer<BodyInit>> {
    const { body } = answer;
    if (this.#turn === null || body === null || body.length <= LARGE_LENGTH) return answer;
    const bytes = typeof body === "string" ? new TextEncoder().encode(body) : body;
    // Without a turn it is sent all the same, because it may be the result of a write.
    return sending.take().then((ended) => ({ ...answer, body: inChunks(bytes, () => ended?.()) }));
  }

  #keep<Page>(page: Page, hasTurn: boolean): Page | null {
    this.#length += JSON.stringify(page).length;
    if (hasTurn || this.#length <= LARGE_LENGTH) return page;
    const { isFree } = reading;
    this.#turn ??= reading.take(this.#caller());
    return isFree ? page : null;
  }

  async #awaitTurn(): Promise<void> {
    this.#turn ??= reading.take(this.#caller());
    if ((await this.#turn) === null) throw new NativeError(shed("listing").problem);
  }
}

function inChunks(bytes: Uint8Array, ended: () => void): ReadableStream<Uint8Array> {
  let unsent: Uint8Array | null = bytes;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const end = (): void => {
    clearTimeout(timer);
    unsent = null;
    ended();
  };
  const expectRead = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    clearTimeout(timer);
    timer = setTimeout(() => {
      end();
      controller.error(new Error("the client does not read the response"));
    }, STALLED_AFTER_MS);
  };
  const pull = (controller: ReadableStreamDefaultController<Uint8Array>): void => {
    if (unsent === null) return;
    // Copy the chunk, because a view would keep the whole response alive.
    controller.enqueue(unsent.slice(0, CHUNK_BYTES));
    unsent = unsent.subarray(CHUNK_BYTES);
    if (unsent.length > 0) return expectRead(controller);
    end();
    controller.close();
  };
  return new ReadableStream({ start: expectRead, pull, cancel: end }, { highWaterMark: 0 });
}
