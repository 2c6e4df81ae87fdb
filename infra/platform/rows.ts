/** Refuses statements whose parameters make a row of more than 2 MB. */
import { currentInvocation } from "./invocation.ts";
import { LIMITS } from "./limits.ts";

const NUMBER_BYTES = 8;
const MAX_BYTES_PER_CODE_UNIT = 3;
const LOGGED_CHARACTERS = 200;

export function limitRows(sql: SqlStorage): void {
  const exec = sql.exec.bind(sql);
  sql.exec = (query, ...values) => {
    if (!hasOversizedRow(query, values)) return exec(query, ...values);
    currentInvocation().exceeded("row_bytes", query.slice(0, LOGGED_CHARACTERS));
    throw new Error("string or blob too big: SQLITE_TOOBIG");
  };
}

function hasOversizedRow(query: string, values: readonly unknown[]): boolean {
  if (sizeOf(values, (text) => MAX_BYTES_PER_CODE_UNIT * text.length) <= LIMITS.row_bytes) return false;
  // One INSERT can list several rows, and an upsert repeats values after ON CONFLICT.
  const remaining = [...values];
  return query
    .split(/\)\s*,\s*\(|\bon conflict\b/i)
    .map((part) => remaining.splice(0, part.split("?").length - 1))
    .some((row) => sizeOf(row, (text) => new TextEncoder().encode(text).length) > LIMITS.row_bytes);
}

function sizeOf(values: readonly unknown[], sizeOfText: (text: string) => number): number {
  let bytes = 0;
  for (const value of values) {
    if (typeof value === "string") bytes += sizeOfText(value);
    else bytes += value instanceof ArrayBuffer || ArrayBuffer.isView(value) ? value.byteLength : NUMBER_BYTES;
  }
  return bytes;
}
