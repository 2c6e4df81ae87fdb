/**
 * Converts one key's recorded operations into calls of the model, using the rest of the history to resolve unknown
 * outcomes:
 *
 * - Rejected operations, unanswered reads and stale reads do not constrain the order.
 * - An unanswered write whose unique value was read took effect before that read returned, at the version read.
 * - Unanswered writes whose values were never read are equivalent.
 */
import { type Json, type Millis, unreachable } from "../../hub-core/base/types.ts";
import type { KeyOp } from "./key-value-model.ts";
import type { Call } from "./model.ts";
import { type Operation, settledAt } from "./operation.ts";

export interface KeyCall extends Call<KeyOp> {
  readonly operation: Operation;
}

/** Stands for values that were never read. It is not valid JSON, so it cannot equal a real value. */
const UNREAD = "?";

interface Sighting {
  readonly version: number;
  readonly returnedAt: Millis;
}

export function keyCalls(operations: readonly Operation[]): KeyCall[] {
  const sightings = firstSightings(operations);
  const writers = countWriters(operations);
  return operations.flatMap((operation) => {
    const op = keyOp(operation);
    if (op === null) return [];
    const call = { operation, op, invokedAt: operation.invokedAt, returnedAt: settledAt(operation) };
    if (op.kind !== "put" || op.version !== null) return [call];
    const sighting = sightings.get(op.value);
    if (!sighting) return [{ ...call, op: { ...op, value: UNREAD } }];
    // If the value was read before it was written, leave it to the search to report the read.
    if (writers.get(op.value) !== 1 || sighting.returnedAt < operation.invokedAt) return [call];
    return [{ ...call, op: { ...op, version: sighting.version }, returnedAt: sighting.returnedAt }];
  });
}

function keyOp(operation: Operation): KeyOp | null {
  const { outcome } = operation;
  switch (outcome.kind) {
    case "refused":
      return null;
    case "found":
      if (operation.kind === "read" && operation.consistency === "stale") return null;
      return { kind: "see", value: canonical(outcome.value), version: outcome.version };
    case "absent":
      if (operation.kind === "read" && operation.consistency === "stale") return null;
      return { kind: "see-absent" };
    case "mismatch":
      return mismatch(operation, outcome.seen);
    case "written":
      return change(operation, outcome.version, outcome.created);
    case "deleted":
    case "unknown":
      return change(operation, null, null);
    default:
      return unreachable(outcome);
  }
}

function mismatch(operation: Operation, seen: number | "absent" | null): KeyOp {
  const than = operation.kind === "cas" || operation.kind === "delete" ? operation.expect : null;
  if (than === null) throw new Error(`${operation.kind} of ${operation.key}: a mismatch without a precondition`);
  if (seen !== "absent") return { kind: "see-other", than, version: seen };
  // A failed "absent" precondition that also reports the key as absent is impossible in any state.
  return than === "absent" ? { kind: "see", value: null, version: 0 } : { kind: "see-absent" };
}

function change(operation: Operation, version: number | null, created: boolean | null): KeyOp | null {
  switch (operation.kind) {
    case "read":
      return null;
    case "write":
      return { kind: "put", value: canonical(operation.value), expect: null, version, created };
    case "cas":
      return { kind: "put", value: canonical(operation.value), expect: operation.expect, version, created };
    case "delete":
      return { kind: "remove", expect: operation.expect };
    default:
      return unreachable(operation);
  }
}

/** The answer that came first, for each value that was read. */
function firstSightings(operations: readonly Operation[]): Map<string, Sighting> {
  const first = new Map<string, Sighting>();
  for (const operation of operations) {
    const { outcome } = operation;
    if (outcome.kind !== "found" || keyOp(operation) === null) continue;
    const value = canonical(outcome.value);
    const returnedAt = settledAt(operation);
    const known = first.get(value);
    if (!known || returnedAt < known.returnedAt) first.set(value, { version: outcome.version, returnedAt });
  }
  return first;
}

function countWriters(operations: readonly Operation[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const operation of operations) {
    if (operation.kind !== "write" && operation.kind !== "cas") continue;
    if (operation.outcome.kind === "refused" || operation.outcome.kind === "mismatch") continue;
    const value = canonical(operation.value);
    counts.set(value, (counts.get(value) ?? 0) + 1);
  }
  return counts;
}

/** Equal for equal values, however their members are ordered. */
export function canonical(value: Json): string {
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(canonical).join(",")}]`;
  const members = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}:${canonical(member)}`).join(",")}}`;
}
