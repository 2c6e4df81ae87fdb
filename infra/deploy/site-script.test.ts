import { join } from "node:path";
import { parse, type TomlTable } from "smol-toml";
import { expect, test } from "vitest";
import { DEFAULT_TOPOLOGY, ROOT } from "../base/layout.ts";
import { readDeployable } from "./deployable.ts";
import { hostsIn, renderSiteConfig, siteSettings } from "./site-script.ts";
import { renderWranglerToml } from "./wrangler-toml.ts";

const planet = await readDeployable(DEFAULT_TOPOLOGY);
const REGIONS = renderWranglerToml(planet, { directory: ROOT, federation: "federation.json" });

function rendered(regions: string, hosts: readonly string[] = [], attach = false): TomlTable {
  const settings = siteSettings(planet.federation, parse(regions));
  const tool = { config: join(ROOT, "sites.toml"), hidden: [] };
  return parse(renderSiteConfig({ name: "", build: "b", settings, tool }, hosts, attach));
}

test("the site script shares the user's account and logging, but no console, cron trigger, hub or placement", () => {
  const edited = `account_id = "mine"\nlogpush = true\nplacement.mode = "smart"\ncache.enabled = true\n${REGIONS}`;
  const config = rendered(edited);
  expect(config).toMatchObject({
    account_id: "mine",
    logpush: true,
    compatibility_flags: parse(REGIONS).compatibility_flags,
    observability: { logs: { invocation_logs: false } },
  });
  for (const key of ["assets", "triggers", "migrations", "placement", "cache"]) expect(config).not.toHaveProperty(key);
  expect(rendered(`${REGIONS}account_id = "of-a-region"\n`).account_id).toBe("of-a-region");
});

test("a thousand hosts fit into variables of 5 KB, and have routes only if they are to be attached", () => {
  const hosts = Array.from({ length: 1_000 }, (_, i) => `*.customer-${i}.shop.test`);
  const { sites } = rendered(REGIONS, hosts).env as { sites: { vars: Record<string, string> } };
  expect(hostsIn(sites.vars)).toEqual(hosts);
  expect(Math.max(...Object.values(sites.vars).map(({ length }) => length))).toBeLessThanOrEqual(5_000);
  expect(sites).not.toHaveProperty("routes");
  expect(rendered(REGIONS, hosts, true)).toHaveProperty("env.sites.routes.length", 1_000);
});
