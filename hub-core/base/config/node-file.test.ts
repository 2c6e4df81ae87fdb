import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { ConfigError, Parsed } from "./config-error.ts";
import { formatError } from "./config-error.ts";
import { parseNodeFile } from "./node-file.ts";

const FILE = `node: { id: us-east-hub, region: us-east, hub_tier: regional, parent_hub: global-hub-001, coordinates: { latitude: 40.7, longitude: -74 } }
network: { listen_port: 8080, gossip_port: 8081, membership_port: 8082, consensus_port: 8083, max_connections_per_node: 10, connection_timeout: 30.0 }
gossip: { interval: 1.0, fanout: 3, strategy: hybrid, max_message_size: 65536, compression_enabled: true, batch_size: 10 }
membership: { probe_interval: 2.0, probe_timeout: 5.0, suspicion_timeout: 30.0 }
consensus: { threshold: 0.6, proposal_timeout: 10.0 }
monitoring: { metrics_enabled: true, metrics_port: 9090, health_check_interval: 30.0 }
limits: { max_graph_cache_size: 1000, max_gossip_messages: 10000, max_consensus_proposals: 100, cleanup_interval: 300.0 }
security:
  tls_enabled: true
  authentication: { method: jwt, secret_key: "\${JWT_SECRET_KEY}", token_expiry: 3600, issuer: mpreg-federation }
  authorization: { rbac_enabled: true, admin_roles: [federation_admin], operator_roles: [federation_operator] }
`;
const ENV = { JWT_SECRET_KEY: "correct horse battery staple" };

function errorsOf(parsed: Parsed<unknown>): readonly ConfigError[] {
  return parsed.ok ? [] : parsed.errors;
}

function broken(from: string, to: string, env: Record<string, string> = ENV): readonly ConfigError[] {
  expect(FILE).toContain(from);
  return errorsOf(parseNodeFile(FILE.replace(from, to), env));
}

test("CONFIG-6: the documented node file parses, and omitted keys get their defaults", () => {
  const parsed = parseNodeFile(FILE, ENV);
  expect(errorsOf(parsed)).toEqual([]);
  if (!parsed.ok) return;
  expect(parsed.value.hub).toEqual({
    hubId: "us-east-hub",
    tier: "regional",
    region: "us-east",
    coordinates: { latitude: 40.7, longitude: -74 },
    parent: "global-hub-001",
    address: "http://127.0.0.1:8080",
  });
  expect(parsed.value.ports).toEqual({ listen: 8080, gossip: 8081, membership: 8082, consensus: 8083, metrics: 9090 });
  expect(parsed.value.settings.membership).toMatchObject({ probeIntervalMs: 2_000, suspicionTimeoutMs: 30_000 });
  expect(parsed.value.settings.limits).toMatchObject({ maxRegionalHubs: 10, maxChildHubs: 20, maxClusters: 100 });
  expect(parsed.value.settings.security.secretKey).toBe(ENV.JWT_SECRET_KEY);
});

test("CONFIG-1: an unknown key names its line, the nearest known key and where it stands", () => {
  const [error] = broken("fanout: 3", "fanuot: 3");
  expect(error).toMatchObject({ line: 3, column: 26, path: "gossip.fanuot", value: "fanuot", nearest: "fanout" });
  expect(error && formatError(error, "f.yaml")).toBe(
    'f.yaml:3:26: unknown key "fanuot" in gossip (did you mean fanout?)',
  );
});

test("CONFIG-2: a wrong type names the line, the value and the type", () => {
  const [error] = broken("probe_interval: 2.0", "probe_interval: fast");
  expect(error).toMatchObject({ line: 4, path: "membership.probe_interval", value: '"fast"', expected: "a number" });
});

test("CONFIG-2: a value out of range names the whole range", () => {
  const [error] = broken("latitude: 40.7", "latitude: 140.7");
  expect(error).toMatchObject({ line: 1, path: "node.coordinates.latitude", value: "140.7" });
  expect(error?.expected).toBe("at most 90 (from -90 to 90)");
});

test("CONFIG-2: a limit of fewer than two links is refused", () => {
  const [error] = broken("max_connections_per_node: 10", "max_connections_per_node: 1");
  expect(error).toMatchObject({
    line: 2,
    path: "network.max_connections_per_node",
    expected: "at least 2 (from 2 to 1000)",
  });
});

