/** A seed is the address of a hub on another machine: `[ID=]HOST:PORT`, or `[ID=]URL`. */
import type { HubId } from "../types.ts";

export interface Seed {
  /** Null accepts whichever hub answers at the URL. */
  readonly hubId: HubId | null;
  /** Base URL without a trailing slash. */
  readonly url: string;
}

export type Scheme = "http" | "https";

/** Parses a seed, with `scheme` as the default scheme. Returns null if it is invalid. */
export function parseSeed(text: string, scheme: Scheme): Seed | null {
  const { hubId, address } = seedParts(text, scheme);
  const url = URL.parse(address);
  if (url === null || !/^https?:$/.test(url.protocol) || url.username !== "" || url.password !== "") return null;
  return { hubId, url: `${url.origin}${url.pathname.replace(/\/+$/, "")}` };
}

/** Splits a seed into hub id and address without validating them. */
export function seedParts(text: string, scheme: Scheme): { readonly hubId: HubId | null; readonly address: string } {
  const [, hubId = null, address = ""] = /^(?:([A-Za-z0-9._-]+)=)?(.*)$/s.exec(text.trim()) ?? [];
  const port = /^[^/]+:(\d+)\/?$/.exec(address)?.[1];
  if (port === undefined) return { hubId, address };
  return { hubId, address: `${port === "443" ? "https" : scheme}://${address}` };
}
