import { expect, test } from "vitest";
import { HeaderCopy } from "../../../../lib/http/request-head.ts";
import { asForwarded, behindProxies } from "./trusted-proxies.ts";

const FORWARDED = { "x-forwarded-for": "198.51.100.1, 203.0.113.7", "x-forwarded-proto": "HTTPS" };
const corrected = behindProxies(["127.0.0.1", "10.1.0.0/16", "fd00::/8"]);

function seen(address: string, headers: Record<string, string> = FORWARDED, correct = corrected): string {
  const visit = correct({ address, scheme: "http", headers: new HeaderCopy(new Headers(headers)) });
  return `${visit.scheme} ${visit.address}`;
}

test.each(["127.0.0.1", "10.1.200.3", "::ffff:10.1.0.1", "fd12::1"])("the proxy %s names the visitor", (proxy) => {
  expect(seen(proxy)).toBe("https 203.0.113.7");
});

test.each(["127.0.0.2", "10.2.0.1", "::1", "unknown"])("the headers of %s count for nothing", (peer) => {
  seen("127.0.0.1");
  expect(seen(peer)).toBe(`http ${peer}`);
});

test("no proxy is trusted unless it is listed, not even on this machine", () => {
  expect(seen("127.0.0.1", FORWARDED, behindProxies([]))).toBe("http 127.0.0.1");
});

test("a proxy that sends no usable headers counts as the visitor", () => {
  expect(seen("127.0.0.1", { "x-forwarded-proto": "gopher" })).toBe("http 127.0.0.1");
});

test.each(["203.0.113.7", "203.0.113.7, 10.1.0.1", "198.51.100.1,203.0.113.7, 10.1.0.1"])(
  "Caddy's list %s names the visitor",
  (list) => {
    expect(seen("unknown", { "x-forwarded-for": list }, asForwarded)).toBe("http 203.0.113.7");
  },
);
