/**
 * A link over HTTP POST. Frames travel in request bodies, and the peer's immediate replies in the response. An outgoing
 * WebSocket keeps the object awake while it is open, but a request does so only for one round trip. In exchange, a
 * broken link is detected only on the next send.
 *
 * While the link is busy, its batches travel over a `BurstSocket`. Their numbers keep them in order across the change.
 */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { withDeadline } from "../../lib/deadline.ts";
import type { AwakeTime } from "../awake-time.ts";
import { type Batch, type PostedBatch, packBatch, ReorderBuffer, unpackBatch } from "./batch.ts";
import { BurstSocket } from "./burst-socket.ts";
import type { Dialler } from "./dial.ts";
import type { Socket } from "./socket-table.ts";

/** Header that opens a link, closes it, or asks for its burst socket. */
export const LINK_HEADER = "x-mpreg-link";
/** Header with the link's random session id, which only its two ends know. */
export const SESSION_HEADER = "x-mpreg-session";
/** A hub of 0.6.0 asks for a `BurstSocket` only after a response with this header. */
const BURST_HEADER = "x-mpreg-burst";

/** Maximum frame bytes per request, below the edge's body limit of 256 KiB. A larger frame is sent alone. */
export const MAX_POST_BYTES = 196_608;
/** Limit of the send queue and of the reorder buffer. Exceeding it closes the link, because the peer cannot keep up. */
export const MAX_WAITING_BYTES = 8_388_608;
const POST_TIMEOUT_MS: DurationMs = 10_000;
/** A link is busy after this many requests within the window. At that rate they cost about as much as staying awake. */
export const BUSY_REQUESTS = 16;
const BUSY_WINDOW_MS: DurationMs = 5_000;

export interface PostedLinkOptions {
  readonly url: string;
  readonly through: Dialler;
  readonly session: string;
  readonly awake: AwakeTime;
  /** Only frames from a socket may wait. The replies to a POST must be ready for its response. */
  readonly received: (frames: readonly Uint8Array[], mayWait: boolean) => void;
  readonly countSocketMessage: () => void;
  /** Called exactly once when the link ends, for any reason. */
  readonly over: () => void;
}

export class PostedLink implements Socket {
  readonly #o: PostedLinkOptions;
  readonly #reorderBuffer = new ReorderBuffer(MAX_WAITING_BYTES);
  #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #batches = 0;
  /** On the accepting side, false until the peer's first POST. Frames are queued until then. */
  #isEstablished: boolean;
  #posting = false;
  #answering = false;
  #closing = false;
  #over = false;
  readonly #isDialler: boolean;
  #burst: BurstSocket | null = null;
  #isUpgrading = false;
  /** Times of the latest requests in both directions. */
  #requestedAt: Millis[] = [];

  constructor(options: PostedLinkOptions, dialler: "us" | "them") {
    this.#o = options;
    this.#isDialler = dialler === "us";
    this.#isEstablished = this.#isDialler;
  }

