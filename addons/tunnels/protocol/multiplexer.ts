/**
 * Carries many streams over one WebSocket. It has no timer, and no state while no stream is open, so an object can
 * hibernate and continue with a new multiplexer.
 *
 * No library fits. A session of capnweb keeps tables in memory, so it cannot hibernate, and it does not carry WebSockets.
 * The maintained yamux for JavaScript is a part of libp2p and needs its connections, and it also keeps the ids of streams
 * in memory. The windows here work like those of yamux.
 */
import { bytesOf, decodeFrames, encodeFrames, FRAME, FRAME_HEADER_BYTES, type Frame, textOf } from "./frames.ts";
import type { RequestHead } from "./protocol.ts";
import { type Carrier, type SpareWindow, Stream } from "./stream.ts";

export interface MultiplexerOptions {
  readonly spare: SpareWindow;
  readonly send: (message: Uint8Array<ArrayBuffer>) => void;
  /** Runs the task soon. All frames until then share one message. */
  readonly defer: (task: () => void) => void;
  /** The agent's side: a request has arrived, together with the other frames of its message. */
  readonly opened?: (stream: Stream, head: RequestHead) => void;
  /** The object's side: a frame about the whole connection has arrived. */
  readonly told?: (type: number, text: string) => void;
}

/** A fuller message is sent at once. */
const MESSAGE_BYTES = 128 * 1_024;
/** Frames about the whole connection have this stream. */
const CONNECTION = 0;
const LAST_STREAM = 0xffff_ffff;

export class Multiplexer {
  readonly #o: MultiplexerOptions;
  readonly #streams = new Map<number, Stream>();
  readonly #carrier: Carrier;
  #frames: Frame[] = [];
  #bytes = 0;
  #bulk = 0;
  /** Ids begin anywhere, so that a late frame from before hibernation meets no new stream. */
  #lastId = Math.floor(Math.random() * LAST_STREAM);

  constructor(options: MultiplexerOptions) {
    this.#o = options;
    this.#carrier = {
      spare: options.spare,
      borrow: (bytes) => {
        options.spare.bytes -= bytes;
        this.#bulk += bytes;
      },
      send: (frame) => this.#queue(frame),
      forget: (id) => this.#streams.delete(id),
    };
  }

  /** The number of open streams. */
  get size(): number {
    return this.#streams.size;
  }

  /** The bytes by which the windows of its streams have grown, which only large transfers cause. */
  get bulk(): number {
    return this.#bulk;
  }

  open(head: RequestHead): Stream {
    do this.#lastId = (this.#lastId % LAST_STREAM) + 1;
    while (this.#streams.has(this.#lastId));
    this.#queue({ type: FRAME.open, stream: this.#lastId, payload: bytesOf(JSON.stringify(head)) });
    return this.#add(this.#lastId);
  }

  tell(type: typeof FRAME.token | typeof FRAME.retire, text = ""): void {
    this.#queue({ type, stream: CONNECTION, payload: bytesOf(text) });
  }

  /** Throws if the other side breaks the protocol. Unknown types are ignored, so that a later build can add some. */
  received(message: Uint8Array): void {
    const { opened, told } = this.#o;
    const requests: [Stream, RequestHead][] = [];
    for (const frame of decodeFrames(message)) {
      const { type, stream, payload } = frame;
      if (stream === CONNECTION) told?.(type, textOf(payload));
      else if (type === FRAME.open && opened) requests.push([this.#add(stream), JSON.parse(textOf(payload))]);
      else this.#streams.get(stream)?.received(frame);
    }
    for (const [stream, head] of requests) if (!stream.isClosed) opened?.(stream, head);
  }

  /** Call when the connection has ended. A slow visitor can still read a response that is complete. */
  close(): void {
    for (const stream of this.#streams.values()) if (!stream.isAnswered) stream.fail("lost");
  }

  #add(id: number): Stream {
    const stream = new Stream(id, this.#carrier);
    this.#streams.get(id)?.fail("lost");
    this.#streams.set(id, stream);
    return stream;
  }

  #queue(frame: Frame): void {
    if (this.#frames.push(frame) === 1) this.#o.defer(this.#flush);
    this.#bytes += FRAME_HEADER_BYTES + frame.payload.length;
    if (this.#bytes >= MESSAGE_BYTES) this.#flush();
  }

  readonly #flush = (): void => {
    const frames = this.#frames;
    this.#frames = [];
    this.#bytes = 0;
    if (frames.length > 0) this.#o.send(encodeFrames(frames));
  };
}
