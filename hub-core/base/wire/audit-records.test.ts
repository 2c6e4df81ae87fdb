import { expect, test } from "vitest";
import type { AuditRecord } from "./audit-records.ts";
import { type Rumor, rumor } from "./catalog.ts";
import { decode, encode } from "./codec.ts";
import { NEWEST_VERSION } from "./versions.ts";

const record: AuditRecord = {
  number: 130,
  action: "state.put",
  target: "global:rate",
  subject: "ada",
  role: "operator",
  tokenId: null,
  requestId: "r-1",
  at: 1,
  until: 2,
  count: 3,
  unsettled: 0,
};
const told: Rumor = {
  origin: "hub",
  seq: 7,
  key: "audit/2",
  priority: "normal",
  expiresAt: null,
  body: { kind: "audit", ...record },
};

test("AUDIT-6: an audit record round-trips", () => {
  expect(decode(rumor, encode(rumor, told, NEWEST_VERSION), NEWEST_VERSION)).toEqual(told);
});
