import { beyondToken, coversKey, coversKeysUnder } from "../../../../hub-core/base/namespaces.ts";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import type { ContextWith, HubAccess } from "../../hub-client/index.ts";

/** Returns a 403 problem if any key is outside the caller's namespaces, otherwise null. */
export function keysOutside(c: ContextWith<Pick<HubAccess, "caller">>, ...keys: readonly string[]): Problem | null {
  const { namespaces = null } = c.env.caller;
  const key = keys.find((each) => !coversKey(namespaces, each));
  return key === undefined
    ? null
    : beyondToken(`the key ${key} is in the namespace ${key.split("/", 1)[0]}`, namespaces).problem;
}

/** Like `keysOutside`, for the keys of a lease or a proposal. The caller has not named them, and must not learn them. */
export function hiddenKeysOutside(
  c: ContextWith<Pick<HubAccess, "caller">>,
  owner: "lease" | "proposal",
  keys: readonly string[],
): Problem | null {
  const { namespaces = null } = c.env.caller;
  const isCovered = namespaces === null || keys.every((key) => coversKey(namespaces, key));
  return isCovered ? null : beyondToken(`the ${owner} has a key of another namespace`, namespaces).problem;
}

/** Rejects a list or watch whose prefix spans other namespaces, instead of silently filtering the result. */
export function prefixOutside(c: ContextWith<Pick<HubAccess, "caller">>, prefix: string): Problem | null {
  const { namespaces = null } = c.env.caller;
  if (coversKeysUnder(namespaces, prefix)) return null;
  const [first = "NAMESPACE"] = namespaces ?? [];
  const what = `${prefix === "" ? "without a prefix" : `under ${prefix}`} there are keys of other namespaces`;
  return beyondToken(`${what}: use the prefix ${first.replace(/\*$/, "")}${first.endsWith("*") ? "" : "/"}`, namespaces)
    .problem;
}
