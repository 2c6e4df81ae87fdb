import { expect, test } from "vitest";
import type { Copy, ListedService } from "./copy.ts";
import { MAX_USED_SERVICES } from "./followed-catalog.ts";
import { lacksUse, rankServices } from "./stored-services.ts";

const NOW = 1_000_000_000;
const DAY_MS = 86_400_000;
const listed = (name: string, more: Partial<ListedService> = {}) => ({
  name,
  used_at: NOW,
  is_regular: false,
  essence: "e",
  ...more,
});
const copyWith = (services: ListedService[]) => ({ contents: { essence: "", services } }) as unknown as Copy;
const usedAs = (name: string, reads: number) => new Map([[name, { usedAt: NOW, reads }]]);

test("ROUTE-100: regular services get room first, and idle ones last", () => {
  const services = [
    listed("idle", { used_at: NOW - DAY_MS, is_regular: true }),
    listed("casual-waiting", { essence: null }),
    listed("casual"),
    listed("regular", { is_regular: true }),
  ];
  const order = rankServices(copyWith(services), usedAs("new-regular", 20), NOW).map(({ name }) => name);
  expect(order).toEqual(["regular", "new-regular", "casual", "casual-waiting", "idle"]);
});

test("ROUTE-100: a full list takes in a service only if it is used more regularly than another", () => {
  const full = (is_regular: boolean) =>
    Array.from({ length: MAX_USED_SERVICES }, (_, i) => listed(`s${i}`, { is_regular }));
  expect(lacksUse(full(false), usedAs("late", 1), NOW)).toBe(false);
  expect(lacksUse(full(false), usedAs("late", 20), NOW)).toBe(true);
  expect(lacksUse(full(true), usedAs("late", 20), NOW)).toBe(false);
  const ranked = rankServices(copyWith(full(false)), usedAs("late", 20), NOW);
  expect([ranked.length, ranked[0]?.name]).toEqual([MAX_USED_SERVICES, "late"]);
});
