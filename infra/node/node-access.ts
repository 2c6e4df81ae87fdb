/** What a node leaves in its state directory, so that other commands on its machine can reach it and sign tokens for it. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { signingKey } from "../../hub-core/common/shared-key.ts";
import { readJson, writeJson } from "../local/files.ts";
import { loadSecrets } from "../local/secrets.ts";
import type { Signing } from "../local/tokens.ts";
import { nodeOf } from "./neighbours.ts";

interface NodeAccess {
  /** Plain HTTP. */
  readonly url: string;
  /** False: the node was given a key, which is not stored. */
  readonly usesStoredKey: boolean;
  readonly security: Signing["security"];
}

interface LocalNode extends Pick<NodeAccess, "url" | "security"> {
  readonly isRunning: boolean;
  /** Null: the node was given a key, and `JWT_SECRET_KEY` is not set here. */
  readonly key: string | null;
}

export const announcements = (stateDir: string): string => join(stateDir, "nodes");
const homes = (stateDir: string): string => join(stateDir, "node-state");
export const homeOf = (stateDir: string, hubId: string): string => join(homes(stateDir), hubId);
const accessFile = (stateDir: string, hubId: string): string => join(homeOf(stateDir, hubId), "access.json");

export function recordAccess(stateDir: string, hubId: string, access: NodeAccess): Promise<void> {
  return writeJson(accessFile(stateDir, hubId), access);
}

/** The first running node by id, or else one that has run from this directory. */
export async function localNode(stateDir: string): Promise<LocalNode | null> {
  const nodes: LocalNode[] = [];
  for (const hubId of (await readdir(homes(stateDir)).catch(() => [])).sort()) {
    const access = await readJson<NodeAccess>(accessFile(stateDir, hubId));
    if (access === null) continue;
    const key = access.usesStoredKey
      ? (await loadSecrets(stateDir)).userKey
      : signingKey(process.env.JWT_SECRET_KEY ?? "");
    nodes.push({ ...access, key: key || null, isRunning: (await nodeOf(announcements(stateDir), hubId)) !== null });
  }
  return nodes.find(({ isRunning }) => isRunning) ?? nodes[0] ?? null;
}
