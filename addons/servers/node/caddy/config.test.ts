import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { onlyEssentials, servingConfig } from "./config.ts";

test.each([
  ["2.6.2", ["ask"]],
  ["(devel)", ["ask"]],
  ["v2.11.4", ["read_timeout", "read_timeout", "ask"]],
  ["v2.11.6", ["read_idle_timeout", "read_idle_timeout", "ask"]],
  ["v2.11.10", ["read_idle_timeout", "read_idle_timeout", "permission"]],
])("of the keys that depend on its version, Caddy %s gets %j", (version, keys) => {
  const config = servingConfig({ httpPort: 80, httpsPort: 443, trustedProxies: [] }, "http://keeper", version);
  expect(JSON.stringify(config).match(/(?<=")(ask|permission|read_timeout|read_idle_timeout)(?=":)/g)).toEqual(keys);
});

test("an update from 0.6.0 does not restart Caddy", () => {
  const config = servingConfig({ httpPort: 80, httpsPort: 443, trustedProxies: [] }, "http://keeper", "v2.11.2");
  expect(hash("sha1", JSON.stringify(config, onlyEssentials))).toBe("9bd3f3f0db886f363ae9960f658ecfdf4989d784");
});