test("CONFIG-2: a word outside the list names the list and the nearest of it", () => {
  const [error] = broken("strategy: hybrid", "strategy: hybird");
  expect(error).toMatchObject({
    line: 3,
    nearest: "hybrid",
    expected: "one of random, proximity, topology_aware, hybrid",
  });
});

test("CONFIG-2: a missing section names what it holds", () => {
  const [error] = errorsOf(parseNodeFile("gossip: { fanout: 3 }\n", {}));
  expect(error?.path).toBe("node");
  expect(error?.message).toContain("node is missing, expected a mapping of id, region, hub_tier");
});

test("CONFIG-3: a variable that is not set is an error that names it", () => {
  const [error] = broken("fanout: 3", "fanout: 3", {});
  expect(error).toMatchObject({ line: 10, path: "security.authentication.secret_key", value: `\${JWT_SECRET_KEY}` });
  expect(error?.message).toContain("JWT_SECRET_KEY");
});

test("CONFIG-3: a filled-in value takes the type that its key wants", () => {
  const text = FILE.replace("listen_port: 8080", `listen_port: "\${PORT}"`).replace(
    "metrics_enabled: true",
    `metrics_enabled: "\${M}"`,
  );
  const parsed = parseNodeFile(text, { ...ENV, PORT: "9999", M: "false" });
  expect(parsed.ok && parsed.value.ports).toMatchObject({ listen: 9999, metrics: null });
  const numeric = parseNodeFile(FILE, { JWT_SECRET_KEY: "12345678901234567890" });
  expect(numeric.ok && numeric.value.settings.security.secretKey).toBe("12345678901234567890");
});

test("CONFIG-4: variables override the file and flags override both", () => {
  const env = {
    ...ENV,
    MPREG_NODE_ID: "from-env",
    MPREG_REGION: "eu-west",
    MPREG_MAX_CLUSTERS: "7",
    MPREG_METRICS_ENABLED: "false",
  };
  const parsed = parseNodeFile(FILE, env, { nodeId: "from-flag" });
  expect(parsed.ok && parsed.value.hub).toMatchObject({ hubId: "from-flag", region: "eu-west" });
  expect(parsed.ok && parsed.value.settings.limits.maxClusters).toBe(7);
  expect(parsed.ok && parsed.value.ports.metrics).toBeNull();
});

test("CONFIG-4: overrides take any letter case, spaces around them, and the usual words for on and off", () => {
  const env = { ...ENV, MPREG_LOG_LEVEL: " WARN", MPREG_METRICS_ENABLED: "Off", MPREG_NODE_ID: "from-env\n" };
  const parsed = parseNodeFile(FILE, env, { hubTier: "Regional", logLevel: "DEBUG", listenPort: " 9999 " });
  expect(parsed.ok && parsed.value.hub).toMatchObject({ hubId: "from-env", tier: "regional" });
  expect(parsed.ok && parsed.value.settings.monitoring.logLevel).toBe("debug");
  expect(parsed.ok && parsed.value.ports).toMatchObject({ listen: 9999, metrics: null });
  const byVariable = parseNodeFile(FILE, env);
  expect(byVariable.ok && byVariable.value.settings.monitoring.logLevel).toBe("warn");
});

test("CONFIG-4: an override that is wrong is blamed on the variable or flag, not on a line", () => {
  const [error] = errorsOf(parseNodeFile(FILE, ENV, { hubTier: "regionl" }));
  expect(error).toMatchObject({ line: null, path: "node.hub_tier", nearest: "regional" });
  expect(error?.message).toMatch(/^--hub-tier: /);
});

test("CONFIG-5: no error shows a secret", () => {
  const secret = "hunter2hunter2";
  const texts = [
    FILE.replace(`"\${JWT_SECRET_KEY}"`, `[${secret}]`),
    FILE.replace(`"\${JWT_SECRET_KEY}"`, secret.slice(0, 9)),
    FILE.replace(`"\${JWT_SECRET_KEY}"`, `"${secret}`),
    FILE.replace("issuer: mpreg-federation", `issuer: ["\${JWT_SECRET_KEY}"]`),
    FILE.replace("fanout: 3", `fanout: "\${JWT_SECRET_KEY}"`),
  ];
  for (const text of texts) {
    const errors = errorsOf(parseNodeFile(text, { JWT_SECRET_KEY: secret }));
    expect(errors.length).toBeGreaterThan(0);
    expect(JSON.stringify(errors)).not.toContain(secret.slice(0, 9));
  }
});

