import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Budget } from "../../../../hub-core/base/load/budget.ts";
import { HeaderCopy } from "../../../../lib/http/request-head.ts";
import { mayRepeat } from "../../../../lib/proxy/decisions.ts";
import { endingOf } from "../../../../lib/proxy/ending.ts";
import { endpointOf } from "../../../../lib/proxy/endpoint.ts";
import { PROXY_RETRIES } from "../../../../lib/proxy/failover.ts";
import { hasOwnToken, passesOf, peerOf, upstreamUrl } from "../../../../lib/proxy/upstream-request.ts";
import { answerEdit, rewriteRequest } from "../../../../lib/visit/messages.ts";
import { cookiesUnder, cookieUnder, relocated } from "../../../../lib/visit/prefixed.ts";
import { visitOfCaller, visitOfStated } from "../../../../lib/visit/proxy-call.ts";
import { FETCH_RULES, PROXY_RULES } from "../../../../lib/visit/rules.ts";
import type { VisitedService } from "../../../../lib/visit/visit.ts";
import { endingOfError } from "../../../base/proxy/transport.ts";

const ASKED = new URL("https://edge.example/proxy/s/");
const ISSUER = "mpreg-federation";
const PASSING = { requestId: "r1", tokens: { issuer: ISSUER, audience: null as string | null } };
const PATH = { prefix: "/proxy/s", rest: "", search: "" };
const CALL = {
  id: "r1",
  method: "GET",
  headers: new HeaderCopy(new Map()),
  url: ASKED,
  path: PATH,
  hasOwnToken: false,
};

function upstreamHeaders(request: Request, url: URL, { requestId: id, tokens }: typeof PASSING): Headers {
  const given = new HeaderCopy(request.headers);
  const call = { ...CALL, id, headers: given, url, hasOwnToken: hasOwnToken(given, tokens) };
  const headers = new Headers(request.headers);
  rewriteRequest(headers, visitOfCaller(call, peerOf(request.cf)), {} as VisitedService, PROXY_RULES);
  return headers;
}

function rewriteAnswer(headers: Headers, endpoint: string, isSandboxed: boolean, origin?: URL): void {
  const visit = origin ? visitOfStated(CALL, { origin, address: null }) : visitOfCaller(CALL, null);
  const service = { prefix: origin ? "" : PATH.prefix, isSandboxed };
  const mapping = { visit, service, endpoint, sent: new Headers(), answer: { status: 302 } };
  answerEdit(origin ? FETCH_RULES : PROXY_RULES, mapping, { location: headers.get("location") })?.(headers);
}

test.each([
  ["http://10.0.0.1:80/c/a", "v1/items%2F1", "?q=1", "http://10.0.0.1/c/a/v1/items%2F1?q=1"],
  ["https://a.example/", "", "", "https://a.example/"],
  ["https://a.example", "x/", "?", "https://a.example/x/?"],
  ["https://a.example?key=k", "x", "?", "https://a.example/x?key=k"],
  ["https://a.example/base/?key=k", "x", "?q=%20", "https://a.example/base/x?key=k&q=%20"],
])("%s with %s%s is asked at %s", (endpoint, rest, search, url) => {
  expect(upstreamUrl(endpoint, { rest, search })).toBe(url);
});

test("hop-by-hop headers, internal headers and federation tokens are stripped", () => {
  const token = (iss: string) => `${btoa("{}")}.${btoa(JSON.stringify({ iss }))}.x`;
  const of = (headers: Record<string, string>) => upstreamHeaders(new Request(ASKED, { headers }), ASKED, PASSING);
  const sent = of({
    connection: "close, x-hop",
    "x-hop": "1",
    te: "trailers",
    "x-mpreg-sticky": "k",
    accept: "text/html",
    cookie: "a=b",
    authorization: `Bearer ${token(ISSUER)}`,
    "cf-connecting-ip": "203.0.113.9",
    "x-forwarded-for": "198.51.100.1",
  });
  expect(Object.fromEntries(sent)).toEqual({
    accept: "text/html",
    cookie: "a=b",
    "x-forwarded-for": "198.51.100.1, 203.0.113.9",
    "x-mpreg-client-address": "203.0.113.9",
    "x-forwarded-host": "edge.example",
    "x-forwarded-proto": "https",
    via: "1.1 mpreg",
    "x-request-id": "r1",
  });
  for (const theirs of [`Bearer ${token("elsewhere")}`, "Basic YTpi", "Bearer a.b.c"])
    expect(of({ authorization: theirs }).get("authorization")).toBe(theirs);
  expect(passesOf(of({ via: "1.1 mpreg, 1.0 other" }))).toBe(2);
});

