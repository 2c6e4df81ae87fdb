/** The keys and values in which MPREG keeps its own state, including the sessions and locks of Consul's API. */
import type { StoredKey } from "./stored-key.ts";

const INTERNAL = /^(mpreg|[^/]+\/\.consul)\//;
/** Values are compact JSON, and only the last field of this wrapper holds a user's text. */
const NAMES_SESSION = /^\{"\$consul":\{[^{}]*"session":/;

export function isInternal(key: string): boolean {
  return INTERNAL.test(key);
}

/** Whether the key has a holder. A session of Consul's API counts until its key is written again. */
export function isLock({ lease, value }: Pick<StoredKey, "lease" | "value">): boolean {
  return lease !== null || NAMES_SESSION.test(value);
}
