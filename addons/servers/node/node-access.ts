/** A node's access.json, which lets commands on the same machine reach the node and sign tokens for it. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { Health, HubStatus } from "../../../client/answers.ts";
import { signingKey } from "../../../hub-core/base/input/shared-key.ts";
import { readDisposableJson, writeJson } from "../../../infra/base/runtime/files.ts";
import { loadSecrets } from "../../../infra/base/runtime/secrets.ts";
import { ownToken, type Role, type Signing } from "../../../infra/base/runtime/tokens.ts";
import { hubApi } from "./hub-api.ts";
import { nodeOf } from "./neighbours.ts";

export interface NodeAccess {
  /** The node's plain HTTP address. */
  readonly url: string;
  /** False if the key came from the file or environment. Such a key is not stored. */
  readonly usesStoredKey: boolean;
  readonly security: Signing["security"];
  /** Unix time in milliseconds. */
  readonly startedAt: number;
  /** The release that has started the node. Those before 0.7.0 did not record it. */
  readonly version?: string;
}

interface LocalNode extends Pick<NodeAccess, "url" | "security" | "startedAt"> {
  readonly isRunning: boolean;
  readonly isGlobal: boolean;
  /** The signing key. Null if the node's key is not stored and `JWT_SECRET_KEY` is not set here. */
  readonly key: string | null;
}

export const announcements = (stateDir: string): string => join(stateDir, "nodes");
export const homes = (stateDir: string): string => join(stateDir, "node-state");
export const homeOf = (stateDir: string, hubId: string): string => join(homes(stateDir), hubId);
const accessFile = (stateDir: string, hubId: string): string => join(homeOf(stateDir, hubId), "access.json");

export function recordAccess(stateDir: string, hubId: string, access: NodeAccess): Promise<void> {
  return writeJson(accessFile(stateDir, hubId), access);
}

export function readAccess(stateDir: string, hubId: string): Promise<NodeAccess | null> {
  return readDisposableJson(accessFile(stateDir, hubId));
}

/** The nodes that run or have run from this directory, ordered by id. */
async function localNodes(stateDir: string): Promise<LocalNode[]> {
  const nodes: LocalNode[] = [];
  for (const hubId of (await readdir(homes(stateDir)).catch(() => [])).sort()) {
    const access = await readAccess(stateDir, hubId);
    if (access === null) continue;
    const key = access.usesStoredKey
      ? (await loadSecrets(stateDir)).userKey
      : signingKey(process.env.JWT_SECRET_KEY ?? "");
    const entry = await nodeOf(announcements(stateDir), hubId);
    nodes.push({ ...access, key: key || null, isRunning: entry !== null, isGlobal: entry?.tier === "global" });
  }
  return nodes;
}

export async function runningNodes(stateDir: string): Promise<LocalNode[]> {
  return (await localNodes(stateDir)).filter(({ isRunning }) => isRunning);
}

/** The running node that commands should ask, or else one that has run from this directory. */
export async function localNode(stateDir: string, token?: string): Promise<LocalNode | null> {
  const nodes = await localNodes(stateDir);
  const running = nodes.filter(({ isRunning }) => isRunning);
  if (running.length < 2) return running[0] ?? nodes[0] ?? null;
  const candidates = await Promise.all(running.map(async (node) => ({ ...node, ...(await probe(node, token)) })));
  return candidates.sort(byPreference)[0] ?? null;
}

export async function nodeToken({ key, security }: LocalNode, role: Role): Promise<string | null> {
  return key === null ? null : await ownToken({ key, security }, role);
}

/** Sends a GET request to a local node. Returns null if the node does not answer or refuses the token. */
export function askNode<T>(node: LocalNode, path: string, token?: string): Promise<T | null> {
  const api = hubApi(async (role) => token ?? (await nodeToken(node, role)) ?? "", []);
  return api<T>(node.url, path).catch(() => null);
}

interface Condition {
  readonly isLinked: boolean;
  /**
   * True if the hub is healthy or degraded. Including degraded hubs keeps consecutive commands on the same node during
   * a brief fault.
   */
  readonly isServing: boolean;
}

async function probe(node: LocalNode, token?: string): Promise<Condition> {
  const [health, status] = await Promise.all([
    askNode<Health>(node, "/health", token),
    askNode<Partial<HubStatus>>(node, "/api/status", token),
  ]);
  return { isLinked: Boolean(status?.links?.length), isServing: health !== null && health.status !== "unhealthy" };
}

type Candidate = Condition & Pick<LocalNode, "isGlobal" | "startedAt">;

/** Prefers linked, serving, global and older nodes. This keeps writes away from an accidental second global hub. */
export function byPreference(a: Candidate, b: Candidate): number {
  return (
    Number(b.isLinked) - Number(a.isLinked) ||
    Number(b.isServing) - Number(a.isServing) ||
    Number(b.isGlobal) - Number(a.isGlobal) ||
    a.startedAt - b.startedAt
  );
}
