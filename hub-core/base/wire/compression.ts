/**
 * Synchronous deflate (RFC 1951) for frame bodies. The uncompressed length comes first, so that decompression can be
 * bounded.
 */
import { deflateSync, inflateSync } from "fflate";
import { DecodeError } from "./codec.ts";

/** Smaller bodies fit into TCP's initial window (RFC 6928). Compressing them costs CPU time and saves no round trip. */
export const MIN_COMPRESSED_BYTES = 12_000;
/** Minimum fraction that compression must save to justify the receiver's work. */
export const MIN_SAVING = 0.1;

/** Level 1 gets most of the saving on repeated ids and field values for a third of the time of level 6. */
const LEVEL = 1;
/** The length prefix is a little-endian uint32. */
const LENGTH_BYTES = 4;

/** Returns the compressed body, or null if compression is not worthwhile. */
export function compress(body: Uint8Array): Uint8Array<ArrayBuffer> | null {
  if (body.length < MIN_COMPRESSED_BYTES) return null;
  const deflated = deflateSync(body, { level: LEVEL });
  if (deflated.length + LENGTH_BYTES > body.length * (1 - MIN_SAVING)) return null;
  const packed = new Uint8Array(LENGTH_BYTES + deflated.length);
  new DataView(packed.buffer).setUint32(0, body.length, true);
  packed.set(deflated, LENGTH_BYTES);
  return packed;
}

/** Reverses `compress`. Returns an error for malformed input, or if the output would exceed `maxBytes`. */
export function decompress(packed: Uint8Array, maxBytes: number): Uint8Array<ArrayBuffer> | DecodeError {
  if (packed.length <= LENGTH_BYTES) return new DecodeError("a compressed body without content");
  const length = new DataView(packed.buffer, packed.byteOffset).getUint32(0, true);
  if (length > maxBytes) return new DecodeError(`decompresses past the limit of ${maxBytes} bytes`);
  // The buffer never grows. One spare byte reveals a body that is longer than declared.
  const room = new Uint8Array(length + 1);
  try {
    const body = inflateSync(packed.subarray(LENGTH_BYTES), { out: room });
    if (body.length !== length) return new DecodeError(`does not decompress to the declared ${length} bytes`);
    return room.subarray(0, length);
  } catch (error) {
    if (isFlateError(error)) return new DecodeError(`deflate: ${error.message}`);
    throw error;
  }
}

/** fflate's errors have a numeric `code`, which distinguishes them from programming errors. */
function isFlateError(error: unknown): error is Error & { readonly code: number } {
  return error instanceof Error && "code" in error && typeof error.code === "number";
}
