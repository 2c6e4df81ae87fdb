import { expect, test } from "vitest";
import { deployable } from "./deployable.ts";
import { openPathWarnings } from "./open-paths.ts";

const FEDERATION = `federation: { name: one }
regions: [{ id: eu, coordinates: { latitude: 0, longitude: 0 } }]
hubs: [{ id: g, region: eu, hub_tier: global }, { id: r, region: eu, hub_tier: regional, parent_hub: g }]`;

test.each([
  ["", true, /^$/],
  ["open: [/api/route, /proxy]", false, /^$/],
  ["open: [/proxy, /health]", true, /can reach your application.* to \[\/health\]/],
  ["open: [/health]", true, /^$/],
])("the warning for authorization { %s }, with sites: %s", (keys, hasSites, warning) => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { authorization: { ${keys} } }`, "my.yaml");
  expect(openPathWarnings(federation.settings.security, hasSites).join()).toMatch(warning);
});
