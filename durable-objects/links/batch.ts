/**
 * Encodes frames in an HTTP body or a WebSocket message: a batch number, then each frame with a length prefix. Both are
 * 32-bit big-endian integers. A response can overtake an earlier request, so the receiver orders batches by number.
 */

const WORD_BYTES = 4;

export interface Batch {
  /** Sequence number, counted from 0 for each direction of a link. */
  readonly number: number;
  readonly frames: readonly Uint8Array[];
}

/** Content of one POST request or response. */
export interface PostedBatch {
  readonly batch: Batch;
  /** True if the sender has closed the link. */
  readonly isLast: boolean;
}

export function packBatch({ number, frames }: Batch): Uint8Array<ArrayBuffer> {
  const size = sizeOf(frames, WORD_BYTES);
  const body = new Uint8Array(size);
  const view = new DataView(body.buffer);
  view.setUint32(0, number);
  let at = WORD_BYTES;
  for (const frame of frames) {
    view.setUint32(at, frame.length);
    body.set(frame, at + WORD_BYTES);
    at += WORD_BYTES + frame.length;
  }
  return body;
}

/** Returns null if the body is malformed. */
export function unpackBatch(body: ArrayBuffer): Batch | null {
  if (body.byteLength < WORD_BYTES) return null;
  const view = new DataView(body);
  const frames: Uint8Array[] = [];
  for (let at = WORD_BYTES; at < body.byteLength;) {
    if (at + WORD_BYTES > body.byteLength) return null;
    const length = view.getUint32(at);
    at += WORD_BYTES;
    if (length === 0 || length > body.byteLength - at) return null;
    frames.push(new Uint8Array(body, at, length));
    at += length;
  }
  return { number: view.getUint32(0), frames };
}

/** Estimated memory overhead per batch and per frame. */
const OBJECT_BYTES = 128;

/** Delivers received batches in the order in which they were sent. */
export class ReorderBuffer {
  readonly #maxEarlyBytes: number;
  readonly #early = new Map<number, PostedBatch>();
  #earlyBytes = 0;
  #next = 0;
  #isOver = false;

  /** Any number of responses can overtake one request, so the buffer is limited by bytes instead of by count. */
  constructor(maxEarlyBytes: number) {
    this.#maxEarlyBytes = maxEarlyBytes;
  }

  /** True once the peer's final batch and all earlier ones have been delivered. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** Returns the frames that can now be delivered, or null if the buffer has overflowed. */
  take(posted: PostedBatch): readonly Uint8Array[] | null {
    const { number, frames } = posted.batch;
    if (number < this.#next || this.#early.has(number)) return [];
    this.#early.set(number, posted);
    this.#earlyBytes += sizeOf(frames, OBJECT_BYTES);
    const ready: Uint8Array[] = [];
    for (let next = this.#early.get(this.#next); next; next = this.#early.get(this.#next)) {
      this.#early.delete(this.#next);
      this.#earlyBytes -= sizeOf(next.batch.frames, OBJECT_BYTES);
      this.#next += 1;
      this.#isOver ||= next.isLast;
      ready.push(...next.batch.frames);
    }
    return this.#earlyBytes > this.#maxEarlyBytes ? null : ready;
  }
}

function sizeOf(frames: Batch["frames"], besideEach: number): number {
  return frames.reduce((sum, { length }) => sum + besideEach + length, besideEach);
}
