/** The namespaces that a caller may access. A trailing `*` matches any suffix, and null means unrestricted. */
export type Namespaces = readonly string[] | null;

export function covers(limit: Namespaces, namespace: string): boolean {
  if (limit === null) return true;
  return limit.some((name) => (name.endsWith("*") ? namespace.startsWith(name.slice(0, -1)) : namespace === name));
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
