/**
 * Bounds the size of a planet's logs. Its processes append to their files directly and cannot reopen them, so a full
 * log is copied and truncated instead of renamed.
 */
import { closeSync, ftruncateSync, openSync, readdirSync, readSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const FULL_BYTES = 8 * 1_048_576;
const CHECK_EVERY_MS = 1_000;
const CHUNK_BYTES = 1_048_576;

/** Rotates the logs in `directory` until `signal` aborts. */
export function keepRotating(directory: string, signal: AbortSignal): void {
  const timer = setInterval(() => {
    try {
      rotateLogs(directory);
    } catch {
      // The disk may be full, or the user may have deleted the logs. Neither must stop the planet.
    }
  }, CHECK_EVERY_MS).unref();
  signal.addEventListener("abort", () => clearInterval(timer));
}

/** Moves the lines of each full `NAME.log` to `NAME.log.1`, whose earlier lines are dropped. */
export function rotateLogs(directory: string, fullBytes = FULL_BYTES): void {
  for (const name of readdirSync(directory).filter((each) => each.endsWith(".log"))) {
    const file = join(directory, name);
    const size = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
    if (size < fullBytes) continue;
    // A log can grow to any size between two rotations, so only its end is kept.
    const from = Math.max(0, size - 2 * fullBytes);
    const lines = takeFrom(file, from);
    writeFileSync(`${file}.1`, from === 0 ? lines : lines.subarray(lines.indexOf("\n") + 1), { mode: 0o600 });
  }
}

/** Reads to the end and empties the file. This is synchronous, because a line written between the two is lost. */
function takeFrom(file: string, from: number): Buffer {
  const descriptor = openSync(file, "r+");
  try {
    const chunks: Buffer[] = [];
    for (let at = from; ;) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const length = readSync(descriptor, chunk, 0, CHUNK_BYTES, at);
      chunks.push(chunk.subarray(0, length));
      at += length;
      if (length < CHUNK_BYTES) break;
    }
    ftruncateSync(descriptor);
    return Buffer.concat(chunks);
  } finally {
    closeSync(descriptor);
  }
}
