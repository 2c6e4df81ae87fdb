/** Passes a body on through the Worker, to see how it ends. The runtime would otherwise do that unseen. */
import { type BodyEnd, STALL_BYTES, STALL_MS } from "../../../lib/proxy/transport.ts";

/** Each chunk costs CPU time, so the runtime passes on the rest of a larger body. */
const MOST_BYTES = 2 * 1_024 * 1_024;

/**
 * The response's body must still have its encoding. `isOwn` marks one that already passes a stream of this Worker, because
 * the runtime cannot pipe one such stream into another.
 */
export function followed(answer: Response, ended: (end: BodyEnd) => void, isOwn = false): Response {
  const { status, statusText, headers, body } = answer;
  const said = headers.has("transfer-encoding") ? null : headers.get("content-length");
  if (!body || said === "0") {
    ended("complete");
    return answer;
  }
  const length = said !== null && /^\d{1,15}$/.test(said) ? Number(said) : null;
  // Only a stream of fixed length keeps Content-Length.
  const { readable, writable } = length === null ? new IdentityTransformStream() : new FixedLengthStream(length);
  // The client sees a failure in its body.
  pump(body, writable, length, isOwn ? Infinity : MOST_BYTES, ended).catch(() => undefined);
  return new Response(readable, { status, statusText, headers, encodeBody: "manual" });
}

async function pump(
  from: ReadableStream<Uint8Array>,
  to: WritableStream,
  length: number | null,
  mostBytes: number,
  ended: (end: BodyEnd) => void,
): Promise<void> {
  const reader = from.getReader();
  const writer = to.getWriter();
  /** Null while the client is the one who holds the body up. */
  let readingSince: number | null = null;
  let hasEnded = false;
  const end = (how: BodyEnd): void => {
    clearTimeout(clock);
    if (!hasEnded) ended(how);
    hasEnded = true;
  };
  const check = (): void => {
    const leftMs = STALL_MS - (readingSince === null ? 0 : Date.now() - readingSince);
    if (leftMs > 0) clock = setTimeout(check, Math.min(STALL_MS, leftMs));
    else end("stalled");
  };
  let clock = setTimeout(check, STALL_MS);
  try {
    for (let bytes = 0, progress = 0, waitedMs = 0; bytes < mostBytes;) {
      readingSince = Date.now() - waitedMs;
      const { done, value } = await reader.read();
      if (done && bytes < (length ?? 0)) throw new Error("the body ended before its length");
      bytes += value?.byteLength ?? 0;
      if (length === null || bytes >= progress + STALL_BYTES) progress = bytes;
      waitedMs = progress === bytes ? 0 : Date.now() - readingSince;
      readingSince = null;
      // The request may end with its last byte.
      if (done || bytes === length) end("complete");
      if (done) return await writer.close();
      await writer.write(value);
    }
  } catch (error) {
    end(readingSince === null ? "left" : "cut");
    await Promise.all([writer.abort(error), reader.cancel(error)]);
    return;
  }
  end("complete");
  reader.releaseLock();
  writer.releaseLock();
  await from.pipeTo(to);
}
