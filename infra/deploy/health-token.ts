import type { RegionAddress } from "../base/rollout/region-health.ts";
import { issueToken } from "../base/runtime/tokens.ts";
import type { Deployable } from "./deployable.ts";
import { userKeyIn } from "./user-key.ts";

const HOLDS_MS = 60_000;

/**
 * Returns a token source for regions whose `/health` requires authentication, or undefined if the signing key is not in
 * the environment.
 */
export function healthToken(
  { federation, userKey }: Pick<Deployable, "federation" | "userKey">,
  env: Readonly<Record<string, string | undefined>>,
): RegionAddress["token"] {
  const key = userKeyIn({ federation, userKey }, env);
  if (!key) return undefined;
  const { security } = federation.settings;
  return () => issueToken(key, security, { role: "viewer", subject: "mpreg-deploy", expiresInMs: HOLDS_MS });
}
