import { expect, test } from "vitest";
import { HostTable, hostName, longestPrefix, withoutPrefix } from "./hosts.ts";

const HOSTS = ["www.shop.example", "*.shop.example", "*.eu.shop.example", "[::1]"];
const table = new HostTable(HOSTS.map((host) => [host, host]));

test.each([
  ["www.shop.example", "www.shop.example"],
  ["WWW.Shop.Example.:8080", "www.shop.example"],
  ["a.shop.example", "*.shop.example"],
  ["a.b.shop.example", "*.shop.example"],
  ["eu.shop.example", "*.shop.example"],
  ["a.eu.shop.example", "*.eu.shop.example"],
  ["[::1]:8080", "[::1]"],
  ["[::1]", "[::1]"],
  ["shop.example", undefined],
  [".shop.example", undefined],
  ["myshop.example", undefined],
  ["www.shop.example.other.example", undefined],
  ["", undefined],
])("the host %j belongs to %j", (authority, host) => {
  expect(table.find(hostName(authority))).toBe(host);
});

test.each([
  ["/api", "/api"],
  ["/api/", "/api"],
  ["/api/v2/x", "/api/v2"],
  ["/api/v22", "/api"],
  ["/caf%c3%a9/x", "/caf%C3%A9"],
  ["//api", "/api"],
  ["/%61pi//v2/x", "/api/v2"],
  ["/api%2Fv2", undefined],
  ["/apis", undefined],
  ["/API", undefined],
  ["/", undefined],
])("the path %s has the prefix %s, in any order of the prefixes", (path, prefix) => {
  const paths = [{ prefix: "/api" }, { prefix: "/api/v2" }, { prefix: "/caf%C3%A9" }];
  expect(longestPrefix(paths, path)?.prefix).toBe(prefix);
  expect(longestPrefix(paths.toReversed(), path)?.prefix).toBe(prefix);
});

test.each([
  ["/api/v2", ""],
  ["//%61pi//v2//%61/", "//%61/"],
])("without /api/v2, the path %s is %j", (path, rest) => expect(withoutPrefix(path, "/api/v2")).toBe(rest));
