import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { sharedScriptOf } from "../../hub-core/base/config/index.ts";
import { expectedUsage } from "./bill/expected-bill.ts";
import { deployable } from "./deployable.ts";
import { type DeployableSites, deployableSites, readDeployableSites } from "./deployable-sites.ts";

const { federation } = deployable(
  `
federation: { name: one }
regions: [{ id: eu, coordinates: { latitude: 0, longitude: 0 }, url: "https://eu.edges.test" }]
hubs:
  - { id: g, region: eu, hub_tier: global }
  - { id: r, region: eu, hub_tier: regional, parent_hub: g }`,
  "my.yaml",
);

async function read(hosts: readonly string[], endpoint = "https://a.origin.test", more = {}): Promise<DeployableSites> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-sites-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const services = [{ name: "web", clusters: [{ id: "a", region: "eu", endpoints: [endpoint] }], ...more }];
  await writeFile(join(directory, "sites.yaml"), JSON.stringify({ sites: [{ hosts, service: "web" }], services }));
  return readDeployableSites([join(directory, "sites.yaml")], federation);
}

test("secrets of headers need not be set, but the variable of a host must be", async () => {
  const secrets = {
    request_headers: { "x-key": `\${UNSET_A}` },
    check: { path: "/", headers: { authorization: `Bearer \${UNSET_B:?ask the team}` } },
  };
  expect(await read(["WWW.Shop.test."], undefined, secrets)).toEqual({
    script: "mpreg-sites-one",
    declarations: [expect.anything()],
    direct: [],
    routed: [],
    hasSingleActive: false,
    hosts: ["www.shop.test"],
    clusterHosts: ["a.origin.test"],
    obstacles: [],
    warnings: [],
  });
  await expect(read([`\${UNSET_HOST}`], undefined, secrets)).rejects.toThrow("environment variable UNSET_HOST");
});

test.each<[object, number]>([
  [{}, 0],
  // Checks run at the beat before they are due: after 27 s, and after 9 s.
  [{ check: "/" }, 96_000],
  [{ check: { path: "/", interval: "10s" } }, 288_000],
])("with host_header and %j, checks add %i billed requests a month", async (more, expected) => {
  const { routed } = await read(["shop.test"], undefined, { host_header: "site", ...more });
  const billed = (relayedChecks: readonly (number | null)[] = []): number =>
    expectedUsage(federation, "economy", { rps: 0, scrapeInterval: 0, relayedChecks }).edge_requests ?? 0;
  expect(billed(routed[0]?.checkIntervals) - billed()).toBeCloseTo(expected);
});

test.each([
  ["shop.localhost", "one of your Cloudflare zones"],
  ["*.shop.example", "one of your Cloudflare zones"],
  ["shop.acme.workers.dev", "one of your Cloudflare zones"],
  ["eu.edges.test", "another url for region eu"],
  ["*.edges.test", "another url for region eu"],
])("the host %s cannot be deployed", async (host, obstacle) => {
  expect((await read([host])).obstacles).toEqual([expect.stringContaining(obstacle)]);
});

test.each([
  ["http://10.0.0.5:3000", "private address 10.0.0.5"],
  ["https://web.internal", "private address web.internal"],
  ["https://93.184.215.14", "cannot fetch the IP address"],
  ["https://shop.test", "requests would return to the site script"],
  ["https://london.shop.test", "matches the site *.shop.test"],
  ["https://a.origin.test:3000", "ignore the port 3000"],
  ["http://a.origin.test:8443", "ignore the port 8443"],
  ["https://a.origin.test:8443", null],
])("the endpoint %s gets the warning: %s", async (endpoint, warning) => {
  const { warnings } = await read(["shop.test", "*.shop.test"], endpoint);
  expect(warnings).toEqual(warning === null ? [] : [expect.stringContaining(warning)]);
});

test("a plain copy with host_header, and servers that no socket reaches, get warnings", async () => {
  const { declarations } = await read(["shop.test"], "http://a.origin.test", { host_header: "site" });
  const notifications = ["smtp.mx.cloudflare.net", "a.test:25", "a.test"].map((host) => ({ url: `smtp://${host}` }));
  const declaration = { ...declarations[0], notifications, dns: { server: "10.0.0.53" } };
  expect(deployableSites([declaration as never], federation).warnings).toEqual(
    ["x-forwarded-proto", "cloudflare.net", ":25", "10.0.0.53"].map((part) => expect.stringContaining(part)),
  );
});

test.each(["My_Shop.v2", "x".repeat(128), "shop-"])("the federation %s gets a valid script name", (name) => {
  expect(sharedScriptOf("sites", name)).toMatch(/^mpreg-sites-[a-z0-9-]{0,50}[a-z0-9]$/);
});
