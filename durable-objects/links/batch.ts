/**
 * Frames in the body of a request or an answer: the number of the batch, then each frame behind its length, all four bytes,
 * big-endian. An answer may overtake a request that left before it; the numbers put them in order again.
 */

const WORD_BYTES = 4;

export interface Batch {
  /** Of those of one end of a link, from 0. */
  readonly number: number;
  readonly frames: readonly Uint8Array[];
}

/** What one end posts, and what it is answered. */
export interface PostedBatch {
  readonly batch: Batch;
  /** Its sender has closed the link. */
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

/** Null when it is no such body. */
export function unpackBatch(body: ArrayBuffer): Batch | null {
  if (body.byteLength < WORD_BYTES) return null;
  const view = new DataView(body);
  const frames: Uint8Array[] = [];
  for (let at = WORD_BYTES; at < body.byteLength; ) {
    if (at + WORD_BYTES > body.byteLength) return null;
    const length = view.getUint32(at);
    at += WORD_BYTES;
    if (length === 0 || length > body.byteLength - at) return null;
    frames.push(new Uint8Array(body, at, length));
    at += length;
  }
  return { number: view.getUint32(0), frames };
}

/** In memory, beside its bytes: of a batch, and of each frame. */
const OBJECT_BYTES = 128;

/** What one end hears, in the order in which the other said it. */
export class InOrder {
  readonly #maxEarlyBytes: number;
  readonly #early = new Map<number, PostedBatch>();
  #earlyBytes = 0;
  #next = 0;
  #isOver = false;

  /** While one request is under way, any number of answers may overtake it: what they hold is bounded, not how many they are. */
  constructor(maxEarlyBytes: number) {
    this.#maxEarlyBytes = maxEarlyBytes;
  }

  /** The last that the other said has been heard, and all before it. */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** @returns what can be heard now; null when more waits for what is missing than may. */
  take(letter: PostedBatch): readonly Uint8Array[] | null {
    const { number, frames } = letter.batch;
    if (number < this.#next || this.#early.has(number)) return [];
    this.#early.set(number, letter);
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
