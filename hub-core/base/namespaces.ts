import { type Refusal, refused } from "./problem.ts";
import { DEFAULT_NAMESPACE } from "./types.ts";

/** The namespaces that a caller may access. A trailing `*` matches any suffix, and null means unrestricted. */
export type Namespaces = readonly string[] | null;

export function covers(limit: Namespaces, namespace: string): boolean {
  if (limit === null) return true;
  return limit.some((name) => (name.endsWith("*") ? namespace.startsWith(name.slice(0, -1)) : namespace === name));
}

/** `what` may contain a name of another namespace only if the caller has sent that name. */
export function beyondToken(what: string, namespaces: Namespaces): Refusal {
  const detail = `${what}; the token is limited to ${namespaces?.join(", ") || "none"}`;
  return refused(403, "forbidden", detail, { namespaces });
}

/** The namespace that a caller means without naming one, if `limit` excludes the default namespace. */
export function impliedNamespace(limit: Namespaces = null): string | undefined {
  return covers(limit, DEFAULT_NAMESPACE) ? undefined : limit?.find((name) => !name.endsWith("*"));
}

/** True if `limit` allows the key's namespace, which is the part before its first slash. */
export function coversKey(limit: Namespaces, key: string): boolean {
  return covers(limit, key.split("/", 1)[0] as string);
}

/** True if `limit` allows every key that starts with `prefix`. */
export function coversKeysUnder(limit: Namespaces, prefix: string): boolean {
  if (limit === null) return true;
  if (prefix.includes("/")) return coversKey(limit, prefix);
  return limit.some((name) => name.endsWith("*") && prefix.startsWith(name.slice(0, -1)));
}

/** True if an agent's token names the cluster or service. A pattern may have one `*`, as in `k8s:paris:*` or `*@node-1`. */
export function coversName(patterns: readonly string[], id: string): boolean {
  return patterns.some((pattern) => {
    const [head = "", tail] = pattern.split("*");
    return tail === undefined ? id === head : id.startsWith(head) && id.slice(head.length).endsWith(tail);
  });
}

/** A hub stores the caller with an agent's socket, where the platform allows 2 KiB. */
const MAX_PATTERN_CHARS = 512;

/** Returns what is wrong with the clusters and services of an agent's token, or null. */
export function namesFault(patterns: readonly string[]): string | null {
  if (patterns.join().length > MAX_PATTERN_CHARS) return `at most ${MAX_PATTERN_CHARS} characters in total`;
  const isValid = patterns.length > 0 && patterns.every((each) => /^(?=.)[\w.:@-]*(\*[\w.:@-]*)?$/.test(each));
  return isValid ? null : "names of letters, digits and . _ : @ -, each with at most one *";
}

/** Returns null if the cluster or service is one of an agent's own. */
export function foreignName(own: readonly string[], id: string, kind = "cluster"): Refusal | null {
  if (coversName(own, id)) return null;
  const detail = `the token has the role agent for ${own.join(", ") || `no ${kind}`}, and not for the ${kind} ${id}`;
  return refused(403, "forbidden", detail, { [`${kind}s`]: own });
}
