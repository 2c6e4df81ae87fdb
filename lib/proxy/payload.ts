/** The body of a proxied request. A small body is buffered for failover. A large one is streamed and sent only once. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { type HeaderReader, statedLength } from "../http/request-head.ts";

export type Payload =
  | { readonly kind: "none" }
  | { readonly kind: "kept"; readonly bytes: ArrayBuffer | Uint8Array<ArrayBuffer> }
  | Streamed;

/** `unexpected` is a body on a GET or HEAD, and `incomplete` is an upload that the client has aborted. */
export type BodyFault = "too-large" | "unexpected" | "incomplete";

/** The client's request. It makes the payload itself if it has no web stream, or if it finds a missing length. */
export type Upload =
  | WebUpload
  | { readonly body: object | null; payload(maxBytes: number, now: () => Millis): Promise<Payload | BodyFault> };

/** Only one of `body` and `arrayBuffer` is read. */
export interface WebUpload {
  readonly method: string;
  readonly headers: HeaderReader;
  readonly body: ReadableStream | null;
  arrayBuffer(): Promise<ArrayBuffer>;
}

type BodyReader = Pick<ReadableStreamDefaultReader<Uint8Array>, "read" | "cancel">;

interface Streamed {
  readonly kind: "stream";
  /** The `body` of the upload, or one of the same type. It is locked once reading has begun. */
  readonly stream: { readonly locked: boolean };
  /** Replaces `stream` by one that starts again, unless more than `MOST_KEPT_BYTES` have been read. */
  readonly rewind?: () => void;
  /** Aborts with a `BodyFault` if the client leaves or exceeds the limit. Null if the runtime enforces Content-Length. */
  readonly broken: AbortSignal | null;
  /** gRPC streams even the smallest request. */
  readonly grpc?: GrpcCall | undefined;
  /** Content-Length in bytes, or null if unknown. */
  readonly length: number | null;
  /** Arrival time of the latest chunk. Tracked only for bodies that are counted. */
  readonly movedAt: () => Millis;
  /** True while the cluster has not taken even the beginning of a file that was too large to get a length. */
  readonly isUnread?: () => boolean;
  readonly progress?: UploadProgress;
  /** Replaces `stream` by one whose end `progress` shows. Without it, the runtime passes the body on unseen. */
  readonly watch?: () => void;
}

/** How much of its body the client has sent. */
export interface UploadProgress {
  /** Stays 0 if the runtime passes the body on. */
  bytes: number;
  /** The time of the last byte, by `Date.now`. */
  endedAt: Millis | null;
}

export interface GrpcCall {
  /** Whether the client has sent its last message. */
  isWhole(): boolean;
  /** True if the method is known to answer soon. Otherwise it may be a stream that is quiet. */
  readonly isBrief: boolean;
}

export const NO_BODY: Payload = { kind: "none" };
export const MOST_KEPT_BYTES = 64 * 1_024;
/** Even a chunk of one byte can hold on to a whole buffer of the runtime. */
const MOST_KEPT_READS = 256;
/** Minimum upload rate. Slower uploads time out. */
const LEAST_BYTES_PER_SECOND = 32 * 1_024;
/** Servers give a client at least this long to send its body. */
const LEAST_PATIENCE_MS: DurationMs = 3_000;

export async function payloadOf(request: Upload, maxBytes: number, now = Date.now): Promise<Payload | BodyFault> {
  if (!request.body) return NO_BODY;
  if ("payload" in request) return request.payload(maxBytes, now);
  if (["GET", "HEAD"].includes(request.method)) return emptiness(request.body);
  const length = statedLength(request.headers);
  if (length === null) return counted(request.body.getReader(), maxBytes, now, true);
  if (length > maxBytes) return "too-large";
  if (length > MOST_KEPT_BYTES) return passedOn(request.body, length);
  try {
    const bytes = await request.arrayBuffer();
    return bytes.byteLength === 0 ? NO_BODY : { kind: "kept", bytes };
  } catch {
    // The client disconnected before anything was sent to a cluster.
    return "incomplete";
  }
}

/** The runtime moves the bytes, which costs the Worker no CPU time. */
function passedOn(stream: ReadableStream, length: number): Streamed {
  const progress: UploadProgress = { bytes: 0, endedAt: null };
  const watch = (): void => {
    // An attempt that was never sent has left the stream for the next one.
    if (payload.stream !== stream) return;
    const { readable, writable } = new FixedLengthStream(length);
    // A failure ends the attempt through `readable`.
    stream.pipeTo(writable).then(
      () => (progress.endedAt = Date.now()),
      () => undefined,
    );
    payload.stream = readable;
  };
  const payload = { kind: "stream" as const, stream, broken: null, length, movedAt: () => 0, progress, watch };
  return payload;
}

/**
 * A service binding does not enforce Content-Length, and ends a broken stream cleanly. So the length in a Worker's
 * request is only a claim, and a body that differs from it must not reach a cluster as a whole one.
 */