test("CONFIG-7: a regional hub without a parent is told how to name one", () => {
  const [error] = broken(" parent_hub: global-hub-001,", "");
  expect(error).toMatchObject({ line: 1, path: "node.parent_hub", value: "nothing" });
  expect(error?.message).toContain("--parent-hub");
});

test("CONFIG-12: a port used twice names both keys", () => {
  const [error] = broken("gossip_port: 8081", "gossip_port: 8080");
  expect(error).toMatchObject({ line: 2, path: "network.gossip_port" });
  expect(error?.message).toContain("network.listen_port");
});

test.each([
  ["strategies: [{ prefix: a/, strategy: merge }, { prefix: a/, strategy: multi_value }]", "given twice"],
  ["strategies: [{ prefix: a/, strategy: merge }, { prefix: a/b/, strategy: merge }]", 'overlaps "a/"'],
  ["strategies: [{ prefix: a/b/, strategy: merge }, { prefix: a/, strategy: merge }]", 'overlaps "a/b/"'],
])("CONFIG-24: %s gives a key two strategies, and is refused", (written, why) => {
  const [error] = errorsOf(parseNodeFile(`${FILE}\nstate: { ${written} }\n`, ENV));
  expect(error).toMatchObject({ path: "state.strategies[1].prefix" });
  expect(error?.message).toContain(why);
});

test("CONFIG-24: conflict strategies, the clock bound and the number of keys are read", () => {
  const written = "strategies: [{ prefix: a/, strategy: merge }, { prefix: b/, strategy: consensus_required }]";
  const parsed = parseNodeFile(`${FILE}\nstate: { ${written}, max_clock_skew: 2.5, max_keys: 50 }\n`, ENV);
  expect(parsed.ok && parsed.value.settings.state).toEqual({
    strategies: [
      { prefix: "a/", strategy: "merge" },
      { prefix: "b/", strategy: "consensus_required" },
    ],
    maxClockSkewMs: 2_500,
    maxKeys: 50,
  });
});

test("CONFIG-27: credentials with a wildcard origin are refused, and so is an origin with a path", () => {
  const withCors = (cors: string) => parseNodeFile(FILE.replace("security:", `security:\n  cors: { ${cors} }`), ENV);
  expect(errorsOf(withCors('allowed_origins: ["*"], allow_credentials: true'))).toMatchObject([
    { path: "security.cors.allow_credentials" },
  ]);
  expect(errorsOf(withCors('allowed_origins: ["https://app.example/x"]'))).toMatchObject([
    { path: "security.cors.allowed_origins[0]" },
  ]);
  const parsed = withCors('allowed_origins: ["https://app.example"], allow_credentials: true, max_age: 60');
  expect(parsed.ok && parsed.value.settings.security.cors).toEqual({
    allowedOrigins: ["https://app.example"],
    allowCredentials: true,
    maxAgeMs: 60_000,
  });
});

test("CONFIG-27: origins are kept as browsers send them", () => {
  const origins = [
    "https://App.Example.com",
    "https://b.example.com:443/",
    "HTTP://c.example:80",
    "http://d.example:8080",
  ];
  const parsed = parseNodeFile(`${FILE}  cors: { allowed_origins: ${JSON.stringify(origins)} }\n`, ENV);
  expect(parsed.ok && parsed.value.settings.security.cors?.allowedOrigins).toEqual([
    "https://app.example.com",
    "https://b.example.com",
    "http://c.example",
    "http://d.example:8080",
  ]);
});

test("CONFIG-13: a suspicion shorter than the probe time-out is refused", () => {
  const errors = broken("suspicion_timeout: 30.0", "suspicion_timeout: 3.0");
  expect(errors.map((error) => error.path)).toEqual(["membership.suspicion_timeout"]);
});

test("CONFIG-13: more than ten open probes are refused", () => {
  const errors = broken("probe_interval: 2.0, probe_timeout: 5.0", "probe_interval: 0.4, probe_timeout: 5.0");
  expect(errors.map((error) => error.path)).toEqual(["membership.probe_timeout"]);
});

test("CONFIG-14: authentication none is refused on any address but loopback", () => {
  const none = FILE.replace("method: jwt", "method: none");
  expect(parseNodeFile(none, ENV).ok).toBe(true);
  const open = none
    .replace("tls_enabled: true", "tls_enabled: false")
    .replace("listen_port: 8080", "listen_host: 10.0.0.7, listen_port: 8080");
  expect(errorsOf(parseNodeFile(open, ENV))).toMatchObject([{ line: 10, path: "security.authentication.method" }]);
  const behind = none.replace("listen_port: 8080", "advertise_url: https://hub.example, listen_port: 8080");
  expect(errorsOf(parseNodeFile(behind, ENV))).toMatchObject([{ line: 10, path: "security.authentication.method" }]);
});

