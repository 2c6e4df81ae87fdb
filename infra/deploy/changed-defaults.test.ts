import { expect, test } from "vitest";
import type { ActiveService } from "../../hub-core/services/active/answers.ts";
import { changedDefaults } from "./changed-defaults.ts";
import { deployable } from "./deployable.ts";

const FEDERATION = `federation: { name: one }
regions: [{ id: eu, coordinates: { latitude: 0, longitude: 0 } }]
hubs: [{ id: g, region: eu, hub_tier: global }, { id: r, region: eu, hub_tier: regional, parent_hub: g }]`;
const KEYS = "jwks_url: https://login.example/keys";
const CLOSED = "authorization: { open: [/health] }";
const [PATHS, AUDIENCE] = ["security.authorization.open", "security.authentication.audience"];

test.each([
  ["", ["0.6.0"], [PATHS]],
  ["", ["0.7.0", "0.6.0"], [PATHS]],
  ["", ["0.7.0", "0.10.0"], []],
  ["", [], []],
  [CLOSED, ["0.6.0"], []],
  [`authentication: { ${KEYS} }`, ["0.6.0"], [PATHS, AUDIENCE]],
  [`authentication: { ${KEYS}, audience: shop }, ${CLOSED}`, ["0.6.0"], []],
])("an update with security { %s } from %j names %j", (security, running, keys) => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { ${security} }`, "my.yaml");
  expect(changedDefaults(federation, { versions: running })).toEqual(keys.map((key) => expect.stringContaining(key)));
});

test("an update names the readmission only if a running service has a promotion", () => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { ${CLOSED} }`, "my.yaml");
  const named = (promotion: object | null) =>
    changedDefaults(federation, { versions: ["0.6.0"], active: [{ promotion } as ActiveService] });
  expect([named({ type: "agent" }), named(null)]).toEqual([[expect.stringContaining("readmit")], []]);
});
