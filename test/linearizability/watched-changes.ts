/** Compares the events of a watch on all keys with a history in which every write has a unique value. */
import { z } from "zod";
import { canonical } from "./key-call.ts";
import { storedKeys } from "./key-pair.ts";
import type { Operation } from "./operation.ts";
import { describeOperation } from "./report.ts";

/** A deletion has no value. */
export const watchedChange = z.object({ key: z.string(), revision: z.int(), value: z.json().optional() });
export type WatchedChange = z.infer<typeof watchedChange>;

/** `changes` must cover the whole history, beginning after the revision `since`. */
export function watchViolations(
  history: readonly Operation[],
  changes: readonly WatchedChange[],
  since: number,
): string[] {
  const gaps = changes.flatMap(({ revision }, at) => {
    const before = changes[at - 1]?.revision ?? since;
    return revision === before || revision === before + 1 ? [] : [`revision ${revision} follows ${before}`];
  });
  const byKey = Map.groupBy(changes, ({ key }) => key);
  const contradictions = history.flatMap((operation) => {
    const seen = storedKeys(operation.key).map((key) =>
      (byKey.get(key) ?? []).filter((change) => isCausedBy(change, operation)).map(({ revision }) => revision),
    );
    const expected = allowedRevisions(operation, seen.flat());
    if (seen.every((revisions) => revisions.join() === expected.join())) return [];
    return [`${describeOperation(operation)}, but the watch has it at the revisions ${JSON.stringify(seen)}`];
  });
  return [...gaps, ...contradictions];
}

function isCausedBy({ value, revision }: WatchedChange, operation: Operation): boolean {
  if (value === undefined) return operation.outcome.kind === "deleted" && operation.outcome.revision === revision;
  return "value" in operation && canonical(operation.value) === canonical(value);
}

/** An acknowledged write appears once, a write with an unknown outcome at most once, and a rejected write never. */
function allowedRevisions({ outcome }: Operation, seen: readonly number[]): number[] {
  if ("revision" in outcome) return [outcome.revision];
  return outcome.kind === "unknown" ? seen.slice(0, 1) : [];
}
