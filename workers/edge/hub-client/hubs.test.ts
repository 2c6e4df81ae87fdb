// Node would otherwise read these files while a call waits for its deadline.
import "../../../hub-core/features.ts";
import { expect, test } from "vitest";
import { overloaded } from "../../../hub-core/base/load/priorities.ts";
import { answered, refused } from "../../../hub-core/base/problem.ts";
import { quiet } from "../../base/telemetry/quiet.test-helper.ts";
import type { HubStub } from "./hub-stub.ts";
import { Hubs } from "./hubs.ts";

type Behaviour =
  | "is lean"
  | "is restarted"
  | "answers"
  | "sheds"
  | "throws"
  | "hangs"
  | "has left"
  | "is behind"
  | "does not know yet";

function fixture(behaviours: Record<string, Behaviour>) {
  const asked: string[] = [];
  const stubOf = (hub: string): HubStub => ({
    ask: () => {
      asked.push(hub);
      switch (behaviours[hub]) {
        case "is restarted":
          behaviours[hub] = "answers";
          return Promise.reject(Object.assign(new Error("code was updated"), { retryable: true }));
        case "is lean":
          return Promise.resolve(refused(503, "hub_starting", "lean", { synced: false, full_hubs: ["a", "b"] }));
        case "sheds":
          return Promise.resolve(overloaded("hub", "write"));
        case "throws":
          return Promise.reject(new Error("the object was reset"));
        case "hangs":
          return new Promise(() => undefined);
        case "has left":
          return Promise.resolve(refused(503, "hub_left", "gone"));
        case "is behind":
          return Promise.resolve(answered({ from: hub, synced: false }));
        case "does not know yet":
          return Promise.resolve(refused(404, "service_unknown", "nobody offers it", { synced: false }));
        default:
          return Promise.resolve(answered({ from: hub }));
      }
    },
    askAll: () => Promise.reject(new Error("not asked for")),
    gather: () => Promise.resolve(),
    introduce: () => Promise.resolve(answered({})),
    fetch: () => Promise.reject(new Error("not asked for")),
  });
  const candidates = Object.keys(behaviours);
  const lean = new Set(candidates.filter((hub) => behaviours[hub] === "is lean"));
  return {
    hubs: new Hubs({ candidates, lean, stubOf, answerWithinMs: 200, telemetry: quiet() }),
    asked,
  };
}

test("the first hub that answers is the one that counts, and the others are left alone", async () => {
  const { hubs, asked } = fixture({ a: "answers", b: "answers" });
  expect(await hubs.ask({ kind: "health" })).toEqual({ hubId: "a", reply: answered({ from: "a" }) });
  expect(asked).toEqual(["a"]);
});

test("a hub that breaks or hangs is passed over for the next", async () => {
  const { hubs, asked } = fixture({ a: "throws", b: "hangs", c: "answers" });
  expect((await hubs.ask({ kind: "health" })).hubId).toBe("c");
  expect(asked).toEqual(["a", "b", "c"]);
});

test("a hub that has left is passed over for the next, and speaks for itself when it is the only one", async () => {
  expect((await fixture({ a: "has left", b: "answers" }).hubs.ask({ kind: "registry-status" })).hubId).toBe("b");
  const { reply } = await fixture({ a: "has left", b: "throws" }).hubs.ask({ kind: "registry-status" });
  expect(reply).toMatchObject({ problem: { status: 503, code: "hub_left" } });
});

test("a hub that is still catching up is passed over for one that has, and answers when there is no other", async () => {
  expect((await fixture({ a: "is behind", b: "answers" }).hubs.ask({ kind: "health" })).hubId).toBe("b");
  expect((await fixture({ a: "does not know yet", b: "answers" }).hubs.ask({ kind: "health" })).hubId).toBe("b");
  const { hubId, reply } = await fixture({ a: "has left", b: "is behind", c: "throws" }).hubs.ask({ kind: "health" });
  expect([hubId, reply.ok]).toEqual(["b", true]);
});

test.each(["is behind", "throws"] as const)(
  "LEAN-4: the second full hub answers for a lean one if the first %s",
  async (a) => {
    const { hubs, asked } = fixture({ a, b: "answers", c: "is lean" });
    expect(await hubs.askAt("c", { kind: "registry-status" })).toEqual({ hubId: "b", reply: answered({ from: "b" }) });
    expect(asked).toEqual(["c", "a", "b"]);
  },
);

test("LOAD-3: no full hub says that nothing was applied after the other has left a referred write unanswered", async () => {
  const { hubs } = fixture({ c: "is lean", a: "throws", b: "sheds" });
  const write = { kind: "cluster-drain", clusterId: "x" } as const;
  for (const { hubId, reply } of [await hubs.ask(write), await hubs.askAt("c", write)])
    expect([hubId, !reply.ok && reply.problem.code]).toEqual(["a", "hub_unreachable"]);
});

test("LEAN-4: while a region starts, each full hub is asked once, and then a single lean one", async () => {
  const { hubs, asked } = fixture({ a: "is behind", b: "is behind", c: "is lean", d: "is lean", parent: "is behind" });
  expect((await hubs.ask({ kind: "registry-status" })).hubId).toBe("a");
  expect(asked).toEqual(["a", "b", "parent", "c"]);
});

test("LEAN-4: a lean hub that is named first, as a cluster's owner, is asked first", async () => {
  const { hubs, asked } = fixture({ c: "is lean", a: "is behind", b: "is behind", d: "is lean", parent: "answers" });
  expect((await hubs.ask({ kind: "registry-status" })).hubId).toBe("parent");
  expect(asked).toEqual(["c", "a", "b", "parent"]);
});

test("when none answers the refusal names them", async () => {
  const { hubs } = fixture({ a: "throws", b: "throws" });
  const { reply } = await hubs.ask({ kind: "health" });
  expect(reply).toMatchObject({
    ok: false,
    problem: { status: 503, code: "hub_unreachable", extra: { hubs: ["a", "b"] } },
  });
});

test("asking each leaves out those that do not answer", async () => {
  const { hubs } = fixture({ a: "answers", b: "throws", c: "answers" });
  expect((await hubs.askEach({ kind: "metrics" })).map(({ hubId }) => hubId)).toEqual(["a", "c"]);
});

test("a request interrupted by a hub restart is retried only if that is safe", async () => {
  const { hubs, asked } = fixture({ a: "is restarted", b: "answers" });
  expect((await hubs.askAt("a", { kind: "health" })).reply.ok).toBe(true);
  expect(asked).toEqual(["a", "a"]);
  const put = { kind: "state-put", group: "global", key: "k", value: 1 } as const;
  const once = fixture({ a: "is restarted" });
  expect((await once.hubs.askAt("a", put)).reply).toMatchObject({ problem: { code: "hub_unreachable" } });
  const keyed = fixture({ a: "is restarted" });
  expect((await keyed.hubs.askAt("a", { ...put, idempotencyKey: "one" })).reply.ok).toBe(true);
});
