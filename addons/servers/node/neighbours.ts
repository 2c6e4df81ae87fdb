/** Discovery between nodes on one machine. Each writes its identity to a shared directory and reads the others'. */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { HubIdentity } from "../../../hub-core/base/types.ts";
import { readDisposableJson, writeJson } from "../../../infra/base/runtime/files.ts";
import { isAlive, isStillThere } from "../../../infra/base/runtime/processes.ts";

/** A hub in the format of `POST /admin/introduce`. */
export interface IntroducedHub {
  readonly hub_id: string;
  readonly tier: string;
  readonly region: string;
  readonly coordinates: { readonly latitude: number; readonly longitude: number };
  readonly parent: string | null;
  readonly address: string;
}

interface NodeEntry extends IntroducedHub {
  readonly pid: number;
}

export function introduced(hub: HubIdentity): IntroducedHub {
  const { hubId, tier, region, coordinates, parent, address } = hub;
  return { hub_id: hubId, tier, region, coordinates, parent, address };
}

const entryFile = (directory: string, hubId: string): string => join(directory, `${hubId}.json`);

/** Returns null if no running node has this hub id. */
export async function nodeOf(directory: string, hubId: string): Promise<NodeEntry | null> {
  const entry = await readDisposableJson<NodeEntry>(entryFile(directory, hubId));
  return entry && (await isStillThere(entry.pid, /\bstart-node\b| join /)) ? entry : null;
}

export function announce(directory: string, hub: HubIdentity): Promise<void> {
  const entry: NodeEntry = { ...introduced(hub), pid: process.pid };
  return writeJson(entryFile(directory, hub.hubId), entry);
}

export function withdraw(directory: string, hubId: string): Promise<void> {
  return rm(entryFile(directory, hubId), { force: true });
}

/** The other nodes that run now. */
export async function neighbours(directory: string, self: string): Promise<IntroducedHub[]> {
  const files = (await readdir(directory)).filter((file) => file.endsWith(".json")).sort();
  const entries = await Promise.all(files.map((file) => readDisposableJson<NodeEntry>(join(directory, file))));
  return entries
    .filter((entry): entry is NodeEntry => entry !== null && entry.hub_id !== self && isAlive(entry.pid))
    .map(({ pid: _, ...hub }) => hub);
}
