import { afterEach, beforeEach, expect, test, vi } from "vitest";
import {
  type HubMessage,
  INITIAL_CREDIT,
  MAX_FRAME_LENGTH,
  MAX_OPEN_REQUESTS,
  type SessionResponse,
  WINDOW_LENGTH,
} from "../../hub-core/common/session-protocol.ts";
import { Session } from "./session.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const get = (id: number, more: object = {}): object => ({ id, method: "GET", path: "/", ...more });
const never = (): Promise<string> => new Promise(() => undefined);

function sessionWith(
  body: (path: string) => SessionResponse["body"] | Promise<string>,
  { free = 10_000, mayHibernate = true } = {},
) {
  const frames: HubMessage[][] = [];
  const close = vi.fn();
  const capacity = { free };
  const session = new Session({
    send: (frame) => frames.push(JSON.parse(frame)),
    serve: async ({ path }) => ({ status: 200, headers: {}, body: await body(path) }),
    refuse: ({ status, code, extra }) => ({ status, headers: {}, body: code, ...extra }),
    retryKeyOf: () => "key",
    close,
    capacity,
    mayHibernate,
  });
  const after = async (ms: number): Promise<HubMessage[][]> => {
    await vi.advanceTimersByTimeAsync(ms);
    return frames.splice(0);
  };
  const send = (...messages: unknown[]): Promise<HubMessage[][]> => {
    session.received(JSON.stringify(messages));
    return after(0);
  };
  return { session, send, after, close, capacity };
}

test("responses that are ready together share a frame, and do not wait for a slow request", async () => {
  const { send } = sessionWith((path) => (path === "/slow" ? never() : "ok"));
  expect(await send(get(1, { path: "/slow" }), get(2), get(3))).toMatchObject([[{ id: 2 }, { id: 3 }]]);
});

test("each request has its own timeout, and an idle session holds no timer", async () => {
  const { send, after } = sessionWith(never);
  await send(get(1, { method: "PUT", timeout_ms: 200 }), get(2, { timeout_ms: 100 }), get(3, { timeout_ms: 900 }));
  expect(await after(100)).toMatchObject([[{ id: 2, status: 504, body: "deadline_exceeded" }]]);
  expect(await after(100)).toMatchObject([[{ id: 1, status: 504, body: "outcome_unknown", idempotency_key: "key" }]]);
  await send({ id: 3, cancel: true });
  expect(vi.getTimerCount()).toBe(0);
});

test("at a hub that stays awake, requests share a timer and still time out on time", async () => {
  const { session, send, after } = sessionWith((path) => (path === "/slow" ? never() : "ok"), { mayHibernate: false });
  await send(get(1, { timeout_ms: 100 }));
  expect(await after(60)).toEqual([]);
  expect(vi.getTimerCount()).toBe(1);
  await send(get(2, { path: "/slow", timeout_ms: 100 }));
  expect(await after(99)).toEqual([]);
  expect(await after(1)).toMatchObject([[{ id: 2, status: 504 }]]);
  await send(get(3, { timeout_ms: 100 }));
  session.close(1000, "");
  expect(vi.getTimerCount()).toBe(0);
});

test("running requests are limited per session and per hub, even if they are cancelled", async () => {
  const { send } = sessionWith(never);
  expect(await send(...Array.from({ length: MAX_OPEN_REQUESTS }, (_, id) => get(id)))).toEqual([]);
  expect(await send({ id: 0, cancel: true }, get(5_000))).toMatchObject([[{ status: 421, body: "session_busy" }]]);
  expect(await sessionWith(never, { free: 1 }).send(get(1), get(2))).toMatchObject([[{ id: 2, body: "session_busy" }]]);
});

test("unacknowledged output stops new requests, and finally closes the session", async () => {
  const { send, close } = sessionWith(() => "x".repeat(WINDOW_LENGTH));
  await send(get(1));
  expect(await send(get(2))).toMatchObject([[{ status: 421 }]]);
  expect(await send({ ack: WINDOW_LENGTH }, ...[3, 4, 5, 6, 7, 8].map((id) => get(id)))).toHaveLength(4);
  expect(close).toHaveBeenCalledExactlyOnceWith(1008, expect.stringContaining("ack"));
});

test("a stream is read only as far as its credit allows, and is cancelled when the session closes", async () => {
  const pull = vi.fn((controller: ReadableStreamDefaultController) => controller.enqueue(Uint8Array.of(97)));
  const cancel = vi.fn();
  const { session, send, after, capacity } = sessionWith(
    () => new ReadableStream({ pull, cancel }, { highWaterMark: 0 }),
    { free: 1 },
  );
  await send(get(1, { timeout_ms: 10 }));
  expect(await after(100)).toEqual([]);
  expect(pull).toHaveBeenCalledTimes(INITIAL_CREDIT);
  expect(await send({ id: 1, credit: 1 })).toEqual([[{ id: 1, chunk: "a" }]]);
  expect(await send({ id: 2, credit: 1 })).toEqual([[{ id: 2, end: true }]]);
  session.close(1000, "");
  await after(0);
  expect([cancel.mock.calls.length, capacity.free]).toEqual([1, 1]);
});

test("a cancelled idle stream frees its slot as soon as its source has stopped", async () => {
  const cancel = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 5));
  const { send, after, capacity } = sessionWith(() => new ReadableStream({ cancel }), { free: 1 });
  await send(get(1));
  await send({ id: 1, cancel: true });
  expect(capacity.free).toBe(0);
  await after(5);
  expect(capacity.free).toBe(1);
});

test.each([
  ["must be an object", [null]],
  ["id must", [get(-1)]],
  ["method must", [get(1, { method: "TRACE" })]],
  ["path must", [get(1, { path: "api" })]],
  ["headers must", [get(1, { headers: { accept: 1 } })]],
  ["body must", [get(1, { body: {} })]],
  ["timeout_ms must", [get(1, { timeout_ms: 0 })]],
  ["credit must", [{ id: 1, credit: -1 }]],
  ["method and ack", [get(1, { ack: 1 })]],
  ["cancel and credit", [{ id: 1, cancel: true, credit: 1 }]],
  ["still open", [get(1), get(1)]],
  ["characters", ["x".repeat(MAX_FRAME_LENGTH)]],
])("a malformed frame closes the session with the reason: %s", async (reason, messages) => {
  const { send, close } = sessionWith(never);
  await send(...messages);
  expect(close).toHaveBeenCalledExactlyOnceWith(1008, expect.stringContaining(reason));
});
