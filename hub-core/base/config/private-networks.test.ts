import { expect, test } from "vitest";
import { overlap } from "../network/network-addresses.ts";
import { parseFederationFile } from "./index.ts";

const ID = "6ff42ae2-765d-4adf-8112-31c55c1551ef";

function parse(...networks: object[]): ReturnType<typeof parseFederationFile> {
  const file = {
    federation: { name: "shop" },
    regions: [{ id: "eu", coordinates: { latitude: 53, longitude: -6 } }],
    hubs: [
      { id: "hub", region: "eu", hub_tier: "global" },
      { id: "eu", region: "eu", hub_tier: "regional", parent_hub: "hub" },
    ],
    private_networks: networks.map((network, i) => ({ name: `net-${i}`, tunnel_id: ID, ...network })),
  };
  return parseFederationFile(JSON.stringify(file), {});
}

test.each([
  ["10.0.0.0/16", "10.0.255.1", true],
  ["10.0.0.0/16", "10.1.0.1", false],
  ["10.0.3.0/24", "10.0.0.0/8", true],
  ["10.0.0.5", "[::ffff:a00:5]", true],
  ["fd00::/8", "[fd12::1]", true],
  ["::/0", "10.0.0.1", false],
  ["*.office.internal", "a.b.office.internal.", true],
  ["*.office.internal", "backoffice.internal", false],
  ["*.office.internal", "office.internal", false],
  ["git", "git.example.com", false],
])("%s and %s overlap: %s", (a, b, expected) => {
  expect([overlap(a, b), overlap(b, a)]).toEqual([expected, expected]);
});

test("names, ids and hosts are read in any letter case", () => {
  expect(parse({ name: "Office", tunnel_id: ID.toUpperCase(), addresses: ["Git.Office.Internal."] })).toMatchObject({
    value: { privateNetworks: [{ name: "office", tunnel_id: ID, addresses: ["git.office.internal"] }] },
  });
});

test.each<[object[], RegExp]>([
  [[{ addresses: ["http://10.0.0.5:3000"] }], /without a scheme or port/],
  [[{ addresses: ["10.0.0.0/33"] }], /a range such as/],
  [[{ addresses: ["10.0.0.*"] }], /a range such as/],
  [[{ addresses: ["10.0.0.5"], tunnel_id: "my-tunnel" }], /cloudflared tunnel list/],
  [[{ addresses: ["10.0.0.0/8"] }, { addresses: ["10.1.0.0/16"] }], /overlaps 10.0.0.0.8 of the network net-0/],
  [[{ addresses: ["a"] }, { name: "net_0", addresses: ["b"] }], /taken by the network net-0/],
])("%j is refused with its cause", (networks, message) => {
  expect(parse(...networks)).toMatchObject({ errors: [{ message: expect.stringMatching(message) }] });
});