  send(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#over || this.#closing) throw new TypeError("the link is closed");
    if (this.#waitingBytes + bytes.length > MAX_WAITING_BYTES) throw new RangeError("the peer cannot keep up");
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
    void this.#post();
  }

  /** Closes the link after sending the queued frames. */
  close(): void {
    this.#closing = true;
    // A peer that has never used the link needs no close message.
    if (this.#isEstablished || this.#answering) void this.#post();
    else this.#end();
  }

  /** Accepts a link that the peer opened. Frames sent during `begin` go into the response. */
  opened(begin: () => void): Response {
    return this.#answer(begin);
  }

  /** Handles a POST from the peer. Frames sent while it is processed go into the response. */
  posted(body: ArrayBuffer, headers: Headers): Response | null {
    const posted = postedBatchOf(body, headers);
    if (!posted) return null;
    this.#isEstablished = true;
    this.#countRequest();
    return this.#answer(() => this.deliver(posted));
  }

  /** Sends batches over this socket until the link is idle again. */
  attach(socket: WebSocket): void {
    this.#burst?.release();
    const burst = new BurstSocket(socket, (batch) => {
      this.#o.countSocketMessage();
      this.deliver({ batch, isLast: false }, true);
    });
    this.#burst = burst;
    if (this.#over) burst.release();
    void this.#o.awake.during(burst.closed).then((outcome) => {
      if (this.#burst === burst) this.#burst = null;
      if (outcome === "broken") this.#end();
    });
  }

  /** Delivers a batch from the peer, in sequence order. */
  deliver(posted: PostedBatch, mayWait = false): void {
    const frames = this.#reorderBuffer.take(posted);
    if (frames && !this.#over) this.#o.received(frames, mayWait);
    if (!frames || this.#reorderBuffer.isOver) this.#end();
  }

  #answer(listen: () => void): Response {
    this.#answering = true;
    listen();
    this.#answering = false;
    // Do not close the link in this response while our own POST is in flight, because the peer would reject that POST.
    // The next request closes it.
    const posted = { batch: this.#nextBatch(), isLast: this.#isDrained && !this.#posting };
    const headers = { "content-type": "application/octet-stream", [BURST_HEADER]: "1", ...headersOf(posted) };
    if (posted.isLast) this.#end();
    else void this.#post();
    return new Response(packBatch(posted.batch), { headers });
  }

  async #post(): Promise<void> {
    if (this.#posting || !this.#isEstablished || !this.#hasMore) return;
    this.#posting = true;
    // Yield once, so that all frames of the current step go into one request.
    await Promise.resolve();
    while (this.#hasMore) {
      const posted = { batch: this.#nextBatch(), isLast: this.#isDrained };
      // Only a request can carry the header that closes the link.
      if (this.#burst?.isOpen && !posted.isLast) {
        this.#burst.send(posted.batch);
        continue;
      }
      this.#countRequest();
      const answer = await this.#o.awake.during(this.#exchange(posted));
      if (answer) this.deliver(answer);
      if (!answer || posted.isLast) this.#end();
    }
    this.#posting = false;
  }

  get #hasMore(): boolean {
    return !this.#over && !this.#answering && (this.#waiting.length > 0 || this.#closing);
  }

  get #isDrained(): boolean {
    return this.#closing && this.#waiting.length === 0;
  }

  /** Posts one batch and returns the peer's response, or null if the link has failed. */
  async #exchange(posted: PostedBatch): Promise<PostedBatch | null> {
    const { url, through, session } = this.#o;
    const headers = { authorization: `Bearer ${session}`, ...headersOf(posted) };
    try {
      return await withDeadline(POST_TIMEOUT_MS, async (signal) => {
        const init = { method: "POST", headers, body: packBatch(posted.batch), signal, redirect: "manual" } as const;
        const response = await through(new Request(url, init));
        if (response.ok) return postedBatchOf(await response.arrayBuffer(), response.headers);
        await response.body?.cancel();
        return null;
      });
    } catch {
      // Treat any network error like a closed socket. The hub's failure detector takes it from there.
      return null;
    }
  }

  /**
   * Counts a request, and upgrades to a WebSocket if the link is busy. Only the dialling hub upgrades, so that the two
   * ends do not open a socket each.
   */
  #countRequest(): void {
    if (!this.#isDialler || this.#burst || this.#isUpgrading || this.#closing) return;
    const now = Date.now();
    this.#requestedAt = [...this.#requestedAt.filter((at) => now - at < BUSY_WINDOW_MS), now];
    if (this.#requestedAt.length < BUSY_REQUESTS) return;
    this.#requestedAt = [];
    void this.#o.awake.during(this.#upgrade());
  }

  async #upgrade(): Promise<void> {
    const { url, through, session } = this.#o;
    const headers = { upgrade: "websocket", authorization: `Bearer ${session}`, [LINK_HEADER]: "burst" };
    this.#isUpgrading = true;
    try {
      const response = await withDeadline(POST_TIMEOUT_MS, (signal) =>
        through(new Request(url, { headers, signal, redirect: "manual" })),
      );
      if (response.webSocket) this.attach(response.webSocket);
      else await response.body?.cancel();
    } catch {
      // A failed upgrade is harmless. The link keeps using POSTs, which also detect a dead peer.
    } finally {
      this.#isUpgrading = false;
    }
  }

  #nextBatch(): Batch {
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
    this.#burst?.release();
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
