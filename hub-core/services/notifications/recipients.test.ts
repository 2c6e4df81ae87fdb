import { expect, test } from "vitest";
import { deferredFor, recipientsOf } from "./recipients.ts";
import type { Notification } from "./records.ts";

test("NOTIFY-11: a deferred message still reaches a recipient whose address is now spelled differently", () => {
  const deferred = deferredFor("b@shop.example", { id: "first" } as Notification);
  const { to } = recipientsOf(deferred, ["a@shop.example", "Bob <B@shop.example>"], [deferred]);
  expect(to).toEqual(["Bob <B@shop.example>"]);
});
