import { expect, test } from "vitest";
import { profileValues } from "../../base/config/resolve-settings.ts";
import { LinkTimes } from "./link-times.ts";

const { network } = profileValues(null);

test("REST-1: where hubs rest, a link is renewed on the last beat before its lease ends", () => {
  expect(new LinkTimes({ ...network, restMs: 0 }).renewAt(100)).toBe(840_100);
  expect(new LinkTimes({ ...network, restMs: 9_000 }).renewAt(100)).toBe(837_000);
});

test("REST-1: link timeouts are aligned with a beat", () => {
  const times = new LinkTimes({ ...network, restMs: 9_000 });
  expect([times.greetedBy(100), times.greetedBy(5_000), times.readUntil(100)]).toEqual([9_000, 18_000, 9_000]);
});
