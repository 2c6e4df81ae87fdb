/** `federation.json` describes the running planet, for scripts and for other `mpreg` commands. */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import type { Bundle } from "../base/runtime/bundle.ts";
import { readDisposableJson, readJson, writeJson } from "../base/runtime/files.ts";
import type { Role } from "../base/runtime/tokens.ts";

export interface RegionState {
  readonly region: string;
  readonly url: string;
  /** Process id of the region's workerd runtime. */
  readonly pid: number;
  readonly backend_pid: number;
  /** `partial`: one of the two processes has ended. */
  readonly state: "running" | "partial" | "stopped";
  readonly hubs: readonly string[];
  /** The Worker bundle that the region runs, or will run at its next start. */
  readonly bundle: Pick<Bundle, "file" | "hash">;
  /** Fingerprint of the peer key that this region's hubs use. */
  readonly peer_key: string;
}

export interface FederationState {
  readonly name: string;
  readonly url: string;
  readonly supervisor: { readonly pid: number; readonly url: string };
  readonly control_key: string;
  readonly started_at: string;
  /** True once all hubs are healthy and every group accepts writes. */
  readonly ready: boolean;
  /** The groups that did not accept writes by the end of startup, each with the reason. */
  readonly without_quorum?: Readonly<Record<string, string>> | undefined;
  readonly topology: string;
  readonly regions: readonly RegionState[];
  readonly tokens: Readonly<Record<Role, string>>;
  readonly wan: { readonly url: string; readonly pid: number };
  readonly front_door: { readonly pid: number };
  /** The site processes. There are none until the first site is applied. */
  readonly sites: { readonly pids: readonly number[] };
  /** The process in which agents' tunnels end. */
  readonly gateway: { readonly url: string; readonly pid: number };
  /** The URL of the demo site, if the planet has one. */
  readonly demo_site?: string | undefined;
}

export const DEFAULT_STATE_DIR = ".mpreg";

export function federationFile(stateDir: string): string {
  return join(stateDir, "federation.json");
}

/** Returns null if no planet runs from this state directory. */
export async function readFederationState(stateDir: string): Promise<FederationState | null> {
  return readJson<FederationState>(federationFile(stateDir));
}

/** Like `readFederationState`, but takes a damaged file for none, so that it cannot prevent a start or a stop. */
export async function readIntactState(stateDir: string): Promise<FederationState | null> {
  const state = await readDisposableJson<Partial<FederationState>>(federationFile(stateDir));
  return state?.regions && state.supervisor && state.wan ? (state as FederationState) : null;
}

export function writeFederationState(stateDir: string, state: FederationState): Promise<void> {
  return writeJson(federationFile(stateDir), state);
}

export function removeFederationState(stateDir: string): Promise<void> {
  return rm(federationFile(stateDir), { force: true });
}

/** The result of a planet's shutdown, which `mpreg stop` reads. */
export interface Ending {
  /** False if requests in flight were cut off. */
  readonly in_order: boolean;
}

const endingFile = (stateDir: string): string => join(stateDir, "ending.json");

export function writeEnding(stateDir: string, ending: Ending): Promise<void> {
  return writeJson(endingFile(stateDir), ending);
}

const stopFile = (stateDir: string): string => join(stateDir, "last-stop.json");

/** Hubs cannot tell the stop of their planet from a crash, so they get its time at their next start. */
export function writeStopTime(stateDir: string): Promise<void> {
  return writeJson(stopFile(stateDir), { at: Date.now() });
}

export async function readStopTime(stateDir: string): Promise<number> {
  return (await readDisposableJson<{ readonly at?: number }>(stopFile(stateDir)))?.at ?? 0;
}

/** Reads the shutdown result and deletes its file. */
export async function takeEnding(stateDir: string): Promise<Ending | null> {
  const ending = await readDisposableJson<Ending>(endingFile(stateDir));
  await rm(endingFile(stateDir), { force: true });
  return ending;
}
