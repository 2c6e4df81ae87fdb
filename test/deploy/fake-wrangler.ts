/** A fake `wrangler` that records its arguments and updates the fake platform. */
import { readFileSync } from "node:fs";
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
if (command === "secret" && part === "list") {
  if (!there) fail(`Worker "mpreg-${region}" (env: ${region}) not found.`);
  else console.log(JSON.stringify(there.secrets.map((name) => ({ name, type: "secret_text" }))));
} else if (given.includes("--dry-run")) {
  if (state.warning) console.error(state.warning);
} else if (command === "deploy") {
  const secrets = new Set([...(there?.secrets ?? []), ...Object.keys(JSON.parse(input || "{}") as object)]);
  if (state.refuses?.includes(region)) fail("A request to the Cloudflare API failed.");
  else keep(/MPREG_BUILD = "(\w+)"/.exec(readFileSync(after("--config"), "utf8"))?.[1] ?? "", [...secrets]);
} else if (command === "deployments" && part === "status") {
  console.log(JSON.stringify({ versions: [{ version_id: `version-${there?.build}`, percentage: 100 }] }));
} else if (command === "rollback") {
  // Without a version: the one before the newest deployment.
  keep(/^version-(\w+)$/.exec(part ?? "")?.[1] ?? "older", there?.secrets ?? []);
} else fail(`unknown command: ${given.join(" ")}`);

function fail(message: string): void {
  console.error(`✘ [ERROR] ${message}`);
  process.exitCode = 1;
}
