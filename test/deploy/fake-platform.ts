/**
 * The fake platform's state. It is a file, because the fake `wrangler` and the fake edges run in separate processes.
 */
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const DIRECTORY = process.env.FAKE_PLATFORM as string;
const STATE = join(DIRECTORY, "state.json");
const CALLS = join(DIRECTORY, "calls.jsonl");

export interface DeployedRegion {
  readonly build: string;
  readonly secrets: readonly string[];
  readonly draining?: boolean;
}

export interface DeployedSites {
  readonly variables: Readonly<Record<string, string>>;
  readonly secrets: Readonly<Record<string, string>>;
  readonly domains: readonly string[];
  readonly routes: readonly string[];
}

export interface PlatformState {
  readonly sites?: DeployedSites | undefined;
  /** The hosts that the regions serve to a site script with this peer key. */
  readonly feed?: { readonly key: string; readonly hosts: readonly string[] };
  /** An edge of a real federation, which answers all calls about sites and clusters. */
  readonly realEdge?: string;
  /** The API token may not read the site script. */
  readonly forbidsSites?: boolean;
  readonly regions: Readonly<Record<string, DeployedRegion>>;
  /** Regions whose deployment the platform refuses. With `sites`, it takes the site script and refuses its hosts. */
  readonly refuses?: readonly string[];
  /** A warning that every dry run prints. */
  readonly warning?: string;
  /** Regions whose hubs are unhealthy after a deployment. */
  readonly ill?: readonly string[];
  /** wrangler cannot roll a region back. */
  readonly refusesRollback?: boolean;
  /** The command gets SIGINT while this region is uploaded, and again until it has ended. */
  readonly interruptedAt?: string;
  /** Regions are healthy only while all of them run the same build, as if a new build had another peer key. */
  readonly needsSameBuild?: boolean;
  /** URLs that contain one of these strings get no response. */
  readonly silent?: readonly string[];
  /** The hubs that every edge lists. */
  readonly hubs?: readonly object[];
  /** `/health` takes a token that this key signed. */
  readonly closedBy?: string;
  /** The software version that `/health` reports. */
  readonly version?: string;
}

export interface Call {
  readonly arguments: readonly string[];
  readonly input: string;
  readonly environment: Readonly<Record<string, string>>;
}

export function readState(): PlatformState {
  return existsSync(STATE) ? (JSON.parse(readFileSync(STATE, "utf8")) as PlatformState) : { regions: {} };
}

export function writeState(state: PlatformState): void {
  writeFileSync(STATE, JSON.stringify(state));
}

export function record(call: Call): void {
  appendFileSync(CALLS, `${JSON.stringify(call)}\n`);
}
