/**
 * Prepares a response to Caddy whose upload has not ended. Over HTTP/1.1, Go reads up to 256 KiB more of such an upload,
 * without any timeout. A stalled visitor would keep its connection for ever, so this process waits for a short rest itself.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { Incoming } from "../../../../infra/base/http/incoming.ts";
import { EARLY_HEADER, isGrpc, type OriginAnswer } from "../../../../infra/base/http/messages.ts";

/** Go's 256 KiB, and the buffers between Caddy and this process. */
const SHORT_REST_BYTES = 1_024 * 1_024;
/** An upload without a length may never end. */
const CHUNKED_WAIT_MS = 1_000;

export async function prepareEarlyAnswer({ body: upload, headers }: Incoming, answer: OriginAnswer): Promise<void> {
  if (!upload || upload.isOver || isGrpc(headers)) return;
  const { bytes } = upload;
  const length = headers.get("content-length");
  // After a refusal, the application does not need the rest.
  if (answer.status >= 300 && (length === null || Number(length) - bytes <= SHORT_REST_BYTES)) {
    const over = new Promise<void>((resolve) => (upload.onOver = resolve));
    upload.discard();
    await (length === null ? Promise.race([over, sleep(CHUNKED_WAIT_MS)]) : over);
    // Go ends a quick upload by itself, and gives the visitor time to read the response.
    if (upload.isOver || upload.bytes - bytes > SHORT_REST_BYTES) return;
  }
  answer.headers.set(EARLY_HEADER, "1");
}
