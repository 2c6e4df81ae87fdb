import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { Body } from "./body.ts";
import { HeaderList } from "./header-list.ts";
import { type Channel, Incoming } from "./incoming.ts";
import { MAX_MEASURED_BYTES, measured } from "./measured.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function upload(first: Buffer, type = "image/png"): { incoming: Incoming; source: Body; result: Promise<Body> } {
  const source = new Body(null);
  const head = { method: "POST", target: "/", headers: new HeaderList(["Content-Type", type]) };
  const incoming = new Incoming(head, source, { address: "" } as Channel);
  onTestFinished(() => incoming.finish(false));
  source.push(first);
  return { incoming, source, result: measured(incoming, Infinity) };
}

test.each([
  ["application/json; charset=utf-8", 1, 4_000, true],
  ["image/png", 100_000, 900, true],
  ["application/x-ndjson", 1, 900, false],
])("%s with %i bytes every %i ms is held until its end: %s", async (type, size, pauseMs, isHeld) => {
  const { source, result } = upload(Buffer.alloc(size, "a"), type);
  const wasOver = result.then(({ isOver }) => isOver);
  for (const letter of "bc") {
    await vi.advanceTimersByTimeAsync(pauseMs);
    source.push(Buffer.alloc(size, letter));
  }
  source.end();
  expect(await wasOver).toBe(isHeld);
  expect(String(await (await result).collect())).toBe("abc".replace(/./g, (letter) => letter.repeat(size)));
});

test("an upload streams with back-pressure if it is too large, or while others hold the memory", () => {
  const tooLarge = Buffer.alloc(MAX_MEASURED_BYTES + 1);
  const large = tooLarge.subarray(1);
  expect(upload(tooLarge).source.isPaused).toBe(true);
  const uploads = Array.from({ length: 5 }, () => upload(large));
  expect(uploads.map(({ source }) => source.isPaused)).toEqual([false, false, false, false, true]);
  uploads[0]?.incoming.finish(false);
  expect(upload(large).source.isPaused).toBe(false);
});

test("an upload that breaks off is not whole", async () => {
  const { incoming, result } = upload(Buffer.from("half"));
  incoming.finish(false);
  expect(await result).toMatchObject({ whole: null, error: expect.any(Error) });
});
