/** Runs `mpreg` against the fake platform. */
import { spawn } from "node:child_process";
import { chmod, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import type { Call, PlatformState } from "./fake-platform.ts";
import { Cloudflare, type RunningApi, serveApi } from "./stand-in/api.ts";

export const COMMAND = join(import.meta.dirname, "../../infra/bin/mpreg.js");
export const TOPOLOGY = `
federation: { name: deployed, workers_subdomain: acme }
regions:
  - { id: center, coordinates: { latitude: 0, longitude: 0 } }
  - { id: large, coordinates: { latitude: 0, longitude: 9 } }
  - { id: small, coordinates: { latitude: 9, longitude: 9 } }
hubs:
  - { id: global-hub, region: center, hub_tier: global }
  - { id: regional-center, region: center, hub_tier: regional, parent_hub: global-hub }
  - { id: regional-large, region: large, hub_tier: regional, parent_hub: global-hub }
  - { id: local-large, region: large, hub_tier: local, parent_hub: regional-large }
  - { id: regional-small, region: small, hub_tier: regional, parent_hub: global-hub }
`;
export const KEYS = { MPREG_PEER_KEY: "the key of the hubs", JWT_SECRET_KEY: "the key of the users" };

let directory: string;
let api: RunningApi;

/** The account that `mpreg` checks before it runs the fake wrangler. */
export const cloudflare = Object.assign(new Cloudflare(), { subdomain: "acme" });

/** The variables that point a command to that account. */
export const apiEnv = (): RunningApi["env"] => api.env;

/** A path in the folder of the fake platform. */
export const pathOf = (name: string): string => join(directory, name);

/** Gives the calling test file a fake platform of its own. */
export function useFakePlatform(): void {
  beforeAll(createPlatform);
  afterAll(() => api.close());
  afterAll(() => rm(directory, { recursive: true, force: true }));
}

async function createPlatform(): Promise<void> {
  directory = await mkdtemp(join(tmpdir(), "mpreg-deploy-"));
  api = await serveApi(cloudflare);
  const wrangler = `#!/bin/sh\nexec '${process.execPath}' '${join(import.meta.dirname, "fake-wrangler.ts")}' "$@"\n`;
  await writeFile(join(directory, "wrangler"), wrangler);
  await chmod(join(directory, "wrangler"), 0o755);
  await writeFile(join(directory, "topology.yaml"), TOPOLOGY);
}

interface Ended {
  readonly code: number | null;
  readonly told: string;
  readonly calls: readonly Call[];
}

/** On a platform in this state. */
export function deploy(state: PlatformState, env: Record<string, string>, ...options: string[]): Promise<Ended> {
  return run("deploy", state, env, options);
}

export function run(
  command: string,
  state: PlatformState,
  env: Record<string, string>,
  options: readonly string[],
): Promise<Ended> {
  return mpreg(state, env, [command, join(directory, "topology.yaml"), ...options]);
}

export async function mpreg(
  state: PlatformState,
  env: Record<string, string>,
  args: readonly string[],
  cwd?: string,
): Promise<Ended> {
  await writeFile(join(directory, "state.json"), JSON.stringify(state));
  await writeFile(join(directory, "calls.jsonl"), "");
  const stateDir = ["--state-dir", join(directory, "state")];
  const child = spawn(process.execPath, [COMMAND, ...args, ...stateDir], {
    env: {
      PATH: [directory, process.env.PATH].join(delimiter),
      FAKE_PLATFORM: directory,
      // The preloaded module runs before the command turns this cache on.
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
      NODE_OPTIONS: `--import=${join(import.meta.dirname, "fake-edges.ts")}`,
      ...api.env,
      ...env,
    },
    cwd,
    stdio: ["ignore", "pipe", "pipe"],
  });
  let told = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (chunk: Buffer) => {
      told += chunk.toString();
    });
  const code = await new Promise<number | null>((resolve) => child.once("close", resolve));
  const calls = (await readFile(join(directory, "calls.jsonl"), "utf8")).split("\n").filter(Boolean);
  return { code, told, calls: calls.map((line) => JSON.parse(line) as Call) };
}

export const state = async (): Promise<PlatformState> =>
  JSON.parse(await readFile(join(directory, "state.json"), "utf8")) as PlatformState;
export const did = (calls: readonly Call[]): string[] =>
  calls
    .filter(({ arguments: [, part = ""] }) => !["list", "status", "view"].includes(part))
    .map(({ arguments: given }) => {
      const command = given
        .slice(
          0,
          given.findIndex((part) => part.startsWith("--")),
        )
        .join(" ");
      return `${command} ${given[given.indexOf("--env") + 1]}`;
    });
const running = (build: string) => ({ build, secrets: Object.keys(KEYS) });
export const ALL_OLD = { center: running("old"), large: running("old"), small: running("old") };

/** Writes a sites file whose service has one cluster, and a secret that the command's environment lacks. */
export async function sitesFile(hosts: readonly string[], endpoint = "https://london.shop.test"): Promise<string> {
  const service = {
    name: "web",
    request_headers: { "x-origin-secret": `\${ORIGIN_SECRET}` },
    clusters: [{ id: "web-london", place: "London", endpoints: [endpoint] }],
  };
  await writeFile(pathOf("sites.yaml"), JSON.stringify({ sites: [{ hosts, service: "web" }], services: [service] }));
  return pathOf("sites.yaml");
}
