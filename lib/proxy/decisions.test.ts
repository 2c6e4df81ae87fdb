import { expect, test } from "vitest";
import { DECISIONS, decide, type Facts } from "./decisions.ts";

type Rows = readonly (readonly [Partial<Facts>, unknown])[];

const VALUES: Partial<Record<string, readonly string[]>> = {
  ending: ["answered", "erred", "unsent", "broken", "failed", "timeout", "late", "abandoned"],
  body: ["none", "kept", "stream"],
  standing: ["usable", "failing", "stopped", "closed"],
};

/** Every combination of the facts that the rows name. */
function situations(rows: Rows): Facts[] {
  let all = [{} as Facts];
  for (const name of new Set(rows.flatMap(([when]) => Object.keys(when))))
    all = all.flatMap((facts) => (VALUES[name] ?? [true, false]).map((value) => ({ ...facts, [name]: value })));
  return all;
}

function needless(rows: Rows): Rows {
  return rows.filter((_, at) =>
    situations(rows).every((one) => decide(rows, one) === decide(rows.toSpliced(at, 1), one)),
  );
}

test.each<[string, Rows]>(Object.entries(DECISIONS))("%s always has a verdict, and needs each row", (_, rows) => {
  expect(situations(rows).filter((one) => decide(rows, one) === undefined)).toEqual([]);
  expect(needless(rows)).toEqual([]);
  expect(needless([...rows, [{ isDown: true }, "hidden"]])).toHaveLength(1);
});

test.each<[string, keyof typeof DECISIONS, (facts: Facts) => boolean, unknown]>([
  ["a write that may have arrived is not repeated", "repeat", (f) => !f.isSafe && f.ending !== "unsent", false],
  ["a request that has not left may be repeated", "repeat", (f) => f.ending === "unsent", true],
  ["an application's own 500 is final", "repeat", (f) => f.ending === "erred", false],
  ["nothing follows the last attempt", "retry", (f) => !f.isRepeatable || (f.isExhausted && !f.isHedged), "stop"],
  ["no endpoint gets a write or a stream twice", "resend", (f) => !f.isSafe || f.body === "stream", false],
  ["only a read without a body is hedged", "hedge", (f) => !f.isRead || f.body !== "none", false],
  ["no visitor stays at a closed or stopped cluster", "keep", (f) => /closed|stopped/.test(f.standing), false],
  ["an old failing check moves no visitor", "keep", (f) => f.standing === "failing" && f.isCutOff, true],
  ["a dead cluster does not stay first", "keepEjected", (f) => f.isRefusing, false],
  ["a 5xx moves no session", "pin", (f) => /failed|erred/.test(f.ending), false],
])("%s", (_, name, applies, verdict) => {
  const rows: Rows = DECISIONS[name];
  expect(
    new Set(
      situations(rows)
        .filter(applies)
        .map((one) => decide(rows, one)),
    ),
  ).toEqual(new Set([verdict]));
});
