/** The keys of one node: given, or drawn once for all nodes that share a state directory. */
import { createHmac } from "node:crypto";
import { bareKey, signingKey } from "../../hub-core/common/shared-key.ts";
import type { NodeFile } from "../../hub-core/config/index.ts";
import { loadSecrets, type Secrets } from "../local/secrets.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** Hubs that share the users' key share the peers' key as well, unless that is given: it is derived, one way, from the other. */
export async function nodeSecrets(
  { security }: Pick<NodeFile["settings"], "security">,
  stateDir: string,
  env: Environment,
): Promise<Secrets> {
  const shared = givenKey({ security }, env);
  const own = shared ? null : await loadSecrets(stateDir);
  const userKey = shared || (own?.userKey ?? "");
  const peerKey = env.MPREG_PEER_KEY || (own?.peerKey ?? derived(userKey));
  const previousPeerKey =
    env.MPREG_PEER_KEY_PREVIOUS || (own ? own.previousPeerKey : previousDerived(userKey, security, env));
  return { userKey, peerKey, ...(previousPeerKey && { previousPeerKey }) };
}

/** The users' key from the file or the environment. Empty when neither has one. */
export function givenKey({ security }: Pick<NodeFile["settings"], "security">, env: Environment): string {
  const { secretKey, previousSecretKeys } = security;
  return secretKey === null ? signingKey(env.JWT_SECRET_KEY ?? "") : signingKey(secretKey, previousSecretKeys);
}

/** Those of the file; the environment's where the file has none. */
export function previousUserKeys(
  { security }: Pick<NodeFile["settings"], "security">,
  env: Environment,
): readonly string[] {
  const { secretKey, previousSecretKeys } = security;
  // Other readings of the present key are no change of keys.
  const others = previousSecretKeys.filter((key) => secretKey === null || bareKey(key) !== secretKey);
  return others.length === 0 && env.JWT_SECRET_KEY_PREVIOUS
    ? [...previousSecretKeys, env.JWT_SECRET_KEY_PREVIOUS]
    : previousSecretKeys;
}

/**
 * While the users' key is being changed, so is what is derived from it. A key with a line break at its end gives another peers' key
 * than the same key without one, and other nodes may have either.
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
  return previous && derived(previous);
}

function derived(userKey: string): string {
  return createHmac("sha256", userKey).update("mpreg peers").digest("hex");
}
