/**
 * Reads and discards an oversized request body, within bounds. A client that is still uploading would otherwise see a
 * connection reset instead of the 413.
 */
import type { Log } from "../../hub-core/base/telemetry/log-events.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { within } from "../../lib/waits.ts";

/** How much of an oversized body is discarded before the upload is cancelled. */
const DISCARD_BYTES = 8 * 1_024 * 1_024;
const DISCARD_MS: DurationMs = 5_000;

export async function discardBody(reader: ReadableStreamDefaultReader<Uint8Array>, log: Log): Promise<void> {
  await within(DISCARD_MS, readAway(reader, log));
}

async function readAway(reader: ReadableStreamDefaultReader<Uint8Array>, log: Log): Promise<void> {
  try {
    for (let left = DISCARD_BYTES; left > 0;) {
      const { done, value } = await reader.read();
      if (done) return;
      left -= value.byteLength;
    }
    await reader.cancel();
  } catch (error) {
    log("warn", "upload_broken_off", { error: String(error) });
  }
}
