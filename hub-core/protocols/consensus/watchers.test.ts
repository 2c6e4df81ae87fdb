import { expect, test } from "vitest";
import type { ChangesAnswer } from "../../base/wire/key-values.ts";
import { StrongKeyValues } from "../state/strong/index.ts";
import { inside, put, START } from "../state/strong/operations.test-helper.ts";
import { MAX_NOTIFIED_BYTES, MAX_WATCHERS, Watchers } from "./watchers.ts";

/** Returns what the watchers of a key get in the step that writes it. */
function notified(value: string): { readonly answers: ChangesAnswer[]; readonly waiting: number } {
  const keys = new StrongKeyValues("global");
  const watchers = new Watchers("global", keys);
  const answers: ChangesAnswer[] = [];
  for (const prefix of [...Array<string>(MAX_WATCHERS - 1).fill("a"), "other"])
    watchers.submit({ page: { prefix, since: 0 }, until: START, finish: (reply) => answers.push(inside(reply)) });
  keys.apply(put("a", value), START);
  watchers.applied();
  return { answers, waiting: watchers.waiting };
}

test("STRONG-6: watchers beyond the size limit of a step are told to poll again from the same revision", () => {
  const { answers, waiting } = notified("x".repeat(60_000));
  const served = answers.filter(({ changes }) => changes.length > 0).length;
  expect([served, waiting]).toEqual([Math.ceil(MAX_NOTIFIED_BYTES / 60_100), 1]);
  expect(answers.slice(served)).toEqual(
    Array(MAX_WATCHERS - 1 - served).fill({ changes: [], revision: 0, group: "global" }),
  );
});

test("STRONG-6: a small change reaches all watchers in one step", () => {
  expect(notified("x".repeat(1_000)).answers.filter(({ changes }) => changes.length > 0)).toHaveLength(
    MAX_WATCHERS - 1,
  );
});
