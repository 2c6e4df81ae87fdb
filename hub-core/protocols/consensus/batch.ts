/**
 * A batch of commands for one log entry or message. It is limited by count and by size, because an entry is stored as
 * one SQLite row.
 */
import type { Command } from "../../base/wire/log.ts";

export const MAX_BATCH = 256;
/** Batch size limit. It stays well below `ENTRY_BYTES` to leave room for relaying. A single command always fits. */
export const BATCH_BYTES = 393_216;

/** Upper bound on the encoded size of a command's non-string fields. */
const REST_BYTES = 1_024;
/** Upper bound on the encoded size of the non-string fields of each further condition or write in a transaction. */
const PART_BYTES = 16;
const UTF8_BYTES_PER_UNIT = 3;

export class Batch {
  readonly commands: Command[] = [];
  #bytes = 0;

  /** Returns false if the batch is full. */
  add(command: Command): boolean {
    const bytes = bytesAtMost(command);
    const fits = this.commands.length < MAX_BATCH && this.#bytes + bytes <= BATCH_BYTES;
    if (!fits && this.commands.length > 0) return false;
    this.commands.push(command);
    this.#bytes += bytes;
    return true;
  }
}

function bytesAtMost({ operation, idempotency }: Command): number {
  let units = (idempotency?.key.length ?? 0) + (idempotency?.request.length ?? 0);
  const parts = operation.kind === "transaction" ? [...operation.conditions, ...operation.writes] : [operation];
  for (const part of parts) {
    for (const field of Object.values(part)) if (typeof field === "string") units += field.length;
  }
  return REST_BYTES + PART_BYTES * (parts.length - 1) + UTF8_BYTES_PER_UNIT * units;
}
