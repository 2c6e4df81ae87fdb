import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { FEW_REFUSALS, Rests } from "./rests.ts";

test("LOAD-5: the gate rests once after a turn that refuses a flood, unless connections wait", async () => {
  const accepts = { areWaiting: false };
  const rest = vi.fn();
  const rests = new Rests(accepts, rest);
  const restsAfter = async (refusals: number): Promise<number> => {
    rest.mockClear();
    for (let n = 0; n < refusals; n++) rests.refused(0);
    await nextTurn();
    return rest.mock.calls.length;
  };
  expect([await restsAfter(FEW_REFUSALS.max), await restsAfter(50), await restsAfter(0)]).toEqual([0, 1, 0]);
  accepts.areWaiting = true;
  expect(await restsAfter(50)).toBe(0);
});
