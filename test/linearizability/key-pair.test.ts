import { expect, test } from "vitest";
import { check, findingOf } from "./check.ts";
import { pairOutcomeOf } from "./key-pair.ts";
import type { OutcomeOf } from "./operation.ts";
import { Recorder } from "./recorder.ts";

const OLD = { value: "old", version: 1 };
const NEW = { value: "new", version: 2 };

test.each([
  ["both old values", "linearizable", [OLD, OLD]],
  ["both new values", "linearizable", [NEW, NEW]],
  ["one value of each", "violated", [NEW, OLD]],
  ["only one key", "violated", [NEW]],
  ["no key", "violated", []],
])("a listing with %s during a transaction is %s", (_, finding, keys) => {
  const recorder = new Recorder(() => 0);
  const committed = pairOutcomeOf("write", { status: 200, body: { revision: 1 } }) as OutcomeOf<"write">;
  const listed = pairOutcomeOf("read", { status: 200, body: { keys } }) as OutcomeOf<"read">;
  recorder.start("p", { kind: "write", key: "a/", value: OLD.value }).finish(committed);
  recorder.start("p", { kind: "write", key: "a/", value: NEW.value });
  recorder.start("q", { kind: "read", key: "a/", consistency: "linearizable" }).finish(listed);
  expect(findingOf(check(recorder.history()))).toBe(finding);
});
