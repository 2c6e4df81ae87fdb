/** Derives URLs from a hub's advertised address. */
import type { HubId } from "../../hub-core/base/types.ts";

/**
 * Normalizes an address to a base URL without trailing slash, credentials, query or fragment. Maps ws(s) to http(s),
 * which the platform's `fetch` requires for upgrades. Returns null for an invalid address.
 */
export function edgeUrl(address: string): string | null {
  const base = URL.parse(address);
  if (!base) return null;
  const protocol = base.protocol.replace(/^ws(s?):$/, "http$1:");
  if (protocol !== "http:" && protocol !== "https:") return null;
  return `${protocol}//${base.host}${base.pathname.replace(/\/+$/, "")}`;
}

/** Returns the URL of `/peer/{hub_id}` at the edge with the given address. */
export function peerUrl(hub: HubId, address: string): string | null {
  const base = edgeUrl(address);
  return base === null ? null : `${base}/peer/${encodeURIComponent(hub)}`;
}
