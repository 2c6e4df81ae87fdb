import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { deployable } from "./deployable.ts";
import { repositoryFiles } from "./repository-files.ts";
import { isWrittenByMpreg, renderWranglerToml } from "./wrangler-toml.ts";

const ROOT = join(import.meta.dirname, "../..");

test("what is checked in is what the default topology says: npx --no-install mpreg plan --write", () => {
  const source = "infra/topologies/planet.yaml";
  const written = repositoryFiles(deployable(readFileSync(join(ROOT, source), "utf8"), source));
  for (const [path, text] of Object.entries(written)) expect(readFileSync(join(ROOT, path), "utf8"), path).toBe(text);
});

/** Of a federation of one region. */
function rendered(region: string, more = ""): string {
  const text = `
federation: { name: one, workers_subdomain: acme }
regions:
  - { id: eu-west, coordinates: { latitude: 0, longitude: 0 }${region} }
hubs:
  - { id: global-hub, region: eu-west, hub_tier: global }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
${more}`;
  return renderWranglerToml(deployable(text, "my.yaml"), { directory: ROOT, federation: "federation.json" });
}

test("a host name of one's own is bound to the region's script, and the platform's is not offered beside it", () => {
  const own = rendered(', url: "https://eu.example.com"');
  expect(own).toContain('routes = [{ pattern = "eu.example.com", custom_domain = true }]');
  expect(own).toContain("workers_dev = false");
  expect(rendered("")).toContain("workers_dev = true");
});

test("the platform counts a client's requests up to the limit of the federation file", () => {
  expect(rendered("", "limits: { max_requests_per_client: 500 }\n")).toContain("simple = { limit = 500, period = 10 }");
});

test.each([
  ["# Written by `npx --no-install mpreg plan --write` from a.yaml", true],
  ["# Written by `npx mpreg plan --write` from a.yaml", true],
  ['name = "mpreg"', false],
])("%s marks a generated file: %s", (toml, expected) => {
  expect(isWrittenByMpreg(toml)).toBe(expected);
});
