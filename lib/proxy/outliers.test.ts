import { expect, test } from "vitest";
import { Outliers } from "./outliers.ts";

const candidates = ["a", "b", "c", "d"].map((cluster_id) => ({ cluster_id }));

function order(outliers: Outliers, now: number, mayTry = true): string {
  return outliers
    .order(candidates, mayTry, now)
    .map(({ cluster_id }) => cluster_id)
    .join("");
}

test("a cluster that refuses is asked last, for longer each time, until a request that tries it is answered", () => {
  const outliers = new Outliers();
  expect(outliers.note("a", "unsent", 0)).toBe(true);
  expect(order(outliers, 1_999)).toBe("bcda");
  expect(order(outliers, 2_000)).toBe("abcd");
  expect(outliers.asked("a", 2_000)).toBe(250);
  outliers.note("a", "unsent", 2_000);
  expect(order(outliers, 5_999)).toBe("bcda");
  outliers.asked("a", 6_000);
  outliers.note("a", "answered", 6_010);
  expect(order(outliers, 6_010)).toBe("abcd");
  expect(outliers.asked("a", 6_010)).toBeNull();
});

test("a cluster is trusted for one second after a response, unless it fails", () => {
  const outliers = new Outliers();
  expect(outliers.respondedRecently("a", 0)).toBe(false);
  outliers.note("a", "answered", 0);
  expect([999, 1_000].map((now) => outliers.respondedRecently("a", now))).toEqual([true, false]);
  outliers.note("a", "broken", 10);
  expect(outliers.respondedRecently("a", 20)).toBe(false);
  outliers.note("a", "answered", 30);
  outliers.note("a", "unsent", 40);
  expect(outliers.respondedRecently("a", 50)).toBe(false);
});

test("only one retryable request at a time runs a trial", () => {
  const outliers = new Outliers();
  outliers.note("a", "unsent", 0);
  expect(order(outliers, 2_000, false)).toBe("bcda");
  outliers.asked("a", 2_000);
  expect(order(outliers, 2_001)).toBe("bcda");
  expect(order(outliers, 7_000)).toBe("abcd");
});

test("a write-only service also readmits its cluster, after a delay", () => {
  const outliers = new Outliers();
  outliers.note("a", "unsent", 0);
  expect(order(outliers, 11_999, false)).toBe("bcda");
  expect(order(outliers, 12_000, false)).toBe("abcd");
  outliers.asked("a", 12_000);
  expect(order(outliers, 12_001, false)).toBe("bcda");
  outliers.note("a", "answered", 12_010);
  expect(order(outliers, 12_010, false)).toBe("abcd");
});

test("answers that were under way when it was ejected do not bring it back", () => {
  const outliers = new Outliers();
  outliers.note("a", "unsent", 0);
  outliers.note("a", "answered", 1);
  expect(order(outliers, 2)).toBe("bcda");
});

test("three consecutive failures eject a cluster, and concurrent failures count as one ejection", () => {
  const outliers = new Outliers();
  for (const at of [1, 2]) outliers.note("a", "failed", at);
  expect(order(outliers, 3)).toBe("abcd");
  for (const at of [3, 4, 5, 6]) outliers.note("a", "failed", at);
  expect(order(outliers, 7)).toBe("bcda");
  expect(order(outliers, 2_003)).toBe("abcd");
});

test("a cluster is down once nobody listens, or one connection after the other breaks, until it answers", () => {
  const outliers = new Outliers();
  for (const at of [1, 2, 3, 4]) {
    outliers.note("a", "broken", at);
    outliers.note("b", "failed", at);
    expect([outliers.isDown("a"), outliers.isDown("b")]).toEqual([at >= 3, false]);
  }
  outliers.note("a", "answered", 5);
  outliers.note("c", "unsent", 5);
  expect([outliers.isDown("a"), outliers.isDown("c")]).toEqual([false, true]);
});

test("ejected endpoints come last in their own order, however many they are", () => {
  const outliers = new Outliers();
  for (const [at, id] of ["c", "b", "a"].entries()) outliers.note(id, "unsent", at);
  expect(order(outliers, 10)).toBe("dabc");
  outliers.note("d", "unsent", 3);
  expect(order(outliers, 10)).toBe("abcd");
});

/** Every `nth` request to a cluster errs. */
function traffic(outliers: Outliers, nth: Readonly<Record<string, number>>, requests: number): string[] {
  const ejected = new Set<string>();
  for (let i = 1; i <= requests; i++) {
    for (const [id, n] of Object.entries(nth)) {
      if (outliers.note(id, i % n === 0 ? "erred" : "answered", i)) ejected.add(id);
    }
  }
  return [...ejected];
}

test("a clearly higher error rate ejects a cluster without consecutive failures", () => {
  expect(traffic(new Outliers(), { a: 3, b: 100, c: 100 }, 300)).toEqual(["a"]);
  expect(traffic(new Outliers(), { a: 3, b: 3, c: 3 }, 300)).toEqual([]);
  expect(traffic(new Outliers(), { a: 20, b: 100, c: 100 }, 300)).toEqual([]);
  expect(traffic(new Outliers(), { a: 2 }, 300)).toEqual([]);
});

test.each([
  [["x", "x", "x", "x", "x"], "erred", ["x"]],
  [["x", "y", "x", "y", "x"], "erred", ["x", "y"]],
  [["x", "y", "z", "x", "x"], "erred", ["x", "y", "z", "other"]],
  [["x"], "unsent", ["x", "y", "z", "other"]],
] as const)("the failures of the visitors %j (%s) eject an endpoint for %j", (visitors, ending, affected) => {
  const outliers = new Outliers();
  for (const visitor of visitors) outliers.note("a", ending, 0, 0, { visitor });
  expect(["x", "y", "z", "other"].filter((visitor) => outliers.isOut("a", true, 1, visitor))).toEqual(affected);
});

test("one visitor's failures do not make an endpoint's rate stand out", () => {
  const outliers = new Outliers();
  for (let at = 0; at < 100; at++) {
    for (const endpoint of ["a", "b"]) outliers.note(endpoint, "answered", at, 0, { visitor: `visitor ${at}` });
    outliers.note("a", "erred", at, 0, { visitor: "x" });
  }
  expect(outliers.isOut("a", true, 100, "other")).toBe(false);
});
