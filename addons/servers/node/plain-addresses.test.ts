import { expect, test } from "vitest";
import { parseNodeFile } from "../../../hub-core/base/config/index.ts";
import { plainAddressErrors } from "./plain-addresses.ts";

const NODE = "node: { id: g, region: r, hub_tier: global, coordinates: { latitude: 1, longitude: 2 } }";
const TLS = "tls_enabled: true, cert_file: c.pem, key_file: k.pem";
const NAMES: Readonly<Record<string, string[]>> = {
  "hub.corp.example": ["10.0.0.7"],
  "both.example": ["10.0.0.7", "2001:db8::7"],
  "self.example": ["127.0.1.1"],
  vps: ["203.0.113.7"],
};
const at = (url: string): string => `listen_host: 0.0.0.0, advertise_url: "${url}"`;

async function refusedKeys(network: string, security: string): Promise<string[]> {
  const parsed = parseNodeFile(`${NODE}\nnetwork: { ${network} }\nsecurity: { ${security} }`, {});
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const errors = await plainAddressErrors(parsed.value, async (name) => NAMES[name] ?? Promise.reject(new Error(name)));
  for (const { message } of errors) expect(message).toContain("security.tls_enabled: false");
  return errors.map(({ path }) => path);
}

test.each([
  ["listen_host: 203.0.113.7", "listen_host"],
  ['listen_host: "2001:db8::7", advertise_url: "https://hub.example"', "listen_host"],
  [at("http://203.0.113.7:8080"), "advertise_url"],
  [at("http://[::ffff:203.0.113.7]:8080"), "advertise_url"],
  [at("http://both.example"), "advertise_url"],
  [at("http://self.example"), "advertise_url"],
  [at("http://unknown.example"), "advertise_url"],
  [at("http://vps"), "advertise_url"],
  ['tunnel_port: 8443, tunnel_url: "http://vps:8443"', "tunnel_url"],
  [`${at("https://vps")}, tunnel_port: 8443`, "tunnel_port"],
  ["seeds: [10.0.0.8:8080, 203.0.113.7:8080]", "seeds"],
])("a node with %s is refused, unless it has tls_enabled: false", async (network, key) => {
  expect(await refusedKeys(network, "")).toEqual([`network.${key}`]);
  expect(await refusedKeys(network, "tls_enabled: false")).toEqual([]);
});

test.each([
  "",
  "listen_host: 192.168.1.7, tunnel_port: 8443",
  'listen_host: "fd00::7"',
  "listen_host: 100.64.0.7",
  at("http://hub.corp.example"),
  at("http://hub-1.internal:8080"),
  at("http://hub-1:8080"),
  at("https://vps"),
  "seeds: [unknown.example:8080]",
])("a node with { %s } needs no certificate", async (network) => {
  expect(await refusedKeys(network, "")).toEqual([]);
});

test("a certificate allows a public address, but no plain tunnel_url", async () => {
  expect(await refusedKeys('listen_host: 203.0.113.7, seeds: ["http://vps"]', TLS)).toEqual([]);
  expect(await refusedKeys('tunnel_port: 8443, tunnel_url: "http://vps"', TLS)).toEqual(["network.tunnel_url"]);
});
