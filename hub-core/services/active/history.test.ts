import { expect, test } from "vitest";
import { type ActiveDecision, begun, completed, UNDECIDED } from "./decision.ts";
import {
  type Designation,
  formerPrimariesOf,
  historyOf,
  historySchema,
  MAX_REMEMBERED,
  withReadmitted,
} from "./history.ts";

const after = (ids: readonly string[]): ActiveDecision =>
  ids.reduce((decision, to) => completed(begun(decision, { to, reason: "" }, 0), 1, 0), UNDECIDED);

test("ACTIVE-15: the history is bounded, and a primary that it has dropped stays a former one", () => {
  const ids = Array.from({ length: 3 * MAX_REMEMBERED }, (_, i) => `db-${i}`);
  expect(formerPrimariesOf(after(ids.slice(0, MAX_REMEMBERED)), ["spare"])).not.toContain("spare");
  const decision = after(ids);
  const former = ids.slice(0, -1);
  expect(formerPrimariesOf(decision, ids)).toEqual(former);
  const history = former.reduce(withReadmitted, historyOf(decision));
  for (const each of [decision.history, history]) expect(historySchema.safeParse(each).success).toBe(true);
  expect(formerPrimariesOf({ ...decision, history }, ids)).toEqual(former.slice(0, -MAX_REMEMBERED));
});

test.each<[string, Partial<Designation>, string[]]>([
  ["nothing", {}, ["a"]],
  ["a failover", { cluster_id: "c", previous: "b", epoch: 3 }, ["a", "b", "d"]],
  ["a failback", { cluster_id: "a", previous: "b", epoch: 3 }, ["b", "c", "d"]],
  [
    "the start of a promotion",
    { cluster_id: null, previous: "b", epoch: 3, change: { to: "c", attempt: 1 } },
    ["a", "b", "d"],
  ],
  [
    "a replaced promotion",
    { cluster_id: null, previous: "b", epoch: 3, change: { to: "c", attempt: 0 } },
    ["a", "b", "d"],
  ],
  ["two failovers", { cluster_id: "a", previous: "c", epoch: 4 }, ["b", "c", "d"]],
  ["a rename", { cluster_id: "d" }, ["a", "b", "c"]],
])(
  "ACTIVE-15: a history that has missed %s names every cluster that may have been the primary",
  (_, missed, former) => {
    expect(formerPrimariesOf({ ...after(["a", "b"]), ...missed }, ["a", "b", "c", "d"])).toEqual(former);
  },
);