export function withCheckedLength(request: WebUpload): Upload {
  const { method, headers, body } = request;
  const length = statedLength(headers);
  if (!body || length === null || ["GET", "HEAD"].includes(method)) return request;
  return {
    body,
    async payload(maxBytes, now) {
      if (length > maxBytes) return "too-large";
      const reader = exactly(length, body.getReader());
      if (length > MOST_KEPT_BYTES) return counted(reader, maxBytes, now, false, length);
      try {
        const bytes = new Uint8Array(length);
        for (let at = 0; ;) {
          const { done, value } = await reader.read();
          if (done) return at === 0 ? NO_BODY : { kind: "kept", bytes };
          bytes.set(value, at);
          at += value.byteLength;
        }
      } catch {
        return "incomplete";
      }
    },
  };
}

/** Reading fails unless the body has `length` bytes. The last chunk waits for the end, because a cluster acts on it. */
function exactly(length: number, reader: BodyReader): BodyReader {
  let left = length;
  const read: BodyReader["read"] = async () => {
    const part = await reader.read();
    left -= part.value?.byteLength ?? 0;
    if (part.done ? left !== 0 : left < 0) throw new RangeError("the body differs from its Content-Length");
    if (left === 0 && !part.done) await read();
    return part;
  };
  return { read, cancel: (reason) => reader.cancel(reason) };
}

/** Accepts an empty chunked body on a GET or HEAD, which HTTP/2 to HTTP/1.1 gateways may send. */
async function emptiness(body: ReadableStream): Promise<Payload | BodyFault> {
  try {
    const { done } = await body.getReader().read();
    return done ? NO_BODY : "unexpected";
  } catch {
    return "incomplete";
  }
}

/** Whether reading of the stream has begun, so it cannot be sent to another cluster. */
export function isSpent(payload: Payload): boolean {
  return payload.kind === "stream" && payload.stream.locked;
}

/** Extra time allowed for the upload. A body of unknown length extends the deadline through `movedAt` instead. */
export function uploadMs(payload: Payload): DurationMs {
  return payload.kind === "stream" ? ((payload.length ?? 0) / LEAST_BYTES_PER_SECOND) * 1_000 : 0;
}

/**
 * Streams a body and enforces its size limit. On failure it stalls the stream and aborts the request, because the
 * runtime would end an errored stream cleanly and the cluster would accept a truncated body.
 */
export function counted(
  reader: BodyReader,
  maxBytes: number,
  now: () => Millis,
  mayRewind = false,
  length: number | null = null,
): Streamed {
  const broken = new AbortController();
  let left = maxBytes;
  let movedAt = now();
  const progress: UploadProgress = { bytes: 0, endedAt: null };
  /** All reads so far, including one that still waits for the client. Null once they are too large to keep. */
  let kept: Promise<Uint8Array | null>[] | null = mayRewind ? [] : null;
  const read = async (): Promise<Uint8Array | null> => {
    const part = await reader.read().catch(() => null);
    movedAt = now();
    left -= part?.value?.byteLength ?? 0;
    progress.bytes += part?.value?.byteLength ?? 0;
    if (part?.done || progress.bytes === length) progress.endedAt ??= Date.now();
    if (progress.bytes > MOST_KEPT_BYTES || (kept?.length ?? 0) > MOST_KEPT_READS) kept = null;
    if (part && left >= 0) return part.done ? null : part.value;
    broken.abort((part ? "too-large" : "incomplete") satisfies BodyFault);
    return stall();
  };
  let opened = 0;
  const open = (again: Promise<Uint8Array | null>[]): ReadableStream<Uint8Array> => {
    const turn = ++opened;
    return new ReadableStream({
      // The runtime sends this as Content-Length.
      ...(length !== null && { expectedLength: length }),
      async pull(controller) {
        if (turn !== opened) return stall();
        let next = again.shift();
        if (!next) {
          next = read();
          kept?.push(next);
        }
        const bytes = await next;
        if (turn !== opened) return stall();
        // The runtime may detach the buffer of a chunk that it sends.
        return bytes ? controller.enqueue(kept ? new Uint8Array(bytes) : bytes) : controller.close();
      },
      cancel: (reason) => (kept || turn !== opened ? undefined : reader.cancel(reason)),
    });
  };
  const payload = {
    kind: "stream" as const,
    stream: open([]),
    rewind(): void {
      if (kept) payload.stream = open([...kept]);
    },
    broken: broken.signal,
    length,
    movedAt: () => movedAt,
    progress,
  };
  return payload;
}

function stall(): Promise<never> {
  return new Promise(() => undefined);
}

/** Whether an unfinished upload has been slow for so long that a cluster may have given up on its client. */
export function isLagging({ bytes }: UploadProgress, tookMs: DurationMs): boolean {
  return tookMs > LEAST_PATIENCE_MS + (bytes / LEAST_BYTES_PER_SECOND) * 1_000;
}

/** Whether a delay or a broken connection may be the fault of the client's upload. */
export function mayAwaitClient(payload: Payload): boolean {
  return payload.kind === "stream" && !payload.grpc?.isWhole();
}

/** Whether it says nothing about the endpoint that the client is kept waiting. */
export function mayBeIdle(payload: Payload): boolean {
  return payload.kind === "stream" && !(payload.grpc?.isBrief && payload.grpc.isWhole());
}
