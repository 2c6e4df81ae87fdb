// biome-ignore-all lint/suspicious/noTemplateCurlyInString: that is the notation of variables in files.
import { expect, test } from "vitest";
import { parseClusterFile } from "../../services/files/cluster-file.ts";
import { parseFederationFile } from "./federation-file.ts";
import { parseNodeFile } from "./node-file.ts";

const NODE = "node: { id: a, region: r, hub_tier: global, coordinates: { latitude: 39, longitude: -77.5 } }\n";
const KEY = "0123456789abcdef0123456789abcdef";

function node(more: string, env: Record<string, string> = {}) {
  const parsed = parseNodeFile(NODE + more, env);
  if (parsed.ok) return parsed.value;
  throw new Error(parsed.errors.map(({ message }) => message).join("\n"));
}
const settings = (more: string, env: Record<string, string> = {}) => node(more, env).settings;

test("CONFIG-32: numbers in quotes, with underscores or with a unit are numbers", () => {
  expect(node('network: { listen_port: "18700" }').ports.listen).toBe(18_700);
  expect(node("network: { listen_port: 18_700 }").ports.listen).toBe(18_700);
  expect(node("network: { listen_port: 018700 }").ports.listen).toBe(18_700);
  const { gossip, proxy, limits } = settings(
    "gossip: { interval: 500ms, coalesce_ms: 0.1s, max_message_size: 64 KiB }\nproxy: { timeout: 1.5m, hedge_after: 20ms }\nlimits: { cleanup_interval: 1h }",
  );
  expect(gossip).toMatchObject({ intervalMs: 500, coalesceMs: 100, maxMessageBytes: 65_536 });
  expect(proxy).toMatchObject({ timeoutMs: 90_000, hedgeAfter: 20 });
  expect(limits.cleanupIntervalMs).toBe(3_600_000);
});

test("CONFIG-32: a KB has 1,000 bytes, and an unknown unit is refused with what is expected", () => {
  expect(settings("gossip: { max_message_size: 64.1 kB }").gossip.maxMessageBytes).toBe(64_100);
  expect(() => node("gossip: { max_message_size: 64Kbit }")).toThrow(
    'gossip.max_message_size is "64Kbit", expected a number of bytes',
  );
  expect(() => node("proxy: { timeout: 5 minutes }")).toThrow("expected a number of seconds");
});

test("CONFIG-32: full-width digits are refused", () => {
  expect(() => node("proxy: { timeout: ３０ }")).toThrow('proxy.timeout is "３０", expected a number');
});

test("CONFIG-32: words for on and off, and options in any spelling, are taken", () => {
  const { monitoring, gossip } = settings(
    'monitoring: { metrics_enabled: no, log_level: INFO }\ngossip: { compression_enabled: "off", strategy: Topology-Aware }',
  );
  expect([monitoring.metricsEnabled, monitoring.logLevel]).toEqual([false, "info"]);
  expect([gossip.compression, gossip.strategy]).toEqual([false, "topology_aware"]);
});

test("CONFIG-32: a version or an id that looks like a number stays as it is written", () => {
  const text = `cluster: { id: 007, place: Nairobi, endpoints: ["http://127.0.0.1:1"] }
services: [{ name: checkout, version: 1.10, tags: [1.0, on, null, 2026-12-24] }]`;
  const parsed = parseClusterFile(text.replace("null, ", ""), {});
  expect(parsed.ok && parsed.value.registration).toMatchObject({
    cluster_id: "007",
    services: [{ version: "1.10", tags: ["1.0", "on", "2026-12-24"] }],
  });
  for (const version of ["blue", "3f9a2c1", "1.2.3.4"])
    expect(
      settings(`routing: { splits: { web: [{ version: ${version}, share: 0.1 }] } }`).routing.splits,
    ).toMatchObject({ web: [{ version }] });
  const split = settings("routing: { splits: { checkout: [{ version: 1.20, share: 0.1 }] } }").routing.splits;
  expect(split.checkout).toMatchObject([{ version: "1.20" }]);
});

