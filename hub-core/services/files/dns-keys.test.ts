import { expect, test } from "vitest";
import { writeSitesFile } from "./sites-export.ts";
import { parseSitesFile } from "./sites-file.ts";

const parse = (text: string): ReturnType<typeof parseSitesFile> =>
  parseSitesFile(text, {}, () => ({ ok: true, text: "<p>Down</p>" }));

const FILE = `
dns: { provider: rfc2136, server: "192.0.2.53:53", zone: Shop.Example., key_name: mpreg, secret: c2VjcmV0, ttl: 30s }
sites: [{ hosts: [files.shop.example], service: files, delivery: dns, fallback: "2001:DB8:0::9" }]
services: [{ name: files, check: /health, clusters: [{ id: one, endpoints: ["https://192.0.2.1"] }] }]
`;

test("a file with dns survives an export", () => {
  const read = parse(FILE);
  expect(read).toMatchObject({ value: { declaration: { dns: { ttl_ms: 30_000 } } } });
  expect(read.ok && parse(writeSitesFile(read.value.declaration))).toEqual(read);
});

test.each([
  ["delivery: dns", "$&, paths: [{ prefix: /a, service: files }]", "paths cannot work with delivery: dns"],
  ["delivery: dns", "$&, when_down: { page: down.html }", "when_down cannot work"],
  ["name: files", "$&, affinity: cookie", "affinity cannot work"],
  ["name: files", "$&, failover: single_active", "failover: single_active cannot work"],
  ["id: one", "$&, weight: 2", "weight cannot work"],
  ["check: /health,", "", "one has no check"],
  ["192.0.2.1", "files.shop.example", "DNS cannot lead to"],
  ["files.shop", "files.myshop", "outside dns.zone"],
  ["2001:DB8:0::9", "192.0.2", "an IP address or a host name"],
  ["key_name: mpreg,", "", "rfc2136 lacks key_name"],
  ["dns: {", "# {", "delivery needs a DNS provider"],
])("DNS-13: replacing %j with %j is refused: %s", (from, to, message) => {
  expect(JSON.stringify(parse(FILE.replace(from, to)))).toContain(message);
});

test.each(["2001:DB8:0::9", "192.0.2.1"])("a name instead of %s is refused only at the zone's apex", (address) => {
  const named = FILE.replace(address, "spare.example");
  expect(parse(named).ok).toBe(true);
  expect(JSON.stringify(parse(named.replace("files.shop", "shop")))).toContain("cannot be a CNAME");
});

test("a proxied host outside the zone is named, because its records are not kept", () => {
  const other = "sites: [{ hosts: [a.eu.shop.example, a.localhost, www.two.example], service: files }, ";
  const warnings = [expect.stringMatching(/^www.two.example: .* no DNS failover/)];
  expect(parse(FILE.replace("sites: [", other))).toMatchObject({ value: { warnings } });
});
