import { expect, test } from "vitest";
import { type HubWork, hubUsage, monthlyBill, summedUsage, usdOf } from "./monthly-bill.ts";
import { type Meter, PRICES } from "./prices.ts";

const IDLE: HubWork = {
  awakeMs: 0,
  requests: 0,
  messagesReceived: 0,
  alarmsRung: 0,
  alarmsSet: 0,
  rowsWritten: 0,
  rowsRead: 0,
};

/** Returns the list price of a hub with this usage per second. */
function listPrice(perSecond: Partial<HubWork>): number {
  const usage = hubUsage({ ...IDLE, ...perSecond }, 1_000);
  return Object.entries(usage).reduce((sum, [meter, amount]) => sum + usdOf(meter as Meter, amount), 0);
}

test.each<[string, Partial<HubWork>, number]>([
  ["an object that never hibernates", { awakeMs: 1_000 }, 4.15],
  ["an alarm each second", { alarmsSet: 1, alarmsRung: 1 }, 2.98],
  ["an alarm each ten seconds", { alarmsSet: 0.1, alarmsRung: 0.1 }, 0.3],
  ["a row written each second", { rowsWritten: 1 }, 2.59],
  ["twenty messages each second", { messagesReceived: 20 }, 0.39],
])("CONFIG-25: %s costs what the platform asks", (_, work, usd) => {
  expect(listPrice(work)).toBeCloseTo(usd, 2);
});

test("CONFIG-25: a bill has the plan and every meter, and only what is over the free allowance costs", () => {
  const { monthly, lines } = monthlyBill({ rows_written: 51e6, hub_requests: 900_000 });
  expect(lines.map(({ item }) => item)).toEqual([
    "Workers Paid plan",
    ...Object.values(PRICES).map(({ item }) => item),
  ]);
  expect(lines.filter(({ usd }) => usd > 0).map(({ usd }) => usd)).toEqual([5, 1]);
  expect(monthly).toBe(6);
});

test("CONFIG-25: the free allowance applies to the sum of all hubs, and the excess duration is rounded up", () => {
  const hub = { hub_gb_seconds: 331_776 };
  expect(monthlyBill(hub).monthly).toBe(5);
  expect(monthlyBill(summedUsage([hub, hub])).monthly).toBe(17.5);
});

test("CONFIG-25: stored logs are free up to 10 GB-month", () => {
  expect([10, 12].map((log_stored_gb) => monthlyBill({ log_stored_gb }).monthly)).toEqual([5, 5.2]);
});
