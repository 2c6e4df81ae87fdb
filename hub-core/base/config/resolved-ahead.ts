/** A federation that was resolved before its variables were known. It saves the runtime the parser. */
import type { Federation } from "./federation-file.ts";
import type { Environment } from "./variables.ts";

export interface ResolvedAhead {
  readonly federation: Federation;
  /** The assumed value of each variable that can affect the result. Null stands for "not set". */
  readonly variables: Readonly<Record<string, string | null>>;
  /** The variable that `secret_key` names. `federation` lacks its value. */
  readonly keyVariable: string | null;
}

/** Such a key is valid, and the parser would leave it unchanged. */
const PLAIN_KEY = /^[\w+/=-]{32,256}$/;

/** Returns what the parser would return with `env`, or null if only the parser can tell. */
export function completed({ federation, variables, keyVariable }: ResolvedAhead, env: Environment): Federation | null {
  if (Object.entries(variables).some(([name, value]) => (env[name] ?? null) !== value)) return null;
  if (keyVariable === null) return federation;
  const { settings } = federation;
  const secretKey = env[keyVariable] ?? "";
  if (!PLAIN_KEY.test(secretKey)) return null;
  return { ...federation, settings: { ...settings, security: { ...settings.security, secretKey } } };
}
