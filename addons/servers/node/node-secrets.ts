/** A node's keys. They are either configured, or generated once per state directory. */
import { createHmac } from "node:crypto";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { bareKey, signingKey } from "../../../hub-core/base/input/shared-key.ts";
import { loadSecrets, type Secrets } from "../../../infra/base/runtime/secrets.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** By default the peer key is derived from a configured user key, so that nodes need to share only one secret. */
export async function nodeSecrets(
  { security }: Pick<NodeFile["settings"], "security">,
  stateDir: string,
  env: Environment,
): Promise<Secrets> {
  const shared = givenKey({ security }, env);
  const own = shared ? null : await loadSecrets(stateDir);
  const userKey = shared || (own?.userKey ?? "");
  const peerKey = env.MPREG_PEER_KEY || (own?.peerKey ?? derivedPeerKey(userKey));
  const previousPeerKey =
    env.MPREG_PEER_KEY_PREVIOUS || (own ? own.previousPeerKey : previousDerived(userKey, security, env));
  return { userKey, peerKey, ...(previousPeerKey && { previousPeerKey }) };
}

/** The users' key from the file or the environment. Empty when neither has one. */
export function givenKey({ security }: Pick<NodeFile["settings"], "security">, env: Environment): string {
  const { secretKey, previousSecretKeys } = security;
  return secretKey === null ? signingKey(env.JWT_SECRET_KEY ?? "") : signingKey(secretKey, previousSecretKeys);
}

/** The previous user keys from the file, or else from the environment. */
export function previousUserKeys(
  { security }: Pick<NodeFile["settings"], "security">,
  env: Environment,
): readonly string[] {
  const { secretKey, previousSecretKeys } = security;
  // Ignore white space variants of the current key, which are not really previous keys.
  const others = previousSecretKeys.filter((key) => secretKey === null || bareKey(key) !== secretKey);
  return others.length === 0 && env.JWT_SECRET_KEY_PREVIOUS
    ? [...previousSecretKeys, env.JWT_SECRET_KEY_PREVIOUS]
    : previousSecretKeys;
}

/**
 * The peer key derived from the previous user key during a rotation. Otherwise it is derived from the trimmed current
 * key, because other nodes may have that key without its trailing newline.
 */
function previousDerived(
  userKey: string,
  security: NodeFile["settings"]["security"],
  env: Environment,
): string | undefined {
  if (env.MPREG_PEER_KEY) return undefined;
  const bare = bareKey(userKey);
  const all = [...security.previousSecretKeys, ...(env.JWT_SECRET_KEY_PREVIOUS?.split("\n") ?? [])];
  const previous = all.find((key) => key !== "" && bareKey(key) !== bare) ?? (bare === userKey ? undefined : bare);
  return previous && derivedPeerKey(previous);
}

export function derivedPeerKey(userKey: string): string {
  return createHmac("sha256", userKey).update("mpreg peers").digest("hex");
}
