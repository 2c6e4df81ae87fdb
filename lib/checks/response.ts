/** Reads the response of an HTTP check, up to the size limit. */
import {
  type BodyFault,
  type CheckOutcome,
  type HttpCheck,
  MAX_CHECK_BYTES,
  statusPasses,
} from "../../hub-core/base/checks/outcome.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { joined } from "../bytes.ts";

const CHARSET = /(?:charset|encoding)\s*=\s*["']?([\w.:-]+)/i;
/** An HTML or XML document names its character set within its first 1,024 bytes (HTML standard §4.2.5.4). */
const DECLARATION_BYTES = 1_024;

export interface CheckResponse {
  readonly status: number;
  readonly headers: Pick<Headers, "get" | "has">;
  /** Fails with a `TimeoutError` or an `AbortError` once the check's time is over. */
  readonly body: ReadableStream<Uint8Array> | null;
  /** The `Content-Encoding` of `body`, unless the transport has decoded it. */
  readonly encoding: string | null;
}

export interface Reading {
  readonly outcome: CheckOutcome;
  /** Absent without a response. */
  readonly headers?: CheckResponse["headers"];
  /** The decompressed body. Null if it was not needed, or could not be read to its end. */
  readonly bytes: Uint8Array | null;
}

const FORMATS = new Map<string, "gzip" | "deflate">([
  ["gzip", "gzip"],
  ["x-gzip", "gzip"],
  ["deflate", "deflate"],
]);

/** Never rejects. The body of a failing status is read only with `keepsBody`. */
export async function readResponse(
  { status, headers, body, encoding }: CheckResponse,
  { options }: HttpCheck,
  latencyMs: DurationMs,
  keepsBody = false,
): Promise<Reading> {
  const reading = (fault: BodyFault | null, bytes: Uint8Array | null = null): Reading => ({
    outcome: { kind: "answered", status, latencyMs, ...(fault && { body: fault }) },
    headers,
    bytes,
  });
  if (!keepsBody && !statusPasses(status, options)) {
    body?.cancel().catch(() => undefined);
    return reading(null);
  }
  const received = await readStart(body);
  // The runtime fails to decode an empty body that a middleware has labelled as compressed.
  if (received.error && headers.get("content-length") !== "0")
    return reading(isTimeout(received.error) ? "unfinished" : "broken_off");
  const text = options?.bodyContains ?? null;
  const content = text !== null || keepsBody ? await decompressed(received.bytes, encoding) : null;
  const kept = received.isCut ? null : content;
  if (text !== null) {
    if (content === null) return reading("undecodable");
    if (!containsText(content, headers.get("content-type"), text)) return reading("text_missing", kept);
  }
  return reading(received.isCut && !headers.has("content-length") ? "too_long" : null, kept);
}

export function isTimeout(error: unknown): boolean {
  return error instanceof Error && (error.name === "TimeoutError" || error.name === "AbortError");
}

/** Reads a stream until it ends, fails or exceeds the size limit. */
async function readStart(
  stream: ReadableStream<Uint8Array> | null,
): Promise<{ bytes: Uint8Array; isCut: boolean; error?: unknown }> {
  const reader = stream?.getReader();
  const parts: Uint8Array[] = [];
  let size = 0;
  try {
    while (reader && size <= MAX_CHECK_BYTES) {
      const { done, value } = await reader.read();
      if (done) break;
      parts.push(value);
      size += value.length;
    }
    return { bytes: joined(parts).subarray(0, MAX_CHECK_BYTES), isCut: size > MAX_CHECK_BYTES };
  } catch (error) {
    return { bytes: joined(parts), isCut: false, error };
  } finally {
    // `cancel` rejects after a failed read.
    reader?.cancel().catch(() => undefined);
  }
}

/** Returns null if nothing can be decoded. A check asks for no compression, but some servers always use it. */
async function decompressed(bytes: Uint8Array, encoding: string | null): Promise<Uint8Array | null> {
  const name = encoding?.trim().toLowerCase() || "identity";
  if (name === "identity" || bytes.length === 0) return bytes;
  const format = FORMATS.get(name);
  if (!format) return null;
  const decoded = await readStart(new Blob([bytes.slice()]).stream().pipeThrough(new DecompressionStream(format)));
  return decoded.error && decoded.bytes.length === 0 ? null : decoded.bytes;
}

/** Searches a response body for a text, in whichever character set the server has used. */
function containsText(body: Uint8Array, contentType: string | null, text: string): boolean {
  const start = new TextDecoder().decode(body.subarray(0, DECLARATION_BYTES));
  const named = markedCharset(body) ?? CHARSET.exec(contentType ?? "")?.[1] ?? CHARSET.exec(start)?.[1];
  // Servers often name no character set or a wrong one, and then use one of these two.
  const charsets = new Set([named?.toLowerCase() ?? "utf-8", "utf-8", "windows-1252"]);
  return [...charsets].some((charset) => decoded(body, charset).normalize().includes(text.normalize()));
}

function markedCharset([first, second]: Uint8Array): string | null {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : null;
}

function decoded(body: Uint8Array, charset: string): string {
  try {
    return new TextDecoder(charset).decode(body);
  } catch {
    // The runtime does not know the character set.
    return "";
  }
}
