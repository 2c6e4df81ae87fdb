/**
 * One request or WebSocket on a tunnel's connection. Each direction has a window: the sender may be only that many bytes
 * ahead of the reader. So a slow reader stops its own sender, and never the connection.
 */
import { joined, NO_BYTES } from "../../../lib/bytes.ts";
import { bytesOf, FRAME, type Frame, textOf } from "./frames.ts";
import { FIRST_WINDOW, MAX_WINDOW, SPARE_WINDOW } from "./limits.ts";
import { type Fault, type HeaderList, type ResponseHead, TunnelError } from "./protocol.ts";

/** The memory from which windows grow. The streams of an object or an agent share it. */
export interface SpareWindow {
  bytes: number;
}

export const spareWindow = (): SpareWindow => ({ bytes: SPARE_WINDOW });

export interface Carrier {
  readonly spare: SpareWindow;
  /** Takes bytes from `spare`, or gives them back if the number is negative. */
  borrow(bytes: number): void;
  send(frame: Frame): void;
  forget(stream: number): void;
}

/** Streams take turns in pieces of this size. */
const MAX_DATA_BYTES = 64 * 1_024;
const MAX_INTERIMS = 64;

export class Stream {
  /** Called once if the other side resets the stream or the connection ends. */
  onFailure: ((fault: Fault) => void) | null = null;
  onInterim: ((head: ResponseHead) => void) | null = null;
  /** The other side's trailers, once its data has ended. */
  trailers: HeaderList | null = null;
  readonly #id: number;
  readonly #carrier: Carrier;
  #error: TunnelError | null = null;
  #head: ResponseHead | null = null;
  #interims = 0;
  #waiting: (() => void)[] = [];

  readonly #unsent: Uint8Array[] = [];
  #backlog = 0;
  #credit = FIRST_WINDOW;

  #unread: Uint8Array[] = [];
  #hasEnded = false;
  #window = FIRST_WINDOW;
  /** The bytes that the other side may still send. */
  #allowed = FIRST_WINDOW;
  /** The bytes that were read since the last credit, and whether the reader had to wait for any. */
  #uncredited = 0;
  #hasWaited = false;

  constructor(id: number, carrier: Carrier) {
    this.#id = id;
    this.#carrier = carrier;
  }

  /** The bytes that wait for credit. A writer should wait for `drained` unless this is 0. */
  get backlog(): number {
    return this.#backlog;
  }

  get isClosed(): boolean {
    return this.#error !== null;
  }

  /** True once the response has arrived to its end, even if it has not been read yet. */
  get isAnswered(): boolean {
    return this.#head !== null && this.#hasEnded;
  }

  respond(head: ResponseHead): void {
    this.#send(FRAME.head, bytesOf(JSON.stringify(head)));
  }