const X = "A".repeat(43);

test.each([
  ["a private key", `jwks: { keys: [{ kty: OKP, crv: Ed25519, x: ${X}, d: ${X} }] }`, "jwks.keys[0]"],
  ["a secret", `jwks: { keys: [{ kty: oct, k: ${X} }] }`, "jwks.keys[0]"],
  ["a short RSA key", `jwks: { keys: [{ kty: RSA, n: ${"B".repeat(171)}, e: AQAB }] }`, "jwks.keys[0].n"],
  [
    "an algorithm that tokens may not have",
    `jwks: { keys: [{ kty: EC, crv: P-256, alg: ES512, x: ${X}, y: ${X} }] }`,
    "jwks.keys[0].alg",
  ],
  ["a plain address", "jwks_url: http://issuer.example/keys", "jwks_url"],
  [
    "two sources",
    `jwks_url: https://i.example/keys, jwks: { keys: [{ kty: OKP, crv: Ed25519, x: ${X} }] }`,
    "jwks_url",
  ],
])("CONFIG-26: %s is refused as an issuer's key, and the error does not show the key", (_, written, path) => {
  const errors = broken("method: jwt", `method: jwt, ${written}`);
  expect(errors.map((error) => error.path)).toEqual([`security.authentication.${path}`]);
  expect(JSON.stringify(errors)).not.toContain(X);
});

test("CONFIG-26: an issuer's keys are accepted, and only their public fields are kept", () => {
  const jwks = `jwks: { keys: [{ kid: a, kty: OKP, crv: Ed25519, x: ${X}, x5t: extra }] }`;
  const parsed = parseNodeFile(FILE.replace("method: jwt", `method: jwt, audience: mpreg, ${jwks}`), ENV);
  expect(parsed.ok && parsed.value.settings.security).toMatchObject({
    audience: "mpreg",
    jwks: { keys: [{ kid: "a", kty: "OKP", crv: "Ed25519", x: X }] },
  });
});

test("CONFIG-26: an issuer's keys for encryption are left out, and one key is a set of one", () => {
  const encryption = ["use: enc, alg: RSA-OAEP", "alg: RSA-OAEP-256"].map(
    (how) => `{ kty: RSA, n: AQ, e: AQAB, ${how} }`,
  );
  const jwks = (...keys: string[]) => FILE.replace("method: jwt", `method: jwt, jwks: { keys: [${keys.join(", ")}] }`);
  const parsed = parseNodeFile(jwks(...encryption, `{ kty: OKP, crv: Ed25519, x: ${X}, use: sig }`), ENV);
  expect(parsed.ok && parsed.value.settings.security.jwks?.keys).toEqual([
    { kty: "OKP", crv: "Ed25519", x: X, use: "sig" },
  ]);
  for (const bare of [`{ kty: OKP, crv: Ed25519, x: ${X} }`, `[{ kty: OKP, crv: Ed25519, x: ${X} }]`]) {
    const single = parseNodeFile(FILE.replace("method: jwt", `method: jwt, jwks: ${bare}`), ENV);
    expect(single.ok && single.value.settings.security.jwks?.keys).toMatchObject([{ x: X }]);
  }
  expect(errorsOf(parseNodeFile(jwks(...encryption), ENV))).toMatchObject([
    { path: "security.authentication.jwks.keys", expected: expect.stringContaining("a key that signs tokens") },
  ]);
  const hidden = `{ kty: RSA, n: AQ, e: AQAB, d: ${X}, use: enc }`;
  expect(errorsOf(parseNodeFile(jwks(hidden), ENV))[0]?.expected).toContain("a public key");
});

test("CONFIG-21: a variable that is not set hides no other mistake, of one value or between two", () => {
  const text = FILE.replace("fanout: 3", "fanout: three").replace("gossip_port: 8081", "gossip_port: 8080");
  expect(errorsOf(parseNodeFile(text, {})).map((error) => error.path)).toEqual([
    "network.gossip_port",
    "gossip.fanout",
    "security.authentication.secret_key",
  ]);
});

