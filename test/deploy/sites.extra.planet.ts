/** Tests how `mpreg deploy` treats the site script, against a fake platform. These tests never contact Cloudflare. */
import { rm, writeFile } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { undeployedHosts } from "../../infra/deploy/deployed-hosts.ts";
import {
  ALL_OLD,
  cloudflare,
  deploy,
  did,
  KEYS,
  pathOf,
  run,
  sitesFile,
  state,
  TOPOLOGY,
  useFakePlatform,
} from "./command.ts";
import type { PlatformState } from "./fake-platform.ts";
import type { Script } from "./stand-in/api.ts";

useFakePlatform();

const WWW = "www.shop.test";
const TENANTS = "*.tenants.shop.test";
const BLOG = "blog.shop.test";
const KEY = KEYS.MPREG_PEER_KEY;
const RUNNING: PlatformState = { regions: ALL_OLD, feed: { key: KEY, hosts: [WWW, TENANTS, BLOG] } };
const SERVING: PlatformState = {
  ...RUNNING,
  sites: {
    variables: { MPREG_BUILD: "old", MPREG_SITE_HOSTS_0: [TENANTS, WWW].join() },
    secrets: { MPREG_PEER_KEY: KEY },
    domains: [WWW],
    routes: [`${TENANTS}/*`],
  },
};

/** Deploys the site script alone, with these hosts. */
const deployHosts = async (platform: PlatformState, env: Record<string, string>, hosts: string[], ...flags: string[]) =>
  deploy(platform, env, "--yes", "--sites-only", ...flags, "--sites", await sitesFile(hosts));

test("new hosts are listed, and --yes alone takes none of them over", async () => {
  const { code, told, calls } = await deploy(RUNNING, KEYS, "--yes", "--sites", await sitesFile([WWW, TENANTS]));
  expect([code, did(calls)]).toEqual([2, []]);
  expect(told).toMatch(/www\.shop\.test +take over +has no DNS record yet/);
  expect(told).toContain(`give --take-over for ${TENANTS}, ${WWW}`);
});

test("the site script follows the regions, with its domains, its routes and no secret but the peer key", async () => {
  const flags = ["--yes", "--take-over", "--sites", await sitesFile([WWW, TENANTS])];
  const { code, told, calls } = await deploy(RUNNING, KEYS, ...flags);
  expect(told).toMatch(/the site script mpreg-sites-deployed runs build \w{12}, for 2 hosts/);
  expect([code, did(calls)]).toEqual([0, ["small", "large", "center", "sites"].map((each) => `deploy ${each}`)]);
  const { sites } = await state();
  expect([sites?.domains, sites?.routes, sites?.secrets]).toEqual([[WWW], [`${TENANTS}/*`], { MPREG_PEER_KEY: KEY }]);
  expect(JSON.stringify(calls.map((call) => [call.arguments, call.environment]))).not.toContain(KEY);

  const lacking = (edge: string) => undeployedHosts([WWW, BLOG, "a.tenants.shop.test"], edge, pathOf("state"));
  expect(await lacking("https://mpreg-small.acme.workers.dev/")).toEqual([BLOG]);
  expect(await lacking("http://127.0.0.1:8080")).toEqual([]);

  const again = await deploy(await state(), {}, "--yes", "--sites-only");
  expect([again.code, did(again.calls)]).toEqual([0, []]);
});

test("without --sites the script gets new code, a new region and a new key, and keeps its hosts", async () => {
  const region = "  - { id: new, coordinates: { latitude: 1, longitude: 1 } }\nhubs:\n";
  const hub = "  - { id: regional-new, region: new, hub_tier: regional, parent_hub: global-hub }\n";
  await writeFile(pathOf("topology.yaml"), TOPOLOGY.replace("hubs:\n", region) + hub);
  const rotated = { MPREG_PEER_KEY: "the next key of the hubs", MPREG_PEER_KEY_PREVIOUS: KEY };
  const { code, calls } = await deploy(SERVING, { ...KEYS, ...rotated }, "--yes", "--renew-secrets");
  await writeFile(pathOf("topology.yaml"), TOPOLOGY);
  // Later tests would otherwise be refused for leaving the new region behind.
  await rm(pathOf("state"), { recursive: true });
  expect([code, did(calls).at(-1)]).toEqual([0, "deploy sites"]);
  expect((await state()).sites).toEqual({
    ...SERVING.sites,
    secrets: rotated,
    variables: expect.objectContaining({
      MPREG_SITE_HOSTS_0: [TENANTS, WWW].join(),
      MPREG_SITE_REGIONS: expect.stringContaining("https://mpreg-new.acme.workers.dev"),
    }),
  });
});