  /** These frames need no credit, so only the first few are sent. */
  interim(head: ResponseHead): void {
    if (++this.#interims <= MAX_INTERIMS) this.#send(FRAME.interim, bytesOf(JSON.stringify(head)));
  }

  /** The caller must not change `bytes` afterwards. */
  write(bytes: Uint8Array): void {
    if (this.#error || bytes.length === 0) return;
    this.#unsent.push(bytes);
    this.#backlog += bytes.length;
    this.#sendAllowed();
  }

  async drained(): Promise<void> {
    while (this.#backlog > 0 || this.#error) await this.#change();
  }

  /** Ends this direction after its backlog. Does nothing if the stream fails meanwhile. */
  async end(trailers: HeaderList | null = null): Promise<void> {
    if (this.#backlog > 0) await this.drained().catch(() => undefined);
    if (trailers) this.#send(FRAME.trailers, bytesOf(JSON.stringify(trailers)));
    this.#send(FRAME.end, NO_BYTES);
  }

  /** Ends this direction and then frees the stream, because nothing more is expected. */
  async finish(trailers: HeaderList | null = null): Promise<void> {
    const ending = this.end(trailers);
    if (this.#backlog > 0) await ending;
    this.close();
  }

  /** Frees the stream and sends nothing, for when the other side has all that it needs. */
  close(fault: Fault = "broken"): void {
    if (this.#error) return;
    this.#error = ERRORS[fault];
    this.#unsent.length = 0;
    this.#unread = [];
    this.#carrier.borrow(FIRST_WINDOW - this.#window);
    this.#carrier.forget(this.#id);
    this.#wake();
  }

  reset(fault: Fault = "broken"): void {
    this.#send(FRAME.reset, bytesOf(fault));
    this.close(fault);
  }

  async head(): Promise<ResponseHead> {
    while (!this.#head || this.#error) await this.#change();
    return this.#head;
  }

  /** The rest of the data if all of it has arrived, as is usual for small bodies. Otherwise null. */
  rest(): Uint8Array | null {
    return this.#hasEnded && !this.#error ? joined(this.#unread.splice(0)) : null;
  }

  /** Throws a `TunnelError` if the stream fails before its end. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    for (;;) {
      const bytes = this.#unread.shift();
      if (bytes) {
        yield bytes;
        this.#giveCredit(bytes.length);
      } else if (this.#hasEnded && !this.#error) return;
      else {
        this.#hasWaited = true;
        await this.#change();
      }
    }
  }

  /** Throws if the other side breaks the protocol. */
  received({ type, payload }: Frame): void {
    if (type === FRAME.head) this.#head ??= JSON.parse(textOf(payload)) as ResponseHead;
    else if (type === FRAME.data) this.#keep(payload);
    else if (type === FRAME.end) this.#hasEnded = true;
    else if (type === FRAME.reset) this.fail(faultNamed(textOf(payload)));
    else if (type === FRAME.interim) this.onInterim?.(JSON.parse(textOf(payload)) as ResponseHead);
    else if (type === FRAME.trailers) this.trailers = JSON.parse(textOf(payload)) as HeaderList;
    else if (type === FRAME.credit) {
      this.#credit += Number(textOf(payload));
      if (!(this.#credit >= 0 && this.#credit <= MAX_WINDOW)) throw new RangeError("a credit exceeds the window");
      this.#sendAllowed();
    }
    this.#wake();
  }

  fail(fault: Fault): void {
    if (this.#error) return;
    this.close(fault);
    this.onFailure?.(fault);
  }

  #keep(payload: Uint8Array): void {
    this.#allowed -= payload.length;
    if (this.#allowed < 0 || payload.length === 0) throw new RangeError("data is empty or exceeds the window");
    // A view keeps its whole message in memory, including the data of other streams.
    this.#unread.push(4 * payload.length < payload.buffer.byteLength ? payload.slice() : payload);
  }

  /** The window doubles while the reader waits for the network, and shrinks slowly while it does not. */
  #giveCredit(read: number): void {
    this.#uncredited += read;
    if (this.#hasEnded || this.#error || this.#uncredited < this.#window / 4) return;
    const { spare } = this.#carrier;
    const growth = this.#hasWaited
      ? Math.min(this.#window, MAX_WINDOW - this.#window, spare.bytes)
      : -Math.min(this.#uncredited >> 3, this.#window - FIRST_WINDOW);
    const credit = this.#uncredited + growth;
    this.#carrier.borrow(growth);
    this.#window += growth;
    this.#allowed += credit;
    this.#uncredited = 0;
    this.#hasWaited = false;
    this.#send(FRAME.credit, bytesOf(String(credit)));
  }

  #sendAllowed(): void {
    for (let next = this.#unsent[0]; next && this.#credit > 0; next = this.#unsent[0]) {
      const length = Math.min(next.length, this.#credit, MAX_DATA_BYTES);
      if (length === next.length) this.#unsent.shift();
      else this.#unsent[0] = next.subarray(length);
      this.#credit -= length;
      this.#backlog -= length;
      this.#send(FRAME.data, length === next.length ? next : next.subarray(0, length));
    }
  }

  #send(type: number, payload: Uint8Array): void {
    if (!this.#error) this.#carrier.send({ type, stream: this.#id, payload });
  }

  #change(): Promise<void> {
    return this.#error ? Promise.reject(this.#error) : new Promise((resolve) => this.#waiting.push(resolve));
  }

  #wake(): void {
    if (this.#waiting.length > 0) for (const resolve of this.#waiting.splice(0)) resolve();
  }
}

const faultNamed = (name: string): Fault => (Object.hasOwn(ERRORS, name) ? (name as Fault) : "broken");

/** Every stream ends with one of these. A new error for each would cost more than the rest of a small request. */
const ERRORS: Readonly<Record<Fault, TunnelError>> = {
  closed: new TunnelError("closed"),
  full: new TunnelError("full"),
  refused: new TunnelError("refused"),
  broken: new TunnelError("broken"),
  lost: new TunnelError("lost"),
};
