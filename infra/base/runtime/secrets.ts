/** The keys of a local planet, generated once and stored in its state directory. */
import { createHash, randomBytes, randomUUID } from "node:crypto";
import { link, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { readJson, writeJson } from "./files.ts";

export interface Secrets {
  /** Signs user tokens. */
  readonly userKey: string;
  /** Signs the tokens with which hubs authenticate each other. */
  readonly peerKey: string;
  /** The previous peer key, accepted until the rotation is finished. */
  readonly previousPeerKey?: string | undefined;
}

const FINGERPRINT_LENGTH = 12;

export async function loadSecrets(stateDir: string): Promise<Secrets> {
  const kept = await readJson<Secrets>(fileIn(stateDir));
  if (kept) return kept;
  const draft = `${fileIn(stateDir)}.${randomUUID()}`;
  await writeJson(draft, { userKey: freshKey(), peerKey: freshKey() });
  // `link` fails if the file exists, so concurrently starting nodes get the same keys. Without hard links, use rename.
  await link(draft, fileIn(stateDir)).catch(({ code }: NodeJS.ErrnoException) =>
    code === "EEXIST" ? undefined : rename(draft, fileIn(stateDir)),
  );
  await rm(draft, { force: true });
  return (await readJson<Secrets>(fileIn(stateDir))) as Secrets;
}

/**
 * Starts a rotation, or with `finish` drops the previous key. Regions load the keys at their next start. Returns null
 * if a rotation is already in progress, because a third key would lock out regions that use the first.
 */
export async function changePeerKey(stateDir: string, finish: boolean): Promise<Secrets | null> {
  const { previousPeerKey, ...kept } = await loadSecrets(stateDir);
  if (previousPeerKey !== undefined && !finish) return null;
  const secrets = finish ? kept : { ...kept, peerKey: freshKey(), previousPeerKey: kept.peerKey };
  await writeJson(fileIn(stateDir), secrets);
  return secrets;
}

/** A key's fingerprint. It is safe to show, because keys have 256 random bits. */
export function fingerprintOf(key: string): string {
  return createHash("sha256").update(key).digest("hex").slice(0, FINGERPRINT_LENGTH);
}

/** The environment variables that pass the keys to workerd, which keeps them out of its configuration file. */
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

export function freshKey(): string {
  return randomBytes(32).toHex();
}
