// biome-ignore-all lint/suspicious/noTemplateCurlyInString: that is the notation of variables in files.
import { expect, test } from "vitest";
import { parseFederationFile } from "../../hub-core/base/config/index.ts";
import { deployable } from "./deployable.ts";

const TWO = `
federation: { name: two }
regions:
  - { id: a, coordinates: { latitude: 0, longitude: 0 }, url: "https://a.acme.test" }
  - { id: b, coordinates: { latitude: 0, longitude: 9 } }
hubs:
  - { id: global-hub, region: a, hub_tier: global }
  - { id: regional-a, region: a, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-b, region: b, hub_tier: regional, parent_hub: global-hub }
`;
const read = (text: string) => deployable(text, "planet.yaml");

test("a region's own URL is kept; one without is where the platform puts it, once the subdomain is known", () => {
  const urls = (text: string) => read(text).bundled.regions.map(({ url }) => url);
  expect(urls(TWO)).toEqual(["https://a.acme.test", undefined]);
  expect(read(TWO).obstacles).toEqual([expect.stringMatching(/^the address of b: .*workers_subdomain/)]);
  const known = TWO.replace("name: two", "name: two, workers_subdomain: acme");
  expect(urls(known)).toEqual(["https://a.acme.test", "https://mpreg-b.acme.workers.dev"]);
  expect(read(known).obstacles).toEqual([]);
});

test.each([
  ["https://a.acme.test/edge", /needs its own host name/],
  ["https://a.example.com", /is a placeholder/],
  ["https://mpreg-a.example.workers.dev", /is a placeholder/],
  ["http://a.acme.test", /needs its own host name/],
  ["https://other.acme.workers.dev", /Cloudflare serves it at https:\/\/mpreg-a\./],
])("the address %s cannot be deployed", (url, why) => {
  expect(read(TWO.replace("https://a.acme.test", url)).obstacles.at(-1)).toMatch(why);
});

test("secrets are the federation's two keys, and whatever else the file takes from the environment", () => {
  expect(read(TWO).secrets).toEqual(["MPREG_PEER_KEY", "JWT_SECRET_KEY"]);
  const own = `${TWO}# not \${THIS}\nsecurity: { authentication: { secret_key: "\${OUR_KEY}" } }\n`;
  expect(read(own).secrets).toEqual(["MPREG_PEER_KEY", "OUR_KEY"]);
});

test("what is bundled has merged mappings, versions as they are written, and its variables", () => {
  const text = `${TWO.replace("&", "")}
security: { authentication: { secret_key: "\${OUR_KEY:?set it}", issuer: "\${ISSUER:-mine}" } }
routing: { splits: { checkout: [{ version: 1.10, share: 0.5 }] } }
gossip: { <<: { fanout: 4 }, interval: "\${INTERVAL:-1}" }
`;
  expect(read(text).secrets).toEqual(["MPREG_PEER_KEY", "OUR_KEY"]);
  expect(deployable(text, "planet.yaml", { ISSUER: "other" }).secrets).toEqual(["MPREG_PEER_KEY", "OUR_KEY", "ISSUER"]);
  expect(read(text).userKey).toBe("OUR_KEY");
  expect(read(text).bundled).toMatchObject({
    security: { authentication: { secret_key: "${OUR_KEY:?set it}" } },
    routing: { splits: { checkout: [{ version: "1.10" }] } },
    gossip: { fanout: 4, interval: "${INTERVAL:-1}" },
  });
  const parsed = parseFederationFile(JSON.stringify(read(text).bundled), { OUR_KEY: "k".repeat(32) });
  expect(parsed.ok && parsed.value.settings.gossip).toMatchObject({ fanout: 4, intervalMs: 1_000 });
});

test("a variable that is a number must be set to be checked", () => {
  const text = TWO.replace("latitude: 0", 'latitude: "${LATITUDE}"');
  expect(() => read(text)).toThrow("LATITUDE");
  expect(deployable(text, "planet.yaml", { LATITUDE: "12.5" }).federation.regions[0]?.coordinates.latitude).toBe(12.5);
});

test("a federation file with mistakes is not deployed", () => {
  expect(() => read("federation: { name: x }\nregions: []\nhubs: []\n")).toThrow(/^planet.yaml:2:\d+: /);
});

test("a secret written literally in the file is refused for deployment, and the error does not show it", () => {
  const key = "a key that stands in the file";
  for (const written of [
    `secret_key: ${key}`,
    `secret_key: "\${A}${key}"`,
    `secret_key: "\${A:-${key}}"`,
    `previous_secret_keys: [${key}]`,
  ]) {
    const keyed = () => read(`${TWO}security: { authentication: { ${written} } }\n`);
    expect(keyed).toThrow(/name a variable instead/);
    expect(keyed).not.toThrow(key);
  }
});

test("CONFIG-14: a federation without authentication is never deployed", () => {
  for (const url of ["", ', url: "http://127.0.0.1:8787"', ', url: "https://a.acme.test"']) {
    const open = TWO.replace(', url: "https://a.acme.test"', url).concat(
      "security: { authentication: { method: none } }\n",
    );
    expect(() => read(open)).toThrow(/^planet\.yaml:.*method none would let anyone/);
  }
});
