import { expect, test } from "vitest";
import { answered, refused } from "../hub-core/base/problem.ts";
import type { Question } from "../hub-core/hub/index.ts";
import { answerSync, callSync, isSyncCall } from "./sync-call.ts";
import { timesOf } from "./waits.ts";

const call = { question: { kind: "edge-sync" } as Question, times: timesOf([{ since: 1, deadline: 2 }]) };
const withCatalog = (whole: number[] | null, changes: number[]) =>
  answered({ catalog: { whole: whole && Uint8Array.from(whole), changes: Uint8Array.from(changes), hub_id: "a\nä" } });

test.each([
  withCatalog(null, []),
  withCatalog([], []),
  withCatalog(null, [10, 0]),
  withCatalog([10, 255], [7]),
  answered({ catalog: null, wait_ms: 5 }),
  refused(503, "hub_left", "gone"),
])("a sync and its reply arrive unchanged: %j", async (reply) => {
  const fetch = (request: Request): Promise<Response> =>
    answerSync(request, async (received) => {
      expect([isSyncCall(request), received]).toEqual([true, call]);
      return reply;
    });
  expect(await callSync({ fetch }, call)).toEqual(reply);
});

test.each(["https://hub/peer/sync", "https://hub/sync/peer/a", "https://a.example/peer/a?://hub/sync"])(
  "%s is no sync",
  (url) => expect(isSyncCall(new Request(url))).toBe(false),
);
