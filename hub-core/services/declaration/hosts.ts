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
  let longest = 0;
  const asked = paths.length > 0 ? normalized(`${path}/`) : "";
  for (const entry of paths) {
    const prefix = normalized(`${entry.prefix}/`);
    if (prefix.length <= longest || !asked.startsWith(prefix)) continue;
    found = entry;
    longest = prefix.length;
  }
  return found;
}

/** The rest of a path that has the prefix, however it spells that. */
export function withoutPrefix(path: string, prefix: string): string {
  return prefix.split("/").reduce((rest, segment) => (segment ? rest.replace(/^\/+[^/]+/, "") : rest), path);
}

/** `%c3` is `%C3`, and `%61` is `a` (RFC 3986 §6.2.2). As in nginx, repeated slashes count as one. */
function normalized(path: string): string {
  if (!path.includes("%") && !path.includes("//")) return path;
  return path.replace(/\/+/g, "/").replace(/%[\da-f]{2}/gi, (byte) => {
    const letter = String.fromCharCode(Number(byte.replace("%", "0x")));
    return /[\w.~-]/.test(letter) ? letter : byte.toUpperCase();
  });
}

export function sitesByHost<Site extends { readonly hosts: readonly string[] }>(
  sites: readonly Site[],
): HostTable<Site> {
  return new HostTable(sites.flatMap((site) => site.hosts.map((host) => [host, site] as const)));
}
