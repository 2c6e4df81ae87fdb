/**
 * `npm run deploy:check`: dry runs of the real wrangler. Every region of the default topology builds once it has an address, and
 * so do the site script and the gateway. Nothing is uploaded that could not work, and MPREG's calls of the API have its types.
 * Exits with 1 when a check fails.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseDocument } from "yaml";
import { DEFAULT_TOPOLOGY, ROOT } from "../../infra/base/layout.ts";
import { deployable } from "../../infra/deploy/deployable.ts";
import { regionScript, writeScript } from "../../infra/deploy/region-script.ts";
import { DEPLOY, wrangler } from "../../infra/deploy/wrangler.ts";
import { renderWranglerToml, WORKSPACE_ENTRY } from "../../infra/deploy/wrangler-toml.ts";
import { OFFLINE } from "./offline.ts";
import { Cloudflare, serveApi } from "./stand-in/api.ts";
import { typedCalls } from "./typed-calls.ts";

const DRY_RUN = ["wrangler", "deploy", "--dry-run"];
const BUILDS = { code: 0, prints: /[\d.]+ KiB \/ gzip: .*/ };
const LACKS_REGION = { code: 1, prints: /Nothing was uploaded. Without --env(?![\s\S]*(Socket|\n +at ))/ };

const topology = parseDocument(readFileSync(DEFAULT_TOPOLOGY, "utf8"));
const { federation, obstacles } = deployable(String(topology), DEFAULT_TOPOLOGY);
topology.setIn(["federation", "workers_subdomain"], "acme");
topology.setIn(["federation", "tunnels"], true);
topology.set("private_networks", [
  { name: "office", tunnel_id: "6ff42ae2-765d-4adf-8112-31c55c1551ef", addresses: ["10.0.0.0/16"] },
]);
topology.set("observability", {
  logs: { otlp_destinations: ["logs"] },
  traces: { otlp_destinations: ["traces"], persist: false },
});
const addressed = deployable(String(topology), DEFAULT_TOPOLOGY);
const directory = mkdtempSync(join(tmpdir(), "mpreg-deploy-"));
const config = join(directory, "wrangler.toml");
writeFileSync(join(directory, "federation.json"), JSON.stringify(addressed.bundled));
await writeScript(join(directory, dirname(WORKSPACE_ENTRY)), await regionScript(JSON.stringify(addressed.bundled)));
writeFileSync(config, renderWranglerToml(addressed, { directory, federation: "federation.json" }));

const sites = join(directory, "sites.yaml");
writeFileSync(sites, 'sites: [{ hosts: [www.shop.test, "*.shop.test"], service: web }]\nservices: [{ name: web }]\n');
const siteScript = ["--config", join(directory, "deploy/smallest/sites.toml"), "--env", "sites"];
const smallest = ["mpreg", "deploy", "infra/topologies/smallest.yaml", "--dry-run", "--state-dir", directory];

const withTunnels = join(directory, "tunnels.yaml");
writeFileSync(withTunnels, String(topology));

const calls = join(directory, "calls.mts");
writeFileSync(calls, await typedCalls());
const api = await serveApi(Object.assign(new Cloudflare(), { subdomain: "acme" }));

const regions = federation.regions.map(({ id }) => id);
const checks = [
  // First, because it builds the console.
  { name: "smallest.yaml", command: smallest, ...BUILDS },
  {
    name: "site script",
    command: [...smallest, "--sites-only", "--sites", sites],
    code: 0,
    // No warning of wrangler may follow.
    prints: /[\d.]+ KiB \/ gzip: .*(?![\s\S]*wrangler:)/,
  },
  {
    name: "its bindings",
    command: [...DRY_RUN, ...siteScript, "--outfile", join(directory, "site.bundle")],
    code: 0,
    prints: /env\.SITE_COPY.*KV Namespace/,
  },
  {
    name: "its start",
    command: [
      "wrangler",
      "check",
      "startup",
      "--worker",
      join(directory, "site.bundle"),
      "--outfile",
      join(directory, "site.cpuprofile"),
    ],
    code: 0,
    prints: /Active: .*/,
  },
  {
    name: "gateway",
    command: ["mpreg", "deploy", withTunnels, "--dry-run", "--sites-only", "--state-dir", directory],
    code: 0,
    prints: /gateway \S+ would upload [\d.]+ KiB.*(?![\s\S]*wrangler:)/,
  },
  {
    name: "private bindings",
    command: [...DRY_RUN, "--config", config, "--env", regions[0] ?? ""],
    code: 0,
    prints: /env\.NETWORK_OFFICE.*VPC Network(?=[\s\S]*env\.TUNNELS)/,
  },
  ...regions.slice(1).map((name) => ({ name, command: [...DRY_RUN, "--config", config, "--env", name], ...BUILDS })),
  { name: "wrangler.toml", command: [...DRY_RUN, `--env=${regions[0]}`], ...BUILDS },
  {
    name: "without keys",
    command: ["wrangler", "deploy", `--env=${regions[0]}`],
    code: 1,
    prints: obstacles.length > 0 ? /Nothing was uploaded. The regions could not reach/ : /not been set: MPREG_PEER_KEY/,
  },
  { name: "API types", command: ["tsc", "--ignoreConfig", "--noEmit", "--skipLibCheck", calls], code: 0, prints: /^/ },
  { name: "without --env", command: DRY_RUN, ...LACKS_REGION },
];

let failed = 0;
for (const { name, command, code, prints } of checks) {
  // wrangler would remember the stand-in's account for a later, real deployment.
  const env = { ...process.env, ...OFFLINE, ...api.env, WRANGLER_CACHE_DIR: directory, CI: "true" };
  const [status, stdout, stderr] = await new Promise<[unknown, string, string]>((resolve) =>
    execFile("npx", ["--no-install", ...command], { cwd: ROOT, env }, (error, ...both) =>
      resolve([error ? error.code : 0, ...both]),
    ),
  );
  const printed = prints.exec(stdout + stderr)?.[0];
  const isPassed = status === code && printed !== undefined;
  console.log(`${isPassed ? "ok    " : "FAILED"}  ${name.padEnd(16)}  ${isPassed ? printed : stdout + stderr}`);
  if (!isPassed) failed += 1;
}
Object.assign(process.env, OFFLINE);
const bindings = await wrangler({ config, hidden: [] }, regions[0] ?? "", [...DEPLOY, "--dry-run"], { A_SECRET: "x" });
const hasSecret = bindings.includes("env.A_SECRET");
console.log(hasSecret ? "ok      --secrets-file" : `FAILED  --secrets-file  ${bindings}`);
if (!hasSecret) failed += 1;
rmSync(directory, { recursive: true });
console.log(`${checks.length + 1 - failed} passed, ${failed} failed`);
process.exit(failed === 0 ? 0 : 1);
