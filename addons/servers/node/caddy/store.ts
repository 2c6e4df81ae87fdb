/** One file for each host, with the certificate's source in its first line, then the chain and the key. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";

export interface Certificate {
  readonly pem: string;
  /** The URL of an ACME directory, or `OWN`. */
  readonly source: string;
  readonly from: number;
  readonly until: number;
}

export const OWN = "caddy.certificates";
export const CERTIFICATES = "certificates";

const HOST = /^(\*\.)?[\w-][\w.-]{0,252}$/;

export const fileOf = (home: string, host: string): string => join(home, CERTIFICATES, host);

export function pemOf(source: string, chain: string, key: string): string {
  return [source, chain, key].join("\n");
}

export function storedPem(home: string, host: string): string | null {
  try {
    return HOST.test(host) ? readFileSync(fileOf(home, host), "utf8") : null;
  } catch {
    return null;
  }
}

/** `name` comes from a visitor. */
export function pemFor(home: string, name: string): string | null {
  const host = name.toLowerCase();
  return storedPem(home, host) ?? storedPem(home, host.replace(/^[^.]+/, "*"));
}

/** Null unless the text has a certificate for the host, and its key. */
export function certificateIn(pem: string | null, host: string): Certificate | null {
  if (pem === null) return null;
  try {
    const leaf = new X509Certificate(pem);
    if (!leaf.checkHost(host) || !leaf.checkPrivateKey(createPrivateKey(pem))) return null;
    const [source = ""] = pem.split("\n", 1);
    return { pem, source, from: Date.parse(leaf.validFrom), until: Date.parse(leaf.validTo) };
  } catch {
    return null;
  }
}
