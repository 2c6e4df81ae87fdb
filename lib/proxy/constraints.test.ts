import { expect, test } from "vitest";
import { HeaderCopy } from "../http/request-head.ts";
import { CONSTRAINT_HEADERS, isSteered, readCall } from "./constraints.ts";

test("CANARY-3: every routing header steers a call, except the namespace and the age of the catalog", () => {
  const neutral = Object.values(CONSTRAINT_HEADERS).filter((header) => {
    const headers = new Headers({ [header]: header.endsWith("strategy") ? "nearest" : "2" });
    const call = readCall(new URL("http://localhost/proxy/web/"), "web", new HeaderCopy(headers));
    if ("code" in call) throw new Error(call.detail);
    return !isSteered(call.query);
  });
  expect(neutral).toEqual(["x-mpreg-namespace", "x-mpreg-max-age-ms"]);
});

const callWith = (header: string): ReturnType<typeof readCall> =>
  readCall(new URL("http://localhost/proxy/web/"), "web", new HeaderCopy(new Headers({ [header]: "2" })));

test.each([
  ["x-mpreg-jurisdicton", "x-mpreg-jurisdiction"],
  ["x-mpreg-verison", "x-mpreg-version"],
  ["x-mpreg-name-space", "x-mpreg-namespace"],
  ["x-mpreg-max_age_ms", "x-mpreg-max-age-ms"],
])("the misspelt filter %s is refused", (header, meant) => {
  const errors = [{ path: `header.${header}`, message: `is unknown. Did you mean ${meant}?` }];
  expect(callWith(header)).toMatchObject({ status: 400, extra: { errors } });
});

test.each(["x-mpreg-tag", "x-mpreg-session", "x-mpreg-flags", "x-mpreg-later", "x-verison", "x_mpreg_verison"])(
  "the header %s is no misspelt filter",
  (header) => expect(callWith(header)).toHaveProperty("query"),
);
