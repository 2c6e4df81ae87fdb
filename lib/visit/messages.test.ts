import { expect, test } from "vitest";
import { answerEdit } from "./messages.ts";
import { FETCH_RULES, SITE_RULES } from "./rules.ts";
import type { Visit } from "./visit.ts";

const VISIT = { scheme: "https", authority: "shop.example:8443", host: "shop.example" } as Visit;

interface Changes {
  readonly endpoint: string;
  readonly prefix: string;
  readonly cookie: string | null;
}

function visitorAnswer(answer: Response, visit: Visit, { endpoint, prefix, cookie }: Changes): Response {
  const mapping = { visit, service: { prefix }, endpoint, sent: new Headers(), answer };
  answerEdit(SITE_RULES, mapping, { location: answer.headers.get("location"), cookie })?.(answer.headers);
  return answer;
}

test.each([
  ["http://10.0.0.5:3000", "http://shop.example:3000/sub/", "https://shop.example:8443/files/sub/"],
  ["http://[fd00::5]:3000/app", "http://shop.example:3000/app/sub/", "https://shop.example:8443/files/sub/"],
  ["http://10.0.0.5:3000", "http://shop.example:30001/sub/", "http://shop.example:30001/sub/"],
  ["http://10.0.0.5:8443", "https://shop.example:8443/sub/", "https://shop.example:8443/sub/"],
  ["http://10.0.0.5", "https://shop.example/sub/", "https://shop.example/sub/"],
])("a redirect from %s to %s arrives as %s", (endpoint, location, expected) => {
  const answer = new Response(null, { status: 301, headers: { location } });
  const { headers } = visitorAnswer(answer, VISIT, { endpoint, prefix: "/files", cookie: null });
  expect(headers.get("location")).toBe(expected);
});

test("a response that begins a session gets the affinity cookie, even if it has a lifetime", () => {
  const answer = new Response(null, { headers: { "cache-control": "max-age=60", "set-cookie": "session=1" } });
  const { headers } = visitorAnswer(answer, VISIT, { endpoint: "http://10.0.0.5", prefix: "", cookie: "ours=1" });
  expect(headers.getSetCookie()).toEqual(["session=1", "ours=1"]);
});

test.each([
  ["GET", "http://shop.example/wiki/", "https://shop.example/wiki/"],
  ["GET", "http://shop.example", "https://shop.example"],
  ["GET", "https://shop.example:80/a", "https://shop.example/a"],
  ["GET", "http://shop.example:80/a", "https://shop.example/a"],
  ["GET", "https://shop.example:8080/a", "https://shop.example:8080/a"],
  ["POST", "http://shop.example/wiki", "https://shop.example/wiki"],
  ["GET", "http://shop.example/wiki", "http://shop.example/wiki"],
  ["GET", "http://shop.example.test/", "http://shop.example.test/"],
])("after %s /wiki over https, a redirect to %s arrives as %s", (method, location, expected) => {
  const visit = { ...VISIT, method, scheme: "https", authority: "shop.example", path: "/wiki", search: "" };
  const answer = new Response(null, { status: 302, headers: { location } });
  const changes = { endpoint: "http://10.0.0.5:3000", prefix: "", cookie: null };
  expect(visitorAnswer(answer, visit, changes).headers.get("location")).toBe(expected);
});

test.each([
  ["http://a.example", "https://a.example/cart?step=2", "https://shop.example/cart?step=2"],
  ["http://a.example", "https://A.example:443/login", "https://shop.example/login"],
  ["https://a.example", "https://a.example:443/cart?step=2#top", "https://shop.example/cart?step=2#top"],
  ["https://a.example", "https://a.example/login", "http://shop.example/login"],
  ["http://a.example:8080", "https://a.example:443/cart", "https://a.example:443/cart"],
])("over http, a redirect from %s to %s arrives as %s", (endpoint, location, expected) => {
  const visit = { ...VISIT, scheme: "http", authority: "shop.example", path: "/cart", search: "?step=2" };
  const mapping = { visit, service: { prefix: "" }, endpoint, sent: new Headers(), answer: { status: 301 } };
  for (const { redirects } of [SITE_RULES, FETCH_RULES])
    expect(redirects(location, mapping) ?? location).toBe(expected);
});
