import { expect, test } from "vitest";
import { MAX_CLOSURES } from "../../../hub-core/services/store/stored-form.ts";
import { DNS_SLOTS } from "../../../hub-core/sites/dns/records.ts";
import { MAX_SAVED_CLOSURES, MAX_SAVED_PAUSES } from "../handlers/admin/backup/schemas.ts";

test("a backup holds as many closures and pauses as a hub stores", () => {
  expect(MAX_SAVED_CLOSURES).toBe(MAX_CLOSURES);
  expect(MAX_SAVED_PAUSES).toBe(DNS_SLOTS);
});