test("neither a deployment of one region nor a failed region touches the site script", async () => {
  const one = await deploy(SERVING, KEYS, "--yes", "--region", "small");
  expect([one.code, did(one.calls)]).toEqual([0, ["deploy small"]]);
  const failed = await deploy({ ...SERVING, refuses: ["small"] }, KEYS, "--yes");
  expect([failed.code, did(failed.calls)]).toEqual([1, ["deploy small"]]);
});

test("a host that the files no longer have is released only with --release", async () => {
  const refused = await deployHosts(SERVING, KEYS, [BLOG], "--take-over");
  expect([refused.code, did(refused.calls)]).toEqual([2, []]);
  expect(refused.told).toMatch(/www\.shop\.test +release +its custom domain and DNS record are deleted/);
  expect(refused.told).toMatch(/\*\.tenants\.shop\.test +release +delete it in the dashboard/);
  expect((await deployHosts(SERVING, KEYS, [BLOG], "--take-over", "--release")).code).toBe(0);
  expect((await state()).sites?.domains).toEqual([BLOG]);
});

test("deploy and destroy name what was attached in the dashboard, and records that they cannot restore", async () => {
  const script = "mpreg-sites-deployed";
  cloudflare.scripts.set(script, { bindings: [], metadata: {} } as unknown as Script);
  cloudflare.domains = [WWW, "old.shop.test"].map((hostname) => ({ id: hostname, hostname, service: script }));
  cloudflare.routes = [`${TENANTS}/*`, "other.test/shop/*"].map((pattern) => ({ id: pattern, pattern, script }));
  onTestFinished(() => void Object.assign(cloudflare, { scripts: new Map(), domains: [], routes: [] }));
  const { code, told, calls } = await deploy(SERVING, KEYS, "--sites-only", "--sites", await sitesFile([WWW, TENANTS]));
  expect([code === 0, did(calls)]).toEqual([false, []]);
  expect
    .soft(told.match(/would lose the .*?(?=,)/g))
    .toEqual(["would lose the custom domain old.shop.test", "would lose the route other.test/shop/*"]);
  const destroyed = await run("destroy", SERVING, {}, []);
  expect([destroyed.code === 0, cloudflare.scripts.size]).toEqual([false, 1]);
  expect.soft(destroyed.told).toContain("the route other.test/shop/* would be deleted");
  expect.soft(destroyed.told).toContain(`${WWW} would have no DNS record`);
});

test.each([
  ["is not applied", KEYS, "new.shop.test", 1, "visitors of new.shop.test would get 404"],
  [
    "has another peer key",
    { MPREG_PEER_KEY: "a key that no region has" },
    WWW,
    1,
    "center: refuses this MPREG_PEER_KEY",
  ],
  ["has no peer key", {}, WWW, 2, "export MPREG_PEER_KEY="],
])("no host is taken over for a site that %s", async (_, env, host, exitCode, message) => {
  const { code, told, calls } = await deployHosts(RUNNING, env, [host], "--take-over");
  expect(told).toContain(message);
  expect([code, did(calls)]).toEqual([exitCode, []]);
});

test("hosts that the platform refused after the upload are attached when the command is repeated", async () => {
  const failed = await deployHosts({ ...RUNNING, refuses: ["sites"] }, KEYS, [WWW], "--take-over");
  expect([failed.code, failed.told]).toEqual([1, expect.stringContaining("Could not find zone")]);
  expect((await deployHosts({ ...(await state()), refuses: [] }, {}, [WWW])).code).toBe(0);
  expect((await state()).sites?.domains).toEqual([WWW]);
});

test("a token that may not read the site script still deploys the regions", async () => {
  const { code, told, calls } = await deploy({ regions: ALL_OLD, forbidsSites: true }, {}, "--yes");
  expect([code, did(calls).length]).toEqual([0, 3]);
  expect(told).toContain("warning: the site script mpreg-sites-deployed, if you have one, is not updated");
});

test("a region's own host is not taken from a DNS record or from another Worker without --take-over", async () => {
  const withUrls = TOPOLOGY.replace(/id: (center|large|small),/g, 'id: $1, url: "https://$1.shop.test",');
  await writeFile(pathOf("topology.yaml"), withUrls);
  cloudflare.records = [{ id: "1", name: "large.shop.test", type: "CNAME", content: "old.host.test" }];
  cloudflare.domains = [{ id: "2", hostname: "small.shop.test", service: "blog" }];
  const { code, told, calls } = await deploy({ regions: {} }, KEYS, "--yes");
  expect([code, did(calls)]).toEqual([2, []]);
  expect(told).toContain("give --take-over for large.shop.test, small.shop.test");
  expect(told).not.toContain("looked up");
  expect(told).toMatch(/large\.shop\.test +take over +replaces large\.shop\.test CNAME old\.host\.test/);
  expect(told).toMatch(/small\.shop\.test +take over +is taken from the Worker blog/);
});