test("CONFIG-21: an invalid duration causes no contradictions and does not hide others", () => {
  const slow = FILE.replace("suspicion_timeout: 30.0", "suspicion_timeout: 3.0");
  const paths = (text: string) => errorsOf(parseNodeFile(text, ENV)).map((error) => error.path);
  expect(paths(slow.replace("probe_timeout: 5.0", "probe_timeout: soon"))).toEqual(["membership.probe_timeout"]);
  expect(paths(slow.replace("fanout: 3", "fanout: three"))).toEqual(["gossip.fanout", "membership.suspicion_timeout"]);
});

test("CONFIG-17: invalid YAML gives only a syntax error with its line", () => {
  const errors = errorsOf(parseNodeFile("node: { id: a\ngossip: [", ENV));
  expect(errors.length).toBeGreaterThan(0);
  expect(errors.every((error) => error.message.startsWith("not valid YAML"))).toBe(true);
  expect(errorsOf(parseNodeFile("a: b\n".repeat(300_000), ENV))).toHaveLength(1);
});

test("CONFIG-17: whatever the text, it is answered with a value or with errors that have a message", async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.string(), fc.json(), fc.constantFrom("- a", "node:", "null", "[]", "&a [*a]")), (text) => {
      const parsed = parseNodeFile(text, {});
      if (!parsed.ok) expect(parsed.errors.every((error) => error.message.length > 0)).toBe(true);
      expect(parsed.ok || parsed.errors.length > 0).toBe(true);
    }),
  );
});

const NODE = "node: { id: g, region: r, hub_tier: global, coordinates: { latitude: 1, longitude: 2 } }\n";
const TLS = "security: { tls_enabled: true, cert_file: c.pem, key_file: k.pem, ca_file: ca.pem }\n";

test("a node with a certificate advertises HTTPS, and uses it for seeds without a scheme", () => {
  const network = 'network: { listen_host: a.test, seeds: [b.test:8081, "c=http://c.test/"] }';
  expect(parseNodeFile(NODE + TLS + network, {})).toMatchObject({
    value: {
      hub: { address: "https://a.test:8080" },
      tls: { keyPair: { cert: "c.pem", key: "k.pem" }, ca: "ca.pem" },
      seeds: [
        { hubId: null, url: "https://b.test:8081" },
        { hubId: "c", url: "http://c.test" },
      ],
      warnings: [],
    },
  });
});

test("variables name the listen address and the seeds", () => {
  const env = { MPREG_LISTEN_HOST: "fd00::1", MPREG_SEEDS: "[fd00::2]:8080, b.test:443" };
  expect(parseNodeFile(NODE, env)).toMatchObject({
    value: {
      hub: { address: "http://[fd00::1]:8080" },
      seeds: [{ url: "http://[fd00::2]:8080" }, { url: "https://b.test" }],
    },
  });
});

test.each([
  ["security: { tls_enabled: true, cert_file: c.pem }", "needs security.key_file"],
  ["security: { cert_file: c.pem, key_file: k.pem }", "would serve plain HTTP"],
  [
    "security: { tls_enabled: true }\nnetwork: { listen_host: a.test }",
    "needs security.cert_file and security.key_file",
  ],
  [`${TLS}network: { advertise_url: "http://a.test" }`, "must begin with https://"],
  ["network: { seeds: [a.test] }", "expected an address as in hub.example.com:8080"],
  ['network: { seeds: ["ftp://a.test"] }', "expected an address"],
])("%j is refused: %s", (sections, message) => {
  expect(errorsOf(parseNodeFile(NODE + sections, {}))).toMatchObject([{ message: expect.stringContaining(message) }]);
});

test("keys that have no effect are accepted with a warning", () => {
  const sections = "network: { tcp_nodelay: false, tcp_keepalive: true }\nsecurity: { ca_file: ca.pem }";
  expect(parseNodeFile(NODE + sections, {})).toMatchObject({
    value: {
      tls: { ca: null },
      warnings: [
        expect.stringContaining("network.tcp_nodelay"),
        expect.stringContaining("security.ca_file has no effect"),
      ],
    },
  });
});

test("a fixed word is accepted in any letter case", () => {
  expect(parseNodeFile(`${NODE}proxy: { hedge_after: P95 }`, { MPREG_LOG_LEVEL: "WARN" })).toMatchObject({
    value: { settings: { proxy: { hedgeAfter: "p95" }, monitoring: { logLevel: "warn" } } },
  });
});
