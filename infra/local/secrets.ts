/** The keys of a local planet: drawn once, kept in its state directory. */
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { link, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { NodeFile } from "../../hub-core/config/index.ts";
import { readJson, writeJson } from "./files.ts";

export interface Secrets {
  /** Signs user tokens. */
  readonly userKey: string;
  /** Signs the tokens by which hubs know each other. */
  readonly peerKey: string;
  /** The one before, accepted until the change is finished. */
  readonly previousPeerKey?: string;
}

const MARK_LENGTH = 12;

export async function loadSecrets(stateDir: string): Promise<Secrets> {
  const kept = await readJson<Secrets>(fileIn(stateDir));
  if (kept) return kept;
  const draft = `${fileIn(stateDir)}.${randomUUID()}`;
  await writeJson(draft, { userKey: freshKey(), peerKey: freshKey() });
  // Nodes that start together must get the same keys, and only the first link succeeds. Some file systems have no links.
  await link(draft, fileIn(stateDir)).catch(({ code }: NodeJS.ErrnoException) =>
    code === "EEXIST" ? undefined : rename(draft, fileIn(stateDir)),
  );
  await rm(draft, { force: true });
  return (await readJson<Secrets>(fileIn(stateDir))) as Secrets;
}

/**
 * A region takes the keys with its next start. `finish`: from then on the key before is refused. Null: a change is under way, and a
 * third key would shut out the regions that still have the first.
 */
export async function changePeerKey(stateDir: string, finish: boolean): Promise<Secrets | null> {
  const { previousPeerKey, ...kept } = await loadSecrets(stateDir);
  if (previousPeerKey !== undefined && !finish) return null;
  const secrets = finish ? kept : { ...kept, peerKey: freshKey(), previousPeerKey: kept.peerKey };
  await writeJson(fileIn(stateDir), secrets);
  return secrets;
}

/** Tells one key from another, and nothing else of it: keys are drawn from 2²⁵⁶. */
export function markOf(key: string): string {
  return createHash("sha256").update(key).digest("hex").slice(0, MARK_LENGTH);
}

/** What the worker's runtime finds in its environment: no file that it reads has its keys. */
export function workerSecrets(
  { userKey, peerKey, previousPeerKey }: Secrets,
  previousUserKeys: readonly string[],
): Record<string, string> {
  return {
    JWT_SECRET_KEY: userKey,
    MPREG_PEER_KEY: peerKey,
    ...(previousUserKeys.length > 0 && { JWT_SECRET_KEY_PREVIOUS: previousUserKeys.join("\n") }),
    ...(previousPeerKey && { MPREG_PEER_KEY_PREVIOUS: previousPeerKey }),
  };
}

export function withoutKeys(settings: NodeFile["settings"]): NodeFile["settings"] {
  return { ...settings, security: { ...settings.security, secretKey: null, previousSecretKeys: [] } };
}

function fileIn(stateDir: string): string {
  return join(stateDir, "secrets.json");
}

function freshKey(): string {
  return randomBytes(32).toString("hex");
}