test.each(["mpreg", null])("with the audience %s, the tokens that the issuer made for others go on", (audience) => {
  const tokens = { issuer: ISSUER, audience };
  const goesOn = (aud: unknown): boolean => {
    const headers = { authorization: `Bearer ${btoa("{}")}.${btoa(JSON.stringify({ iss: ISSUER, aud }))}.x` };
    return upstreamHeaders(new Request(ASKED, { headers }), ASKED, { ...PASSING, tokens }).has("authorization");
  };
  expect(["mpreg", ["shop", "mpreg"]].map(goesOn)).toEqual([false, false]);
  expect(["shop", ["shop"], undefined].map(goesOn)).toEqual([true, true, audience !== null]);
});

test("the last address in x-forwarded-for is whoever connected, whatever a client says", () => {
  const sent = (clientIp: string, said?: string) => {
    const request = new Request(ASKED, said === undefined ? {} : { headers: { "x-forwarded-for": said } });
    return upstreamHeaders(Object.assign(request, { cf: { clientIp } }), ASKED, PASSING).get("x-forwarded-for");
  };
  expect(sent("203.0.113.9:45238")).toBe("203.0.113.9");
  expect(sent("[2001:db8::1]:45238")).toBe("2001:db8::1");
  expect(sent("203.0.113.9:1", "203.0.113.9, 10.0.0.1")).toBe("203.0.113.9, 10.0.0.1, 203.0.113.9");
  const spoofed = new Request(ASKED, { headers: { "cf-connecting-ip": "10.0.0.1" } });
  const headers = upstreamHeaders(Object.assign(spoofed, { cf: { clientIp: "203.0.113.9:1" } }), ASKED, PASSING);
  expect(headers.get("x-forwarded-for")).toBe("203.0.113.9");
});

test("a redirect within the cluster stays behind the proxy, and one to elsewhere is as it was", () => {
  const mapping = { endpoint: "http://10.0.0.1:81/c/a", under: "/proxy/s" };
  const asked = "http://10.0.0.1:81/c/a/v1/x";
  expect(relocated("/c/a/login?next=1#top", asked, mapping)).toBe("/proxy/s/login?next=1#top");
  expect(relocated("y", asked, mapping)).toBe("/proxy/s/v1/y");
  expect(relocated("http://10.0.0.1:81/c/a", asked, mapping)).toBe("/proxy/s");
  expect(relocated("/c/another/", asked, mapping)).toBe("/c/another/");
  expect(relocated("https://login.example/", asked, mapping)).toBe("https://login.example/");
});

test.each([
  ["https://edge.example/login?a#b", "https://edge.example/proxy/s/login?a#b"],
  ["http://EDGE.example:80/", "http://edge.example/proxy/s/"],
  ["https://edge.example:81/login", "/proxy/s/login"],
  ["https://10.0.0.1:81/login", "/proxy/s/login"],
  ["/proxy/s/login", "/proxy/s/login"],
  ["/proxy/shop", "/proxy/s/proxy/shop"],
  ["https://edge.example/proxy/s/login", "https://edge.example/proxy/s/login"],
  ["https://edge.example/proxy/other/", "https://edge.example/proxy/other/"],
  ["https://edge.example:8443/login", "https://edge.example:8443/login"],
])("a redirect to %s, built from the forwarded host or the prefix, leads to %s", (location, expected) => {
  const mapping = { endpoint: "http://10.0.0.1:81", under: "/proxy/s", publicHost: "edge.example, inner" };
  expect(relocated(location, "", mapping)).toBe(expected);
});

test("a cookie's path gets the prefix only once", () => {
  for (const under of ["/proxy/s", "/hubs/a/proxy/s"])
    expect(cookieUnder("a=1; Path=/proxy/s/cart", { endpoint: "http://c.example", under })).toBe(
      `a=1; Path=${under}/cart`,
    );
});

