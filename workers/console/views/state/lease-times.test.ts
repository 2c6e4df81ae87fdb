import { expect, test } from "vitest";
import { leaseTimes } from "./lease-times.ts";

const READ_AT = Date.UTC(2026, 0, 1);
const timesOf = (ttl_ms: number, leftMs: number) =>
  leaseTimes({ ttl_ms, expires_at: new Date(READ_AT + leftMs).toISOString() }, READ_AT);

test("a TTL is shown exactly, and the time left is rounded up to seconds", () => {
  expect(timesOf(90_000, 61_200)).toEqual({ ttl: "90 s", left: "62 s" });
  expect(timesOf(1_500, 300)).toEqual({ ttl: "1.5 s", left: "1 s" });
  expect(timesOf(86_400_000, 3_600_000)).toEqual({ ttl: "86,400 s", left: "3,600 s" });
});

test("the time left stays between zero and the TTL if the browser's clock is wrong", () => {
  expect(timesOf(30_000, 600_000).left).toBe("30 s");
  expect(timesOf(30_000, -600_000).left).toBe("0 s");
});
