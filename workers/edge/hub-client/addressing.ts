/** Parses the `/hubs/{hub_id}` prefix, which directs any API path to a specific hub. */
import type { HubId } from "../../../hub-core/base/types.ts";

export interface Addressed {
  readonly hub: HubId | null;
  /** The path without the prefix. */
  readonly path: string;
}

/** Splits an absolute URL without a fragment into path and query. This is ten times faster than `new URL`. */
export function askedOf(url: string): { readonly pathname: string; readonly search: string } {
  const path = url.indexOf("/", url.indexOf("//") + 2);
  const query = url.indexOf("?", path);
  return query < 0
    ? { pathname: url.slice(path), search: "" }
    : { pathname: url.slice(path, query), search: url.slice(query) };
}

export function addressOf(pathname: string): Addressed {
  const match = pathname.startsWith("/hubs/") && /^\/hubs\/([^/]+)(\/.*)$/.exec(pathname);
  if (!match) return { hub: null, path: pathname };
  const [, id = "", path = "/"] = match;
  try {
    return { hub: decodeURIComponent(id), path };
  } catch {
    // Keep an id with invalid percent-encoding as it is. It will match no hub.
    return { hub: id, path };
  }
}