test("a cookie is sent back only to the service that set it", () => {
  const mapping = { endpoint: "http://10.0.0.1:81/base/", under: "/proxy/shop" };
  expect(cookieUnder("sid=a=b; Path=/; HttpOnly; Domain=example.com; Secure", mapping)).toBe(
    "sid=a=b; HttpOnly; Secure; Path=/proxy/shop",
  );
  expect(cookieUnder("a=1;path=/base/cart;PATH=/base/pay/", mapping)).toBe("a=1; Path=/proxy/shop/pay/");
  for (const cookie of ["a=1", "a=1; Path=/proxy/bank", "a=1; Path=x", "a=1; Path"])
    expect(cookieUnder(cookie, mapping), cookie).toBe("a=1; Path=/proxy/shop");
});

test("origin-wide response headers are removed", () => {
  const headers = new Headers({ "service-worker-allowed": "/", "clear-site-data": '"*"', etag: '"1"' });
  for (const cookie of ["a=1; Path=/", "b=2; Expires=Thu, 01 Jan 2026 00:00:00 GMT"])
    headers.append("set-cookie", cookie);
  rewriteAnswer(headers, "http://c.example", true);
  expect(headers.getSetCookie()).toEqual([
    "a=1; Path=/proxy/s",
    "b=2; Expires=Thu, 01 Jan 2026 00:00:00 GMT; Path=/proxy/s",
  ]);
  expect(["service-worker-allowed", "clear-site-data", "etag"].map((name) => headers.has(name))).toEqual([
    false,
    false,
    true,
  ]);
});

test("cookies with bytes that are not UTF-8 stay as they came, unless they could reach another service", () => {
  const under = (isBelow: boolean, ...cookies: string[]) =>
    cookiesUnder(cookies, { endpoint: "http://c.example", under: "/proxy/s", isBelow });
  expect(under(true, "a=\uFFFD", "b=1; HttpOnly")).toBeNull();
  expect(under(true, "a=1", "b=1")).toEqual(["a=1; Path=/proxy/s", "b=1; Path=/proxy/s"]);
  expect(under(true, "a=\uFFFD", "b=1; path=/")).toEqual(["a=\uFFFD; Path=/proxy/s", "b=1; Path=/proxy/s"]);
  expect(under(true, "a=\uFFFD; Domain=example.com")).toEqual(["a=\uFFFD; Path=/proxy/s"]);
  // Asked for at /proxy/s, whose directory is that of all services.
  expect(under(false, "a=\uFFFD")).toEqual(["a=\uFFFD; Path=/proxy/s"]);
});

test("a service's page runs in its own origin regardless of its headers, unless all services are trusted", () => {
  const policy = (isSandboxed: boolean) => {
    const page = new Response("<script>", { headers: { "content-security-policy": "default-src 'self'" } });
    rewriteAnswer(page.headers, "http://c.example", isSandboxed);
    return page.headers.get("content-security-policy");
  };
  expect(policy(true)).toMatch(/^default-src 'self', sandbox (?!.*allow-same-origin)/);
  expect(policy(false)).toBe("default-src 'self'");
});

test("on Cloudflare, a client cannot spoof the forwarded host", () => {
  const spoofed = { "x-forwarded-host": "evil.example", "x-forwarded-proto": "ftp" };
  const sent = (headers: Record<string, string>) => {
    const all = upstreamHeaders(new Request(ASKED, { headers }), ASKED, PASSING);
    return [all.get("x-forwarded-host"), all.get("x-forwarded-proto")];
  };
  expect(sent({ ...spoofed, "cf-connecting-ip": "203.0.113.9" })).toEqual(["edge.example", "https"]);
  expect(sent(spoofed)).toEqual(["evil.example", "ftp"]);
  const others = { forwarded: "host=evil.example", "x-original-url": "/admin", "x-forwarded-prefix": "//evil.example" };
  const headers = new Headers({ ...others, "cf-connecting-ip": "203.0.113.9", "x-kept": "1" });
  const left = upstreamHeaders(new Request(ASKED, { headers }), ASKED, PASSING);
  expect([...Object.keys(others), "x-kept"].filter((name) => left.has(name))).toEqual(["x-kept"]);
});

