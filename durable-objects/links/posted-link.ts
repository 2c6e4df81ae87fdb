/**
 * A link without a socket: frames go as requests, and what the peer says in answer at once comes back with the response. A socket
 * keeps the object that dialled it awake for as long as it is open; a request does so for its round trip. The price is that
 * an end is noticed only when something is next said.
 */
import type { DurationMs } from "../../hub-core/common/types.ts";
import type { AwakeTime } from "../awake-time.ts";
import { withDeadline } from "../deadline.ts";
import { type Batch, InOrder, type PostedBatch, packBatch, unpackBatch } from "./batch.ts";
import type { Dialler } from "./dial.ts";
import type { Socket } from "./socket-table.ts";

/** What a link asks for, or tells, beside its frames. */
export const LINK_HEADER = "x-mpreg-link";
/** Names an open link: random, and known to its two ends alone. */
export const SESSION_HEADER = "x-mpreg-session";

/** Of one request, unless one frame alone has more: an edge takes 256 KiB. */
export const MAX_POST_BYTES = 196_608;
/** Of frames that wait for a request under way, at either end; past it the link is lost, as the peer cannot keep up. */
export const MAX_WAITING_BYTES = 8_388_608;
const POST_TIMEOUT_MS: DurationMs = 10_000;

export interface PostedLinkOptions {
  readonly url: string;
  readonly through: Dialler;
  readonly session: string;
  readonly awake: AwakeTime;
  readonly received: (frame: Uint8Array) => void;
  /** Once, however it came about. */
  readonly over: () => void;
}

export class PostedLink implements Socket {
  readonly #o: PostedLinkOptions;
  readonly #inOrder = new InOrder(MAX_WAITING_BYTES);
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #batches = 0;
  /** The peer may not know yet that the link is there: until it has posted, everything waits for its request. */
  #met: boolean;
  #posting = false;
  #answering = false;
  #closing = false;
  #over = false;

  constructor(options: PostedLinkOptions, dialler: "us" | "them") {
    this.#o = options;
    this.#met = dialler === "us";
  }

  send(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#over || this.#closing) throw new TypeError("the link is closed");
    if (this.#waitingBytes + bytes.length > MAX_WAITING_BYTES) throw new RangeError("the peer cannot keep up");
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    void this.#post();
  }

  /** What was said before still goes. */
  close(): void {
    this.#closing = true;
    // To one who may not know of the link there is nothing to say.
    if (this.#met || this.#answering) void this.#post();
    else this.#end();
  }

  /** The peer has opened the link, and `begin` tells so: what is said at once is the answer. */
  opened(begin: () => void): Response {
    return this.#answer(begin);
  }

  /** The peer has posted: what is said at once goes with the response. */
  posted(body: ArrayBuffer, headers: Headers): Response | null {
    const letter = postedBatchOf(body, headers);
    if (!letter) return null;
    this.#met = true;
    return this.#answer(() => this.hear(letter));
  }

  /** Also what the peer answered when it accepted the link. */
  hear(letter: PostedBatch): void {
    const frames = this.#inOrder.take(letter);
    for (const frame of frames ?? []) if (!this.#over) this.#o.received(frame);
    if (!frames || this.#inOrder.isOver) this.#end();
  }

  #answer(listen: () => void): Response {
    this.#answering = true;
    listen();
    this.#answering = false;
    // While a request is under way the peer must still find the link: the next request closes it.
    const letter = { batch: this.#write(), isLast: this.#hasSaidAll && !this.#posting };
    const headers = { "content-type": "application/octet-stream", ...headersOf(letter) };
    if (letter.isLast) this.#end();
    else void this.#post();
    return new Response(packBatch(letter.batch), { headers });
  }

  async #post(): Promise<void> {
    if (this.#posting || !this.#met || !this.#hasMore) return;
    this.#posting = true;
    // All that one step says goes together.
    await Promise.resolve();
    while (this.#hasMore) {
      const letter = { batch: this.#write(), isLast: this.#hasSaidAll };
      const answer = await this.#o.awake.during(this.#exchange(letter));
      if (answer) this.hear(answer);
      if (!answer || letter.isLast) this.#end();
    }
    this.#posting = false;
  }

  get #hasMore(): boolean {
    return !this.#over && !this.#answering && (this.#waiting.length > 0 || this.#closing);
  }

  get #hasSaidAll(): boolean {
    return this.#closing && this.#waiting.length === 0;
  }

  /** Null: the link is no more. */
  async #exchange(letter: PostedBatch): Promise<PostedBatch | null> {
    const { url, through, session } = this.#o;
    const headers = { authorization: `Bearer ${session}`, ...headersOf(letter) };
    try {
      return await withDeadline(POST_TIMEOUT_MS, async (signal) => {
        const init = { method: "POST", headers, body: packBatch(letter.batch), signal, redirect: "manual" } as const;
        const response = await through(new Request(url, init));
        if (response.ok) return postedBatchOf(await response.arrayBuffer(), response.headers);
        await response.body?.cancel();
        return null;
      });
    } catch {
      // Refused, cut or silent: as with a socket, the hub finds out why.
      return null;
    }
  }

  #write(): Batch {
    const frames: Uint8Array[] = [];
    let size = 0;
    for (const next of this.#waiting) {
      if (frames.length > 0 && size + next.length > MAX_POST_BYTES) break;
      frames.push(next);
      size += next.length;
    }
    this.#waiting = this.#waiting.slice(frames.length);
    this.#waitingBytes -= size;
    const number = this.#batches;
    this.#batches += 1;
    return { number, frames };
  }

  #end(): void {
    if (this.#over) return;
    this.#over = true;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#o.over();
  }
}

function headersOf({ isLast }: PostedBatch): Record<string, string> {
  return isLast ? { [LINK_HEADER]: "closed" } : {};
}

export function postedBatchOf(body: ArrayBuffer, headers: Headers): PostedBatch | null {
  const batch = unpackBatch(body);
  return batch && { batch, isLast: headers.get(LINK_HEADER) === "closed" };
}
