/** `mpreg/testing`: real federations for the tests of other projects. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { ROOT } from "../../base/layout.ts";
import { startChild } from "../../base/runtime/child-process.ts";
import { control } from "../control-client.ts";
import type { FederationState } from "../federation-state.ts";
import type { MiniflareFederation, MiniflareFederationOptions, RegionFaults } from "./miniflare-options.ts";
import type { SupervisorConfig } from "./supervisor.ts";

export type {
  FederationControls,
  MiniflareFederation,
  MiniflareFederationOptions,
  RegionWorker,
} from "./miniflare-options.ts";

export interface FederationOptions {
  /** A federation file. The default has the regions `us-east`, `us-west`, `eu-west` and `ap-southeast`, and no clusters. */
  readonly topology?: string | URL;
}

export interface TestFederation extends RegionFaults {
  /** The base URL of the API. It answers as long as any region runs. */
  readonly url: string;
  /** A token with the role `admin`. */
  readonly token: string;
  readonly tokens: Readonly<Record<"viewer" | "operator" | "admin", string>>;
  /** The base URL of each region's own edge. */
  readonly regions: Readonly<Record<string, string>>;
  /** The folder with the logs of all processes. `stop` removes it. */
  readonly logs: string;
  /** Ends all processes and removes all data. Further calls do nothing. */
  stop(): Promise<void>;
}

const FOUR_REGIONS = join(ROOT, "infra/topologies/testing.yaml");
/** Overall startup timeout. Each startup stage also has its own, shorter timeout. */
const READY_WITHIN_MS = 600_000;

/**
 * Resolves when every group accepts writes. The federation has its own ports and data, and it ends with the calling process.
 *
 * @example
 * const federation = await startFederation();
 * await federation.killRegion("eu-west");
 * await fetch(`${federation.url}/health`);
 * await federation.stop();
 */
export async function startFederation({ topology = FOUR_REGIONS }: FederationOptions = {}): Promise<TestFederation> {
  const topologyFile = fileOf(topology);
  const stateDir = await mkdtemp(join(tmpdir(), "mpreg-test-"));
  const child = await startChild<SupervisorConfig, FederationState>(
    "test-supervisor",
    { topologyFile, stateDir },
    join(stateDir, "supervisor.log"),
    READY_WITHIN_MS,
  );
  // A test that fails before it calls `stop` must not keep its process alive.
  child.process.unref();
  child.process.channel?.unref();
  const { url, tokens, regions, supervisor, wan, control_key: key } = child.ready;
  const change = async (region: string, action: "kill" | "start" | "cut" | "heal", other?: string): Promise<void> => {
    if (child.process.killed) throw new Error(`cannot ${action} ${region}, because the federation was stopped`);
    if (action === "cut" || action === "heal")
      await control(`${wan.url}/pairs`, key, "POST", { a: region, b: other, action: { kind: action } });
    else await control(`${supervisor.url}/regions/${encodeURIComponent(region)}/${action}`, key, "POST");
  };
  return {
    url,
    token: tokens.admin,
    tokens,
    regions: Object.fromEntries(regions.map((region) => [region.region, region.url])),
    logs: join(stateDir, "logs"),
    killRegion: (region) => change(region, "kill"),
    startRegion: (region) => change(region, "start"),
    cutRegion: (region, other) => change(region, "cut", other),
    healRegion: (region, other) => change(region, "heal", other),
    async stop() {
      child.process.ref();
      child.process.kill("SIGTERM");
      await child.exited;
      await rm(stateDir, { recursive: true, force: true });
    },
  };
}

/**
 * Returns one Worker for each region, to run beside your own in one Miniflare instance. It starts nothing itself.
 *
 * @example
 * const { workers, token, regions, ready } = await miniflareFederation();
 * const miniflare = new Miniflare({ workers: [myWorker, ...workers] });
 * await miniflare.ready;
 * await ready();
 */
export async function miniflareFederation(options: MiniflareFederationOptions = {}): Promise<MiniflareFederation> {
  // Imported late, because `startFederation` needs none of that code.
  const { describeFederation } = await import("./miniflare.ts");
  return describeFederation(fileOf(options.topology ?? FOUR_REGIONS), options);
}

function fileOf(topology: string | URL): string {
  return typeof topology === "string" ? resolve(topology) : fileURLToPath(topology.href);
}