test("another cluster is asked when the request never arrived, or may be repeated", () => {
  const endingOfStatus = (status: number) => endingOf(new Response(null, { status }));
  expect([200, 404, 429, 500].map(endingOfStatus)).toEqual(["answered", "answered", "answered", "erred"]);
  expect([502, 503, 504, 522, 524].map(endingOfStatus)).toEqual(["failed", "failed", "failed", "failed", "failed"]);
  // 530: its name or its tunnel is gone.
  expect([521, 523, 530].map(endingOfStatus)).toEqual(["unsent", "unsent", "unsent"]);
  expect(endingOfError(new Error("connect: Connection refused"))).toBe("unsent");
  expect(endingOfError(new TypeError("fetch failed", { cause: new Error("connect ECONNREFUSED") }))).toBe("unsent");
  expect(endingOfError(new Error("Network connection lost."))).toBe("broken");
  for (const code of ["connection_refused", "connection_timeout", "dns_error", "destination_unavailable"])
    expect(endingOfError(new Error(`ProxyError: ${code}`)), code).toBe("unsent");
  for (const code of ["connection_terminated", "connection_read_timeout"])
    expect(endingOfError(new Error(`ProxyError: ${code}`)), code).toBe("broken");
  expect(mayRepeat("GET", "failed")).toBe(true);
  expect(mayRepeat("POST", "failed")).toBe(false);
  expect(mayRepeat("POST", "unsent")).toBe(true);
  expect(mayRepeat("GET", "answered")).toBe(false);
});

test("retries are limited to a fraction of requests plus the reserve", async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { maxLength: 2_000 }), (failures) => {
      const budget = new Budget({ ...PROXY_RETRIES, max: 5 });
      let retries = 0;
      for (const failed of failures) {
        budget.earn(0.1);
        if (failed && budget.take(0)) retries += 1;
      }
      return retries <= 5 + failures.length * 0.1 + 1e-6;
    }),
  );
});

test("the retry reserve refills within a minute", () => {
  const budget = new Budget(PROXY_RETRIES);
  while (budget.take(0));
  budget.earn(0.1);
  expect(budget.take(1_000)).toBe(false);
  const retries = Array.from({ length: 60 }, () => budget.take(61_000)).filter(Boolean);
  expect(retries).toHaveLength(50);
});

test("private addresses are recognised in every notation", () => {
  const own = [
    "127.1",
    "0x7f000001",
    "10.0.0.8",
    "192.168.1.1",
    "169.254.169.254",
    "0.0.0.0",
    "[::1]",
    "[::ffff:10.0.0.1]",
  ];
  const names = ["localhost", "db.internal", "printer.local.", "[fd00::1]", "[fe80::1]", "100.64.0.1"];
  for (const host of [...own, ...names]) expect(endpointOf(`http://${host}/x`).isPublic, host).toBe(false);
  for (const host of ["8.8.8.8", "example.com", "localhost.example.com", "[2606:4700::1]"])
    expect(endpointOf(`https://${host}/x`).isPublic, host).toBe(true);
});

test.each([
  ["location", "/base/login?a#b", "https://shop.example/login?a#b"],
  ["location", "http://a.example:81/base", "https://shop.example/"],
  ["location", "https://shop.example:81/base/x", "https://shop.example/x"],
  ["location", "/base//other.example", "https://shop.example//other.example"],
  ["location", "http://shop.example/base/x", "https://shop.example/x"],
  ["location", "/basement", "/basement"],
  ["location", "../next", "../next"],
  ["location", "https://other.example/base/x", "https://other.example/base/x"],
  ["set-cookie", "a=1; path=/base/x; Domain=.A.example", "a=1; Path=/x"],
  ["set-cookie", "path=/base; Domain=shop.example", "path=/base; Domain=shop.example"],
  ["alt-svc", 'h3=":81"', null],
])("at the visitor's origin, %s: %s becomes %s", (name, value, expected) => {
  const headers = new Headers({ [name]: value });
  rewriteAnswer(headers, "http://a.example:81/base", true, new URL("https://shop.example"));
  expect(headers.get(name)).toBe(expected);
});
