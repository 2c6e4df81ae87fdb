import { expect, test } from "vitest";
import { Path } from "./path.ts";

test.each([
  [3_000, 20],
  [200, 200],
])("LAT-3: after minutes of responses in %i ms, a path that answered in 20 ms counts with %i ms", (tookMs, rttMs) => {
  const path = new Path();
  for (let now = 0; now <= 300_000; now += 1_000) {
    const ms = now < 10_000 ? 20 : tookMs;
    if (path.used(ms, now)) path.responded(ms, now);
  }
  expect(path.measured("a", 300_000)).toMatchObject([{ kind: "response", rttMs }]);
});
