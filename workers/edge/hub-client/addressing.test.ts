import { expect, test } from "vitest";
import { addressOf, askedOf } from "./addressing.ts";

test.each([
  ["/hubs/local-hub-nyc-01/health", "local-hub-nyc-01", "/health"],
  ["/hubs/a%2Fb/api/clusters/x", "a/b", "/api/clusters/x"],
  ["/hubs/%ZZ/health", "%ZZ", "/health"],
  ["/health", null, "/health"],
  ["/hubs", null, "/hubs"],
  ["/hubs/only", null, "/hubs/only"],
  ["/hubs//health", null, "/hubs//health"],
] as const)("%s is asked of %s at %s", (pathname, hub, path) => {
  expect(addressOf(pathname)).toEqual({ hub, path });
});

test.each([
  ["https://edge.example/api/route?service=a%2Fb&x=1", "/api/route", "?service=a%2Fb&x=1"],
  ["http://127.0.0.1:8787/", "/", ""],
  ["http://[::1]:8787//a?b?c//d", "//a", "?b?c//d"],
])("%s asks for %s with %s", (url, pathname, search) => {
  expect(askedOf(url)).toEqual({ pathname, search });
  expect(askedOf(url)).toEqual({ pathname: new URL(url).pathname, search: new URL(url).search });
});
