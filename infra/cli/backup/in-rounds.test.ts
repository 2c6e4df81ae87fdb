import { expect, test } from "vitest";
import { problemError } from "../../base/api.ts";
import { inRounds } from "./in-rounds.ts";

/** Removes 25 clusters. Each request fails after the next of `allowed` removals. */
async function remove(...allowed: number[]) {
  let left = 25;
  const check = async () => ({ groups: [], clusters: { entries: 0, written: 0, deleted: left, ended: 0, kept: 0 } });
  const write = async () => {
    const most = allowed.shift() ?? expect.unreachable();
    if (left <= most) return check();
    left -= most;
    throw problemError({
      status: 503,
      body: { status: 503, code: "hub_unreachable", detail: "subrequests" },
    });
  };
  return inRounds(await check(), write, check);
}

test("a restore continues in new requests, and counts the changes of all of them", async () => {
  expect(await remove(10, 10, 10)).toMatchObject({ clusters: { deleted: 25 } });
});

test("a restore fails after a round without progress", async () => {
  await expect(remove(10, 0, 99)).rejects.toThrow("subrequests");
});
