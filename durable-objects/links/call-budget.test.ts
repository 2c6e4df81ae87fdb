import * as fc from "fast-check";
import { expect, type Mock, test, vi } from "vitest";
import { USER_AGENT } from "../../lib/version.ts";
import { CallBudget, DEPTH_HEADER, MAX_CALL_DEPTH, MAX_PEER_CONNECTIONS, type Transport } from "./call-budget.ts";

/** A hub whose calls are never answered. */
class Caller {
  readonly requestAlarm: Mock<() => void> = vi.fn();
  readonly budget = new CallBudget(this.requestAlarm);
  readonly sent: Headers[] = [];

  get depths(): number[] {
    return this.sent.map((headers) => Number(headers.get(DEPTH_HEADER)));
  }

  call(transport: Transport, signal: AbortSignal | null = null): Promise<Response> {
    const send = this.budget.limit(transport, ({ headers }) => new Promise(() => this.sent.push(headers)));
    return send(new Request("https://peer.example", { signal }));
  }
}

test("REST-4: a call carries its depth and a User-Agent, and needs no alarm while the chain is short", () => {
  const hub = new Caller();
  hub.budget.invokedByFetch(new Headers({ [DEPTH_HEADER]: "6" }));
  void hub.call("stub");
  void hub.call("network");
  expect(hub.depths).toEqual([7, 8]);
  expect(hub.sent[0]?.get("user-agent")).toBe(USER_AGENT);
  expect(hub.requestAlarm).not.toHaveBeenCalled();
});

test.each(["7", "", "-1", "deep", null])("REST-4: after a request of depth %j, calls wait for one alarm", (depth) => {
  const hub = new Caller();
  hub.budget.invokedByFetch(new Headers(depth === null ? {} : { [DEPTH_HEADER]: depth }));
  void hub.call("network");
  void hub.call("network");
  expect(hub.depths).toEqual([]);
  expect(hub.requestAlarm).toHaveBeenCalledOnce();
  hub.budget.invokedByAlarm();
  expect(hub.depths).toEqual([3, 3]);
});

test("REST-4: calls that hang leave one connection free, and delay other calls only until the alarm", () => {
  const hub = new Caller();
  hub.budget.invokedByAlarm();
  for (let i = 0; i <= MAX_PEER_CONNECTIONS; i++) void hub.call("network");
  expect(hub.sent).toHaveLength(MAX_PEER_CONNECTIONS);
  hub.budget.invokedByAlarm();
  expect(hub.sent).toHaveLength(MAX_PEER_CONNECTIONS + 1);
});

test("REST-4: health checks and calls to peers share six connections", () => {
  const hub = new Caller();
  const check = vi.fn(() => new Promise(() => undefined));
  hub.budget.invokedBySocket();
  for (let i = 0; i < 4; i++) void hub.budget.check(check);
  expect([check.mock.calls.length, hub.requestAlarm.mock.calls.length]).toEqual([4, 0]);
  hub.budget.invokedByAlarm();
  for (let i = 0; i < MAX_PEER_CONNECTIONS; i++) void hub.call("network");
  for (let i = 0; i < 4; i++) void hub.budget.check(check);
  expect([check.mock.calls.length, hub.requestAlarm.mock.calls.length]).toEqual([5, 1]);
  hub.budget.invokedByAlarm();
  expect(check).toHaveBeenCalledTimes(8);
});

test("a call that times out while it waits is never sent", async () => {
  const hub = new Caller();
  const timeout = new AbortController();
  const call = hub.call("stub", timeout.signal);
  timeout.abort(new Error("timed out"));
  await expect(call).rejects.toThrow("timed out");
  hub.budget.invokedByAlarm();
  expect(hub.sent).toEqual([]);
});

test("REST-4: after any events, the requested alarms get every call sent, and none is too deep", async () => {
  const event = fc.oneof(fc.constantFrom("stub", "network"), fc.integer({ min: 2, max: 16 }));
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 60, size: "max" }), (events) => {
      const hub = new Caller();
      hub.budget.invokedBySocket();
      for (const each of events) {
        if (typeof each === "string") void hub.call(each);
        else hub.budget.invokedByFetch(new Headers({ [DEPTH_HEADER]: String(each) }));
      }
      while (hub.requestAlarm.mock.calls.length > 0) {
        hub.requestAlarm.mockClear();
        hub.budget.invokedByAlarm();
      }
      expect(hub.sent).toHaveLength(events.filter((each) => typeof each === "string").length);
      expect(Math.max(...hub.depths)).toBeLessThanOrEqual(MAX_CALL_DEPTH);
    }),
  );
});
