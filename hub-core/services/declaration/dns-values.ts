/** The values of A, AAAA and CNAME records, each in one spelling, so that they can be compared as text. */
import { isTunnel, nodeAddressOf } from "../../base/network/endpoint-address.ts";

/** Null unless the text is an address or a host name. */
export function recordValue(text: string): string | null {
  const bare = text.trim().replace(/^\[|\]$|\.$/g, "");
  if (/[/?#@\\*\]]/.test(bare)) return null;
  const value = URL.parse(`http://${bare.includes(":") ? `[${bare}]` : bare}`)?.hostname.replace(/^\[|\]$/g, "");
  // The URL standard would complete a mistyped address such as 192.0.2.
  return value && /^[\w.:-]{1,253}$/.test(value) && (typeOf(value) !== "A" || value === bare) ? value : null;
}

export function typeOf(value: string): "A" | "AAAA" | "CNAME" {
  if (value.includes(":")) return "AAAA";
  return /^[\d.]+$/.test(value) ? "A" : "CNAME";
}

/** The value that leads visitors to an endpoint. Null if only MPREG can reach it. */
export function targetOf(url: string): string | null {
  return isTunnel(url) || nodeAddressOf(url) !== null ? null : recordValue(URL.parse(url)?.hostname ?? "");
}
