import { expect, test } from "vitest";
import { checkOptionsOf } from "../../hub-core/base/checks/options.ts";
import { requestOf } from "./request.ts";

const visitor = { host: null, servername: null, site: "shop.example" };

test.each([
  [{ visitor }, "https"],
  [{ visitor: { ...visitor, site: "shop.localhost" } }, "http"],
  [{ visitor, options: checkOptionsOf({ headers: { "x-forwarded-proto": "http" } }) }, "http"],
  [{ visitor: { ...visitor, direct: true } }, "https"],
  [{}, "https"],
])("a check with %j accepts any type, and forwards the scheme %s", (check, scheme) => {
  const { headers } = requestOf({ url: "http://10.0.0.5/health", timeoutMs: 1, ...check }, "");
  expect([headers.accept, headers["x-forwarded-proto"]]).toEqual(["*/*", scheme]);
});
