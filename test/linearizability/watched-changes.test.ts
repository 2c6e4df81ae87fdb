import { expect, test } from "vitest";
import type { Operation, OutcomeOf } from "./operation.ts";
import { type WatchedChange, watchViolations } from "./watched-changes.ts";

const WRITTEN = { kind: "written", version: 1, revision: 1, created: null } as const;
const UNKNOWN = { kind: "unknown" } as const;
const at = (revision: number, key = "a"): WatchedChange => ({ key, revision, value: "x" });

test.each<[string, number, string, OutcomeOf<"write">, WatchedChange[]]>([
  ["an acknowledged write", 0, "a", WRITTEN, [at(1)]],
  ["an unanswered write that was not applied", 0, "a", UNKNOWN, []],
  ["a whole transaction", 0, "a/", UNKNOWN, [at(1, "a/left"), at(1, "a/right")]],
  ["a lost write", 1, "a", WRITTEN, []],
  ["a repeated event", 1, "a", WRITTEN, [at(1), at(1)]],
  ["a skipped revision", 1, "a", UNKNOWN, [at(2)]],
  ["a write that was applied twice", 1, "a", UNKNOWN, [at(1), at(2)]],
  ["a refused write that was applied", 1, "a", { kind: "refused", code: "no_quorum" }, [at(1)]],
  ["half of a transaction", 1, "a/", UNKNOWN, [at(1, "a/right")]],
  ["a transaction in two revisions", 1, "a/", UNKNOWN, [at(1, "a/left"), at(2, "a/right")]],
])("%s gives %i violations", (_, count, key, outcome, changes) => {
  const write: Operation = { kind: "write", process: "p", key, value: "x", invokedAt: 0, returnedAt: 1, outcome };
  expect(watchViolations([write], changes, 0)).toHaveLength(count);
});
