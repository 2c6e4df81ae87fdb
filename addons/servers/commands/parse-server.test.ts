import { expect, test } from "vitest";
import { applicationPort, withTypedServers } from "./parse-server.ts";

test.each([
  ["London=192.0.2.1, Portland, ME = 192.0.2.2", "london 192.0.2.1,portland-me 192.0.2.2"],
  ["London=192.0.2.1,192.0.2.2 LONDON=192.0.2.3", "london 192.0.2.1,london-2 192.0.2.2,london-3 192.0.2.3"],
  ["São Paulo=root@192.0.2.1 St. Louis=192.0.2.2/24", "sao-paulo 192.0.2.1,st-louis 192.0.2.2"],
  ["fsn1=[2001:DB8:0::1];us-east-1=https://A.Shop.Example/", "fsn1 2001:db8::1,us-east-1 a.shop.example"],
])("%s names its servers", (typed, meant) => {
  expect(
    withTypedServers([], typed)
      .map(({ name, address }) => `${name} ${address}`)
      .join(),
  ).toBe(meant);
});

test.each([
  ["192.0.2.1", "a place and an address"],
  ["Lodnon=192.0.2.1", "no place named"],
  ["London=192.0.2", "IP address or host name"],
  ["London=192.0.2.010", "IP address or host name"],
  ["London=192.0.2.1O", "IP address or host name"],
  ["London=192.0.2.1,2001:db8::1", "one address for each server"],
  ["London=192.0.2.1 Paris:192.0.2.2", "expected = between"],
  ["London=192.0.2.1:3000", "without a port"],
  ["London=2001:db8::/64", "is a network"],
  ["London=192.0.2.1 Paris=192.0.2.1", "already the address of london"],
  ["London=localhost Paris=192.0.2.1", "cannot reach localhost"],
])("%s is refused", (typed, reason) => {
  expect(() => withTypedServers([], typed)).toThrow(reason);
});

test("the application cannot have a port of MPREG", () => {
  expect(applicationPort("localhost:8080", "--port")).toBe(8_080);
  expect(() => applicationPort("80", "--port")).toThrow("MPREG itself needs that port");
});
