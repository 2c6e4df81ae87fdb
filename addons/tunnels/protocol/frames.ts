/** A binary WebSocket message holds one or more frames: a type (1 byte), a stream and a length (4 each), and a payload. */

export const FRAME = {
  /** Begins a stream. The payload is the JSON of a `RequestHead`. */
  open: 1,
  /** The payload is the JSON of a `ResponseHead`. */
  head: 2,
  data: 3,
  /** The sender has no more data. */
  end: 4,
  /** Ends the stream in both directions. The payload is a `Fault`. */
  reset: 5,
  /** The other side may send more data. The payload is the number of bytes. */
  credit: 6,
  /** The payload is the agent's new token. */
  token: 7,
  /** The agent or the site process wants no new streams on this connection. */
  retire: 8,
  /** The payload is the JSON of a `ResponseHead` with a status below 200. */
  interim: 9,
  /** Comes before `end`. The payload is the JSON of a `HeaderList`. */
  trailers: 10,
} as const;

export interface Frame {
  readonly type: number;
  readonly stream: number;
  readonly payload: Uint8Array;
}

export const FRAME_HEADER_BYTES = 9;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: false, ignoreBOM: true });
export const bytesOf = (text: string): Uint8Array => encoder.encode(text);
export const textOf = (bytes: Uint8Array): string => decoder.decode(bytes);

export function encodeFrames(frames: readonly Frame[]): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(frames.reduce((sum, { payload }) => sum + FRAME_HEADER_BYTES + payload.length, 0));
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const { type, stream, payload } of frames) {
    view.setUint8(at, type);
    view.setUint32(at + 1, stream);
    view.setUint32(at + 5, payload.length);
    bytes.set(payload, at + FRAME_HEADER_BYTES);
    at += FRAME_HEADER_BYTES + payload.length;
  }
  return bytes;
}

/** The payloads are views of `bytes`. Throws if the last frame is incomplete. */
export function decodeFrames(bytes: Uint8Array): Frame[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const frames: Frame[] = [];
  for (let at = 0; at < bytes.length;) {
    const start = at + FRAME_HEADER_BYTES;
    const end = start + view.getUint32(at + 5);
    if (end > bytes.length) throw new RangeError("a frame is longer than its message");
    frames.push({ type: view.getUint8(at), stream: view.getUint32(at + 1), payload: bytes.subarray(start, end) });
    at = end;
  }
  return frames;
}
