import { expect, test } from "vitest";
import { MAX_REMEMBERED_TOKENS } from "./links/replay-guard.ts";
import { UsedTickets, withoutTickets } from "./used-tickets.ts";

test("a ticket is accepted once, also after a restart, and never after it has expired", () => {
  const stored = new Map([["peer", 60]]);
  const start = () => new UsedTickets(stored, (id, expiresAt) => stored.set(id, expiresAt));
  expect(start().redeem("a", 30, 0)).toBe("accepted");
  expect(start().redeem("a", 30, 29)).toBe("used");
  expect(start().redeem("b", 30, 30)).toBe("expired");
  expect([...withoutTickets(stored).keys()]).toEqual(["peer"]);
});

test("a full table refuses tickets until earlier ones expire", () => {
  const tickets = new UsedTickets(new Map(), () => {});
  for (let i = 0; i < MAX_REMEMBERED_TOKENS; i++) tickets.redeem(`${i}`, 30, 0);
  expect(tickets.redeem("next", 60, 29)).toBe("full");
  expect(tickets.redeem("next", 60, 31)).toBe("accepted");
});
