/**
 * A WebSocket that carries the batches of a posted link while the link is busy. Its messages extend no call chain and
 * cost less than requests. It keeps both hubs awake, so they release it when the traffic subsides.
 *
 * To release it, each end sends `END` after its last batch. If the socket closes without that, batches may be lost.
 */
import type { DurationMs } from "../../hub-core/base/types.ts";
import { type Batch, packBatch, unpackBatch } from "./batch.ts";
import { closeQuietly } from "./socket-table.ts";

const END = "end";
export const IDLE_CHECK_MS: DurationMs = 2_000;
/**
 * The socket is released if it carries fewer batches than this between two idle checks. A probe and its reply make two,
 * which must not keep it open.
 */
const MIN_BATCHES = 3;
export const END_TIMEOUT_MS: DurationMs = 10_000;

export class BurstSocket {
  readonly #socket: WebSocket;
  readonly #received: (batch: Batch) => void;
  readonly #closed = Promise.withResolvers<"released" | "broken">();
  #state: "open" | "releasing" | "closed" = "open";
  #batches = 0;
  #timer: ReturnType<typeof setTimeout>;

  constructor(socket: WebSocket, received: (batch: Batch) => void) {
    this.#socket = socket;
    this.#received = received;
    socket.binaryType = "arraybuffer";
    socket.accept();
    socket.addEventListener("message", ({ data }) => this.#receive(data));
    socket.addEventListener("close", () => this.#close("broken"));
    socket.addEventListener("error", () => this.#close("broken"));
    this.#timer = setTimeout(() => this.#checkIdle(), IDLE_CHECK_MS);
  }

  get closed(): Promise<"released" | "broken"> {
    return this.#closed.promise;
  }

  get isOpen(): boolean {
    return this.#state === "open";
  }

  send(batch: Batch): void {
    this.#batches += 1;
    this.#write(packBatch(batch));
  }

  /** Stops sending. The peer's batches are still received until it has stopped too. */
  release(): void {
    if (!this.isOpen) return;
    this.#state = "releasing";
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#close("broken"), END_TIMEOUT_MS);
    this.#write(END);
  }

  #checkIdle(): void {
    if (this.#batches < MIN_BATCHES) return this.release();
    this.#batches = 0;
    this.#timer = setTimeout(() => this.#checkIdle(), IDLE_CHECK_MS);
  }

  #receive(data: unknown): void {
    if (data === END) {
      this.release();
      return this.#close("released");
    }
    const batch = data instanceof ArrayBuffer ? unpackBatch(data) : null;
    if (!batch) return this.#close("broken");
    this.#batches += 1;
    this.#received(batch);
  }

  #write(message: string | Uint8Array<ArrayBuffer>): void {
    try {
      this.#socket.send(message);
    } catch {
      // `send` throws on a closing socket, whose close event may never arrive.
      this.#close("broken");
    }
  }

  #close(outcome: "released" | "broken"): void {
    if (this.#state === "closed") return;
    this.#state = "closed";
    clearTimeout(this.#timer);
    closeQuietly(this.#socket, 1000, outcome);
    this.#closed.resolve(outcome);
  }
}
