/**
 * The rows of the table `records`. Up to 0.6.0, a row held its record in two versions, one in each column. This build
 * stores it once, in the column in which 0.6.0 finds it after a rollback (WIRE-15).
 */
import type { Rumor } from "../base/wire/catalog.ts";
import { DecodeError } from "../base/wire/codec.ts";
import type { RecordKind } from "../base/wire/record-kind.ts";
import { OLDEST_VERSION } from "../base/wire/versions.ts";
import { isOwnLogKey, readStored } from "../catalog/registry/index.ts";
import { convertRecord } from "./old-records.ts";

export interface RecordRow {
  readonly key: string;
  readonly bytes: Uint8Array;
  readonly newest: Uint8Array | null;
}

export interface MigratedRecords {
  /** The record of every row, by key. One that is damaged stays as it is, so that the hub reports and deletes it. */
  readonly records: Map<string, Uint8Array>;
  /** The rows to store. Each stands alone, so any of them may be lost in a crash. */
  readonly rewrites: readonly RecordRow[];
}

/** A start rewrites no more than this. It converts the other old rows only in memory, and a later start rewrites them. */
export const MAX_REWRITES = { rows: 10_000, bytes: 4 * 1_048_576 } as const;

/** The column `bytes` cannot be null. No record has the version 0. */
const NO_RECORD = Uint8Array.of(0);
/** The version of the expired withdrawal that earlier releases put in place of `NO_RECORD`. */
const PLACEHOLDER_VERSION = 3;

/** 0.6.0 takes any record in `bytes` for a part of the hub's own log, and looks for absences only in `newest`. */
export function rowOf(key: string, record: Uint8Array): RecordRow {
  return isOwnLogKey(key) ? { key, bytes: record, newest: null } : { key, bytes: NO_RECORD, newest: record };
}

/** Nothing marks a table as migrated, because 0.6.0 writes old rows again after a rollback. */
export function migrateRecords(rows: Iterable<RecordRow>, kinds: readonly RecordKind[]): MigratedRecords {
  const records = new Map<string, Uint8Array>();
  const rewrites: RecordRow[] = [];
  let rewrittenBytes = 0;
  for (const row of rows) {
    const held = isOwnLogKey(row.key) ? row.bytes : (row.newest ?? NO_RECORD);
    const converted = isCurrent(row) ? null : convertRow(row, kinds);
    records.set(row.key, converted ?? held);
    if (!converted || rewrites.length >= MAX_REWRITES.rows || rewrittenBytes >= MAX_REWRITES.bytes) continue;
    rewrites.push(rowOf(row.key, converted));
    rewrittenBytes += converted.length;
  }
  return { records, rewrites };
}

function isCurrent({ key, bytes, newest }: RecordRow): boolean {
  if (isOwnLogKey(key)) return newest === null && versionOf(bytes) >= OLDEST_VERSION;
  return versionOf(bytes) === 0 && versionOf(newest) >= OLDEST_VERSION;
}

interface Converted {
  readonly record: Uint8Array;
  readonly rumor: Rumor;
}

/** Returns the more complete of the row's two forms, or null if the row is damaged. */
function convertRow({ key, bytes, newest }: RecordRow, kinds: readonly RecordKind[]): Uint8Array | null {
  const convert = (form: Uint8Array | null): Converted | null => {
    const record = convertRecord(form ?? NO_RECORD);
    const rumor = readStored(record, kinds);
    return rumor instanceof DecodeError ? null : { record, rumor };
  };
  // 0.5.0 put the whole form of a spare into `bytes`, and one for 0.4.0 into `newest`.
  if (!isOwnLogKey(key)) return convert(versionOf(bytes) > PLACEHOLDER_VERSION ? bytes : newest)?.record ?? null;
  const basic = convert(bytes);
  if (!basic) return null;
  const whole = convert(newest);
  // After a rollback, a build without the column `newest` has replaced only `bytes`.
  return whole?.rumor.seq === basic.rumor.seq ? whole.record : basic.record;
}

function versionOf(form: Uint8Array | null): number {
  return form?.[0] ?? 0;
}
