/** Finds the length of a chunked upload by waiting for its end. A Worker has only memory for that. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { isSafe } from "../proxy/decisions.ts";
import { SILENT_MS, watchForLive } from "../proxy/live-upload.ts";
import {
  type BodyFault,
  counted,
  MOST_KEPT_BYTES,
  type Payload,
  type Upload,
  type WebUpload,
} from "../proxy/payload.ts";
import type { Visit } from "./visit.ts";

/** For all uploads of an isolate, which has 128 MB. */
const MAX_HELD_BYTES = 32 * 2 ** 20;
/** Large uploads must leave room for forms. */
const LEAST_HELD_BYTES = 131_072;
const BYTES_PER_PIECE = 128;
/** The runtime may end a request without running any more of its code. */
const FORGOTTEN_MS: DurationMs = 2 * SILENT_MS;

const shares = new Set<{ bytes: number; movedAt: Millis }>();

function heldBytes(now: Millis): number {
  let sum = 0;
  for (const share of shares)
    if (now - share.movedAt > FORGOTTEN_MS) shares.delete(share);
    else sum += share.bytes;
  return sum;
}

/** An upload that makes its own payload, as those on Node do, also measures itself. */
export function withMeasuredLength(upload: Upload, { method, headers }: Visit): Upload {
  if (isSafe(method) || headers.get("content-length") !== null || "payload" in upload || !upload.body) return upload;
  return { body: upload.body, payload: (maxBytes, now) => measured(upload, maxBytes, now) };
}

/** A live stream and an upload that does not fit get no length. */
async function measured(request: WebUpload, maxBytes: number, now: () => Millis): Promise<Payload | BodyFault> {
  const reader = (request.body as ReadableStream<Uint8Array>).getReader();
  const pieces: Uint8Array<ArrayBuffer>[] = [];
  const share = { bytes: 0, movedAt: 0 };
  const count = ({ length }: Uint8Array, sign: number): void => {
    share.bytes += sign * (length + BYTES_PER_PIECE);
    share.movedAt = now();
    if (share.bytes > 0) shares.add(share);
    else shares.delete(share);
  };
  let bytes = 0;
  /** A read that has begun, and whose piece is not held. */
  let next: ReturnType<typeof reader.read> | null = null;
  let isLive = false;
  let stopWatching = (): void => undefined;
  const isWhole = await new Promise<boolean | null>((resolve) => {
    const hold = async (): Promise<boolean> => {
      while (bytes <= maxBytes && (heldBytes(now()) < MAX_HELD_BYTES || share.bytes < LEAST_HELD_BYTES)) {
        next = reader.read();
        const { done, value } = await next;
        if (done || isLive) return done;
        // A short piece may be a view of a much larger buffer.
        pieces.push(value.slice());
        count(value, 1);
        bytes += value.length;
        next = null;
      }
      return false;
    };
    stopWatching = watchForLive(
      request,
      () => ({ bytes, first: pieces[0] }),
      () => {
        isLive = true;
        resolve(false);
      },
      () => resolve(null),
    );
    hold().then(resolve, () => resolve(null));
  });
  stopWatching();
  if (isWhole === null || bytes > maxBytes) {
    shares.delete(share);
    if (next) reader.cancel().catch(() => undefined);
    else reader.releaseLock();
    return isWhole === null ? "incomplete" : "too-large";
  }
  if (isWhole && bytes <= MOST_KEPT_BYTES) {
    shares.delete(share);
    return { kind: "kept", bytes: await new Blob(pieces).arrayBuffer() };
  }
  pieces.reverse();
  const read: typeof reader.read = async () => {
    const value = pieces.pop();
    if (value) {
      count(value, -1);
      return { done: false, value };
    }
    const part = next ?? reader.read();
    next = null;
    return part;
  };
  const cancel = (reason: unknown): Promise<void> => {
    shares.delete(share);
    return reader.cancel(reason);
  };
  const payload = counted({ read, cancel }, maxBytes, now);
  if (!isWhole) return { ...payload, isUnread: () => !isLive && pieces.length > 0 };
  // `fetch` ignores the header, and takes the length from the stream.
  return {
    ...payload,
    length: bytes,
    stream: (payload.stream as ReadableStream).pipeThrough(new FixedLengthStream(bytes)),
  };
}
