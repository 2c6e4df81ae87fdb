import { expect, test } from "vitest";
import { CONSTRAINT_HEADERS, isSteered, readCall } from "./constraints.ts";

test("CANARY-3: every routing header steers a call, except the namespace and the age of the catalog", () => {
  const neutral = Object.values(CONSTRAINT_HEADERS).filter((header) => {
    const headers = new Headers({ [header]: header.endsWith("strategy") ? "nearest" : "2" });
    const call = readCall(new URL("http://localhost/proxy/web/"), "web", headers);
    if ("code" in call) throw new Error(call.detail);
    return !isSteered(call.query);
  });
  expect(neutral).toEqual(["x-mpreg-namespace", "x-mpreg-max-age-ms"]);
});
