import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { HubEvent } from "../hub-core/hub/contract.ts";
import type { Request } from "../hub-core/hub/index.ts";
import { MAX_ANSWER_BYTES, RequestQueue } from "./request-queue.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const LIST: Request = { kind: "cluster-list" };
const WRITE: Request = { kind: "state-put", group: "global", key: "k", value: 1 };
const READ: Request = { kind: "cluster-get", clusterId: "c" };
const HEARTBEAT: Request = { kind: "cluster-heartbeat", clusterId: "c" };

/** A hub that starts six requests in a turn, and at which a listing takes a quarter of the limit. */
function queuedHub() {
  const events: Extract<HubEvent, { kind: "requests" }>[] = [];
  const reply = vi.fn();
  const hub = {
    now: () => Date.now(),
    after: (delayMs: number, callback: () => void) => void setTimeout(callback, delayMs),
    answerBytes: ({ kind }: Request) => (kind === "cluster-list" ? MAX_ANSWER_BYTES / 4 : 0),
    feed: (event: HubEvent) => event.kind === "requests" && events.push(event),
    reply,
  };
  const queue = new RequestQueue(hub, 6);
  const submit = (request: Request, ids: string, wait = { since: Date.now(), deadline: Date.now() + 3_000 }) =>
    queue.submit([...ids].map((id) => [{ id, request }, wait]));
  const steps = () => events.map(({ asked }) => asked.map(({ id }) => id).join(""));
  return { queue, events, steps, reply, submit };
}

test("large answers start in order as earlier ones are passed on, and small ones do not wait for them", () => {
  const { queue, steps, submit } = queuedHub();
  submit(LIST, "abcdefg");
  submit({ kind: "health" }, "x");
  vi.advanceTimersByTime(1_000);
  for (const id of "xab") queue.answered(id);
  expect(steps()).toEqual(["abcd", "x"]);
  vi.advanceTimersByTime(1);
  expect(steps().at(-1)).toBe("ef");
});

test("requests that fit need no timer, and answered ones make room for later ones", () => {
  const { queue, steps, submit } = queuedHub();
  submit(LIST, "abcd");
  for (const id of "abcd") queue.answered(id);
  expect(vi.getTimerCount()).toBe(0);
  submit(LIST, "efgh");
  vi.advanceTimersByTime(1);
  expect(steps()).toEqual(["abcd", "efgh"]);
});

test("LOAD-1: a heartbeat overtakes a backlog of writes", () => {
  const { steps, submit } = queuedHub();
  submit(WRITE, "abcdefghijklm");
  submit(HEARTBEAT, "H");
  vi.advanceTimersByTime(5);
  expect(steps()).toEqual(["abcdef", "Hghijk", "lm"]);
});

test("LOAD-4: a write whose caller has given up is refused, but a heartbeat still counts and reports its delay", () => {
  const { events, reply, submit } = queuedHub();
  const wait = { since: Date.now() - 4_000, deadline: Date.now() - 1_000 };
  submit(WRITE, "w", wait);
  submit(HEARTBEAT, "H", wait);
  expect(reply.mock.calls).toMatchObject([["w", { problem: { status: 503, code: "overloaded" } }]]);
  expect(events).toMatchObject([
    { asked: [], shed: ["write"] },
    { asked: [{ id: "H" }], delayMs: 4_000 },
  ]);
});

test("LOAD-4: a request that is cancelled while it waits is dropped, and does not count as shed", () => {
  const { events, steps, submit } = queuedHub();
  const wait = { since: Date.now(), deadline: Infinity };
  submit(WRITE, "abcdef");
  submit(WRITE, "g", wait);
  wait.deadline = 0;
  vi.advanceTimersByTime(5);
  expect([steps(), events.flatMap(({ shed }) => shed)]).toEqual([["abcdef"], []]);
});

test.each([
  { request: WRITE, lateMs: 1_000, perSecond: 20, refuses: false },
  { request: READ, lateMs: 4_000, perSecond: 20, refuses: false },
  { request: WRITE, lateMs: 1_000, perSecond: 500, refuses: true },
  { request: READ, lateMs: 4_000, perSecond: 500, refuses: true },
])("LOAD-10: a hub that is behind refuses $perSecond of $request.kind a second: $refuses", (load) => {
  const { reply, submit } = queuedHub();
  for (let n = 0; n < 5 * load.perSecond; n++) {
    const since = Date.now() - load.lateMs;
    submit(load.request, "a", { since, deadline: since + 3_000 });
    vi.advanceTimersByTime(1_000 / load.perSecond);
  }
  expect(reply.mock.calls.length > 0).toBe(load.refuses);
});

test("a listing that waits for answers which never come is refused at its deadline", () => {
  const { reply, submit } = queuedHub();
  submit(LIST, "abcde");
  vi.advanceTimersByTime(3_100);
  expect(reply.mock.calls.map(([id]) => id)).toEqual(["e"]);
  expect(vi.getTimerCount()).toBe(0);
});
