/**
 * Reads a process's output in batches. A hub logs a line for every write, and handling each line at once would compete
 * for the CPU just when the hub is about to answer.
 */
import { getDefaultHighWaterMark, type Readable, setDefaultHighWaterMark } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { splitLines } from "./lines.ts";

const PAUSE_MS: DurationMs = 20;
/** No pause follows a batch of this size, because a full pipe would block the process. */
const FULL_BATCH_BYTES = 8_192;

/**
 * Runs `start`, whose pipes then do not read ahead. Otherwise each line would wake this process even during a pause.
 * `spawn` has no option for that.
 */
export function withoutReadAhead<T>(start: () => T): T {
  const usual = getDefaultHighWaterMark(false);
  setDefaultHighWaterMark(false, 1);
  try {
    return start();
  } finally {
    setDefaultHighWaterMark(false, usual);
  }
}

/** Calls `received` for each line, and resolves after the last one. `pause` waits between two batches. */
export async function readBatchedLines(
  output: Readable,
  received: (line: string) => void,
  pause: () => Promise<void> = () => sleep(PAUSE_MS),
): Promise<void> {
  async function* batches(): AsyncGenerator<Buffer> {
    for await (const first of output as AsyncIterable<Buffer>) {
      // A stream yields its buffered chunks one by one, and each would otherwise wait for a pause of its own.
      const batch = Buffer.concat([first, output.read(output.readableLength) ?? Buffer.alloc(0)]);
      yield batch;
      if (batch.length < FULL_BATCH_BYTES) await pause();
    }
  }
  for await (const line of splitLines(batches())) received(line);
}
