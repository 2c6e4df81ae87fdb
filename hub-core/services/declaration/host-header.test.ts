import { expect, test } from "vitest";
import { sentHost } from "./host-header.ts";

test.each([
  [undefined, "http://10.0.0.5:3000", "Shop.test:8443", null],
  [undefined, "http://[::1]/app", "Shop.test:8443", null],
  [undefined, "tunnel://endpoint-1", "Shop.test:8443", null],
  [undefined, "https://10.0.0.5", null, null],
  [undefined, "http://10.0.0.5.copies.test", null, null],
  ["site", "https://a.test", "Shop.test:8443", "shop.test"],
  ["endpoint", "http://10.0.0.5", null, null],
  ["inner.test:81", "https://a.test", "inner.test:81", "inner.test"],
  ["10.0.0.9", "https://a.test", "10.0.0.9", null],
])("with host_header %s, %s gets the Host %s and the SNI %s", (rule, endpoint, host, servername) => {
  expect(sentHost(rule, endpoint, "Shop.test:8443")).toEqual({ host, servername });
});
