import { expect, test } from "vitest";
import { retryKeyOf } from "./api.ts";

test.each([
  ["PUT", "/api/state/a/votes", {}, expect.any(String)],
  ["POST", "/api/leases", { "Idempotency-Key": "mine" }, "mine"],
  ["GET", "/api/state/a", {}, null],
  ["PUT", "/api/leases/l", {}, null],
  ["PUT", "/api/state/a?consistency=eventual", { "idempotency-key": "mine" }, null],
  ["POST", "/api/consensus/proposals/p/votes", {}, null],
])("%s %s has a retry key only if its group needs one to detect the retry", (method, path, headers, key) => {
  expect(retryKeyOf({ method, path, headers })).toEqual(key);
});
