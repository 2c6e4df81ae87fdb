import { expect, test } from "vitest";
import { isoTime } from "../../../../hub-core/base/time/iso-time.ts";
import { windowsOf } from "./routes.ts";
import { trafficQuerySchema } from "./schemas.ts";

const NOW = Date.parse("2026-05-10T12:30:00Z");
const HOUR = 3_600_000;

test.each([
  [1, 0, undefined, "minute 05-10T11:30 05-10T12:31"],
  [25, 24, undefined, "minute 05-09T11:30 05-09T12:30"],
  [24, 0, undefined, "hour 05-09T12:00 05-10T13:00"],
  [73, 72, undefined, "hour 05-07T11:00 05-07T13:00"],
  [9_000, -9_000, undefined, "day 02-09T00:00 05-11T00:00"],
  [72, 0, "minute", "minute 05-08T12:30 05-10T12:31"],
] as const)("from %d to %d hours ago with the step %s is read as %s", (since, until, step, expected) => {
  const reply = windowsOf(NOW - since * HOUR, NOW - until * HOUR, step, NOW);
  const first = reply.ok ? reply.value[0] : undefined;
  const times = [first?.since, first?.until].map((at) => isoTime(at ?? 0).slice(5, 16));
  expect([first?.step, ...times].join(" ")).toBe(expected);
});

test("a period that ends before it begins is refused", () => {
  expect(windowsOf(NOW, NOW - 1, undefined, NOW)).toMatchObject({ problem: { code: "invalid_period" } });
});

test("times and hosts are accepted as people write them, and other text is refused", () => {
  const read = (query: object) => trafficQuerySchema.safeParse(query).data;
  expect(read({ since: "2026-05-10T14:30:00 02:00", site: "https://WWW.Bücher.example:8443/cart" })).toEqual({
    since: NOW,
    site: "www.xn--bcher-kva.example",
  });
  expect(read({ site: "*.shop.example" })).toEqual({ site: "*.shop.example" });
  expect(read({ since: "2 H" })?.since).toBeLessThanOrEqual(Date.now() - 2 * HOUR);
  for (const since of ["5", "yesterday", "1 constructor", ""]) expect(read({ since })).toBeUndefined();
});

test("a site with an unknown scheme and a broken escape is looked up as it was written", () => {
  expect(trafficQuerySchema.parse({ site: "shop://a%zz" }).site).toBe("shop://a%zz");
});
