/** A seed is the address of a hub on another machine: `[ID=]HOST:PORT`, or `[ID=]URL`. */
import type { HubId } from "../common/types.ts";

export interface Seed {
  /** Null: the hub that answers at the URL. */
  readonly hubId: HubId | null;
  /** Without a slash at its end. */
  readonly url: string;
}

export type Scheme = "http" | "https";

/** `scheme` is used where the text has none. Null: the text is no seed. */
export function parseSeed(text: string, scheme: Scheme): Seed | null {
  const { hubId, address } = seedParts(text, scheme);
  const url = URL.parse(address);
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== "" || url.password !== "") return null;
  return { hubId, url: `${url.origin}${url.pathname.replace(/\/+$/, "")}` };
}

/** The address is not checked. */
export function seedParts(text: string, scheme: Scheme): { readonly hubId: HubId | null; readonly address: string } {
  const [, hubId = null, address = ""] = /^(?:([A-Za-z0-9._-]+)=)?(.*)$/s.exec(text.trim()) ?? [];
  const port = /^[^/]+:(\d+)\/?$/.exec(address)?.[1];
  if (port === undefined) return { hubId, address };
  return { hubId, address: `${port === "443" ? "https" : scheme}://${address}` };
}
