import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { Accepts, AFTER_ACCEPT } from "./accepts.ts";

test("LOAD-5: each turn does little while connections are accepted, and the turn after that does the rest", async () => {
  const accepts = new Accepts();
  const done = { starts: 0, refusals: 0 };
  const resume = (): void => {
    for (; done.starts < 100 && accepts.mayStart(resume); done.starts++) accepts.started();
  };
  accepts.accepted();
  resume();
  for (let n = 0; n < 100; n++) accepts.refuse(() => done.refusals++);
  for (let turn = 0; turn < 5; turn++) {
    accepts.accepted();
    await nextTurn();
  }
  expect(done).toEqual({ starts: 6 * AFTER_ACCEPT, refusals: 5 * AFTER_ACCEPT });
  await nextTurn();
  accepts.refuse(() => done.refusals++);
  expect(done).toEqual({ starts: 100, refusals: 101 });
});
