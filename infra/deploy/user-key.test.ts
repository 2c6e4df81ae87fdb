import { expect, test } from "vitest";
import { deployable } from "./deployable.ts";
import { userKeyIn } from "./user-key.ts";

const FILE = `federation: { name: a }
regions: [{ id: eu, coordinates: { latitude: 53, longitude: -6 } }]
hubs:
  - { id: top, region: eu, hub_tier: global }
  - { id: middle, region: eu, hub_tier: regional, parent_hub: top }
  - { id: local, region: eu, hub_tier: local, parent_hub: middle }
`;

test("CONFIG-34: a key in quotes is refused, unless the file names its variable", () => {
  const plain = deployable(FILE, "a.yaml");
  expect(userKeyIn(plain, { JWT_SECRET_KEY: "hush" })).toBe("hush");
  expect(() => userKeyIn(plain, { JWT_SECRET_KEY: '"hush"' })).toThrow(
    /^JWT_SECRET_KEY has quotes around its value: remove them$/,
  );
  const naming = deployable(`${FILE}security: { authentication: { secret_key: "\${KEY}" } }`, "a.yaml");
  expect(userKeyIn(naming, { KEY: '"hush"' })).toBe("hush");
});
