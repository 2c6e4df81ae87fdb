/** A fake `wrangler` that records its arguments and updates the fake platform. */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parse } from "smol-toml";
import { readState, record, writeState } from "./fake-platform.ts";

const given = process.argv.slice(2);
const after = (flag: string): string => given[given.indexOf(flag) + 1] as string;
const input = given.includes("--secrets-file") ? readFileSync(after("--secrets-file"), "utf8") : "";
record({ arguments: given, input, environment: process.env as Record<string, string> });

const region = after("--env");
const state = readState();
const there = state.regions[region];
const keep = (build: string, secrets: readonly string[]): void =>
  writeState({ ...state, regions: { ...state.regions, [region]: { ...there, build, secrets } } });

const [command, part] = given;
if (region === "sites" && !given.includes("--dry-run")) siteScript();
else if (command === "secret" && part === "list") {
  if (!there) fail(`Worker "mpreg-${region}" (env: ${region}) not found.`);
  else console.log(JSON.stringify(there.secrets.map((name) => ({ name, type: "secret_text" }))));
} else if (given.includes("--dry-run")) {
  if (state.warning) console.error(state.warning);
} else if (command === "deploy" && region === state.interruptedAt) await interrupt();
else if (command === "deploy") {
  const secrets = new Set([...(there?.secrets ?? []), ...Object.keys(JSON.parse(input || "{}") as object)]);
  if (state.refuses?.includes(region)) fail("A request to the Cloudflare API failed.");
  else keep(/MPREG_BUILD = "(\w+)"/.exec(readFileSync(after("--config"), "utf8"))?.[1] ?? "", [...secrets]);
} else if (command === "deployments" && part === "status") {
  console.log(JSON.stringify({ versions: [{ version_id: `version-${there?.build}`, percentage: 100 }] }));
} else if (command === "versions") {
  console.log(
    JSON.stringify({ resources: { bindings: [{ type: "plain_text", name: "MPREG_BUILD", text: there?.build }] } }),
  );
} else if (command === "rollback" && state.refusesRollback) fail("A request to the Cloudflare API failed.");
else if (command === "rollback") {
  // Without a version: the one before the newest deployment.
  keep(/^version-(\w+)$/.exec(part ?? "")?.[1] ?? "older", there?.secrets ?? []);
} else fail(`unknown command: ${given.join(" ")}`);

async function interrupt(): Promise<void> {
  const command = process.ppid;
  for (let sent = 0; process.ppid === command && sent < 20; sent++) {
    process.kill(command, "SIGINT");
    await sleep(500);
  }
}

function siteScript(): void {
  const { sites } = state;
  if (state.forbidsSites) fail("Authentication error [code: 10000]");
  else if (command === "deploy") deploySiteScript();
  else if (!sites) fail('Worker "mpreg-sites-deployed" (env: sites) not found.');
  else if (command === "secret") console.log(JSON.stringify(Object.keys(sites.secrets).map((name) => ({ name }))));
  else if (command === "deployments") console.log('{ "versions": [{ "version_id": "live", "percentage": 100 }] }');
  else {
    const bindings = Object.entries(sites.variables).map(([name, text]) => ({ type: "plain_text", name, text }));
    console.log(JSON.stringify({ resources: { bindings } }));
  }
}

interface SiteConfig {
  readonly env: { readonly sites: { vars: Record<string, string>; routes?: (string | { pattern: string })[] } };
}

/** As in wrangler's `triggersDeploy`, a list replaces the deployed one unless it is empty, and only after the upload. */
function deploySiteScript(): void {
  const { vars, routes = [] } = (parse(readFileSync(after("--config"), "utf8")) as unknown as SiteConfig).env.sites;
  const isRefused = state.refuses?.includes("sites");
  const replaced = (next: string[], before: readonly string[] = []) => (next.length > 0 && !isRefused ? next : before);
  const domains = routes.flatMap((route) => (typeof route === "string" ? [] : route.pattern));
  const patterns = routes.filter((route) => typeof route === "string");
  const sites = {
    variables: vars,
    secrets: { ...state.sites?.secrets, ...(JSON.parse(input || "{}") as object) },
    domains: replaced(domains, state.sites?.domains),
    routes: replaced(patterns, state.sites?.routes),
  };
  writeState({ ...state, sites });
  if (isRefused) fail("Could not find zone");
}

function fail(message: string): void {
  console.error(`✘ [ERROR] ${message}`);
  process.exitCode = 1;
}