test("CONFIG-32: an empty section or value counts as absent", () => {
  expect(settings("limits:\n  # max_clusters: 5\nproxy: { timeout: ~ }\n")).toEqual(settings(""));
  expect(() => node("limit:\n")).toThrow('unknown key "limit"');
});

test("CONFIG-32: lists and mappings come out of variables as JSON, or with commas", () => {
  const cors = 'security: { cors: { allowed_origins: "${ORIGINS}" } }';
  const origins = ["https://a.example", "https://b.example"];
  for (const ORIGINS of [origins.join(", "), JSON.stringify(origins)])
    expect(settings(cors, { ORIGINS }).security.cors?.allowedOrigins).toEqual(origins);
  const jwks = { keys: [{ kty: "OKP", crv: "Ed25519", x: "A".repeat(43) }] };
  const { security } = settings('security: { authentication: { jwks: "${JWKS}" } }', { JWKS: JSON.stringify(jwks) });
  expect(security.jwks).toEqual(jwks);
});

test("CONFIG-32: one value where a list belongs is one error", () => {
  const text = "cluster: { id: a, endpoints: http://127.0.0.1:18900 }\nservices: [{ name: b }]\n";
  const parsed = parseClusterFile(text, {});
  expect(!parsed.ok && parsed.errors.map(({ message }) => message)).toEqual([
    'cluster.endpoints is "http://127.0.0.1:18900", expected a list',
  ]);
});

test("CONFIG-33: keys of mappings that are merged count, and the mapping's own come first", () => {
  const text = `federation: { name: smallest }
regions: [{ id: eu, coordinates: { latitude: 53.35, longitude: -6.26 } }]
hubs:
  - { id: global-hub, region: eu, hub_tier: global }
  - &regional { id: regional-eu, region: eu, hub_tier: regional, parent_hub: global-hub }
  - { <<: *regional, id: local-eu-01, hub_tier: local, parent_hub: regional-eu }
  - { <<: [{ id: local-eu-02 }, *regional], hub_tier: local, parent_hub: regional-eu }
`;
  const parsed = parseFederationFile(text, {});
  expect(parsed.ok && parsed.value.hubs.map(({ id, region, tier, parent }) => [id, region, tier, parent])).toEqual([
    ["global-hub", "eu", "global", null],
    ["regional-eu", "eu", "regional", "global-hub"],
    ["local-eu-01", "eu", "local", "regional-eu"],
    ["local-eu-02", "eu", "local", "regional-eu"],
  ]);
  const wrong = parseFederationFile(
    text.replace("region: eu, hub_tier: regional", "region: us, hub_tier: regional"),
    {},
  );
  expect(!wrong.ok && wrong.errors.map(({ line }) => line)).toContain(5);
});

test("CONFIG-34: padding around a secret, name or URL is removed, and invalid characters inside are reported", () => {
  const { security } = settings(
    `security:\n  authentication:\n    secret_key: |\n      ${KEY}\n    issuer: “acme”\n    jwks_url: " https://a.example/keys\u200B"\n`,
  );
  expect(security).toMatchObject({ secretKey: KEY, issuer: "acme", jwksUrl: "https://a.example/keys" });
  expect(() => node("security: { authentication: { issuer: ac\u200Bme } }")).toThrow(
    "security.authentication.issuer contains the invisible character U+200B at character 3",
  );
});

test("CONFIG-34: a key as earlier releases read it is a previous key, unless a variable was left in it", () => {
  const keys = (secret: string, env = {}) => {
    const { security } = settings(`security: { authentication: { secret_key: ${secret} } }`, env);
    return [security.secretKey, ...security.previousSecretKeys];
  };
  expect(keys(`"${KEY}\\n"`)).toEqual([KEY, `${KEY}\n`]);
  expect(keys('"${K}"', { K: `${KEY}\n` })).toEqual([KEY, `${KEY}\n`]);
  expect(keys(`"a$$b${KEY}"`)).toEqual([`a$$b${KEY}`]);
  expect(keys('"${K:?set it}"', { K: KEY })).toEqual([KEY]);
  expect(keys(KEY)).toEqual([KEY]);
});
