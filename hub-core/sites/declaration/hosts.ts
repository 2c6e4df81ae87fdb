/** Finds the site of a host name, and the service of a path. Hubs, edges and site Workers share these rules. */
import type { Site } from "./declaration.ts";

/** Reduces a `Host` header to the form that sites declare: in lower case, without a port or a final dot. */
export function hostName(authority: string): string {
  const colon = authority.lastIndexOf(":");
  const name = colon > authority.lastIndexOf("]") ? authority.slice(0, colon) : authority;
  return (name.endsWith(".") ? name.slice(0, -1) : name).toLowerCase();
}

/** An exact name wins over a wildcard, and a longer wildcard wins over a shorter one. */
export class HostTable<T> {
  readonly #values: ReadonlyMap<string, T>;

  /** The keys are the `hosts` of sites, such as `www.shop.example` or `*.shop.example`. */
  constructor(entries: Iterable<readonly [string, T]>) {
    this.#values = new Map(entries);
  }

  /** `name` comes from `hostName`. The number of look-ups depends on its labels, not on the number of sites. */
  find(name: string): T | undefined {
    let found = this.#values.get(name);
    for (let dot = name.indexOf(".", 1); found === undefined && dot > 0; dot = name.indexOf(".", dot + 1))
      found = this.#values.get(`*${name.slice(dot)}`);
    return found;
  }
}

/** The entry of `paths` with the longest prefix that ends at a segment boundary of `path`, which has no query. */
export function longestPrefix<T extends Pick<Site["paths"][number], "prefix">>(
  paths: readonly T[],
  path: string,
): T | undefined {
  let found: T | undefined;
  for (const entry of paths) {
    const { prefix } = entry;
    const matches =
      upperEscapes(path.slice(0, prefix.length)) === upperEscapes(prefix) &&
      (path.length === prefix.length || path[prefix.length] === "/");
    if (matches && prefix.length > (found?.prefix.length ?? -1)) found = entry;
  }
  return found;
}

/** Browsers write `%C3%A9`, and curl and WordPress write `%c3%a9` (RFC 3986 §6.2.2.1). */
function upperEscapes(path: string): string {
  return path.includes("%") ? path.replace(/%[\da-f]{2}/gi, (byte) => byte.toUpperCase()) : path;
}
