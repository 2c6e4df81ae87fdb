import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "smol-toml";
import { expect, test } from "vitest";
import { deployable } from "./deployable.ts";
import { hasOwnSettings, withOwnSettings } from "./own-settings.ts";
import { repositoryFiles } from "./repository-files.ts";
import { isWrittenByMpreg, renderWranglerToml } from "./wrangler-toml.ts";

const ROOT = join(import.meta.dirname, "../..");

test("what is checked in is what the default topology says: npx --no-install mpreg plan --write", () => {
  const source = "infra/topologies/planet.yaml";
  const written = repositoryFiles(deployable(readFileSync(join(ROOT, source), "utf8"), source));
  for (const [path, text] of Object.entries(written)) expect(readFileSync(join(ROOT, path), "utf8"), path).toBe(text);
});

/** Renders wrangler.toml for a federation with one region. */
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

test("plain wrangler updates running hubs at once, and a file without that setting does not count as edited", () => {
  const base = parse(rendered(""));
  expect(base).toHaveProperty("env.eu-west.durable_objects.code_update_strategy.mode", "immediate");
  const edited = parse(rendered("").replace(/^.*code_update_strategy.*$/m, ""));
  expect(hasOwnSettings({ base, edited })).toBe(false);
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

test("invocation logs and traces are off unless the federation file asks for them", () => {
  expect(parse(rendered("")).observability).toMatchObject({
    logs: { invocation_logs: false },
    traces: { enabled: false },
  });
  const exported =
    "observability: { logs: { otlp_destinations: [loki], persist: false }, traces: { otlp_destinations: [tempo] } }";
  expect(parse(rendered("", exported)).observability).toMatchObject({
    logs: { destinations: ["loki"], persist: false },
    traces: { enabled: true, head_sampling_rate: 0.01, destinations: ["tempo"] },
  });
  expect(() => rendered("", exported.replace("loki", '"https://loki.test"'))).toThrow(/not its URL/);
});

test("the user's settings survive a change of the federation file, and outdated ones do not", () => {
  const before = rendered(', url: "https://old.acme.test"');
  const after = rendered(', url: "https://new.acme.test"', "limits: { max_requests_per_client: 500 }");
  const rewritten = (edited: string, base = before) =>
    withOwnSettings(after, { base: parse(base), edited: parse(edited) });
  expect(rewritten(before)).toBe(after);
  const edited = `logpush = true\n${before}tail_consumers = [{ service = "tail" }]\n`
    .replace("routes = [", 'routes = ["acme.test/api/*", ')
    .replace("invocation_logs = false", 'invocation_logs = true\ndestinations = ["mine"]')
    .replace(/limit = \d+/, "limit = 7")
    .replace(/compatibility_date = ".*"/, 'compatibility_date = "2020-01-01"');
  const result = rewritten(edited);
  expect(parse(result)).toMatchObject({
    logpush: true,
    compatibility_date: parse(after).compatibility_date,
    observability: { logs: { invocation_logs: true, destinations: ["mine"] } },
    env: {
      "eu-west": {
        routes: ["acme.test/api/*", { pattern: "new.acme.test" }],
        tail_consumers: [{ service: "tail" }],
        ratelimits: [{ simple: { limit: 500 } }],
      },
    },
  });
  expect(isWrittenByMpreg(result)).toBe(true);
  expect(rewritten(result, after)).toBe(result);
});
