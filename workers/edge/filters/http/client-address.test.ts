import { expect, test } from "vitest";
import { clientAddressOf } from "./client-address.ts";

const FORGED = { "cf-connecting-ip": "192.0.2.1", "x-forwarded-for": "192.0.2.2" };
const via = (list: string): object => ({ ...FORGED, "x-forwarded-for": list });

test.each<[string, string | undefined, string, object, string | null]>([
  ["Cloudflare's header", undefined, "", FORGED, "192.0.2.1"],
  ["nobody without a peer or a header", undefined, "", {}, null],
  ["the peer, without its port", "198.51.100.7:50123", "", {}, "198.51.100.7"],
  ["the network of an IPv6 peer", "[2001:db8:1:2::9]:443", "", {}, "2001:db8:1:2"],
  ["the peer, whatever it claims", "198.51.100.7", "", FORGED, "198.51.100.7"],
  ["a peer that is not a trusted proxy", "127.0.0.1", "10.0.0.0/8", FORGED, "127.0.0.1"],
  ["the header of an unlisted proxy on the same machine", "127.0.0.1", "", FORGED, "192.0.2.1"],
  ["the entry of a trusted proxy", "10.0.0.1", "10.0.0.0/8", via("192.0.2.2, 198.51.100.7:4711"), "198.51.100.7"],
  [
    "the entry before other trusted proxies",
    "::1",
    "::1 10.0.0.0/8",
    via("192.0.2.2,198.51.100.7,10.1.1.1"),
    "198.51.100.7",
  ],
  ["a client in a trusted network", "10.0.0.1", "10.0.0.0/8", via("10.2.2.2"), "10.2.2.2"],
  ["a trusted proxy's other header", "10.0.0.1", "10.0.0.1", { "cf-connecting-ip": "192.0.2.1" }, "192.0.2.1"],
  [
    "a trusted proxy that names no address",
    "10.0.0.1",
    "10.0.0.1",
    { "x-forwarded-for": "192.0.2.2, a/b" },
    "10.0.0.1",
  ],
])("ROUTE-38: the client is %s", (_, clientIp, proxies, headers, client) => {
  const cf = { clientIp } as unknown as Request["cf"];
  expect(clientAddressOf(new Headers({ ...headers }), cf, proxies)).toBe(client);
});
