/** An address that was copied from documentation belongs to somebody else, so it must never get a token. */
import type { Federation } from "./federation-file.ts";

/** Host names from documentation: those that RFC 2606 reserves for it, and the workers.dev subdomain `example`. */
export const PLACEHOLDER = /(^|\.)(example(\.(com|net|org|workers\.dev))?|invalid)\.?$/;

export function isPlaceholder(url: string | null): boolean {
  return PLACEHOLDER.test(URL.parse(url ?? "")?.hostname ?? "");
}

/** Treats each placeholder as an address that is not known yet. */
export function withoutPlaceholders(federation: Federation): Federation {
  const cleared = <T extends { readonly url: string | null }>(entry: T): T =>
    isPlaceholder(entry.url) ? { ...entry, url: null } : entry;
  const { regions, hubs, gateway } = federation;
  return {
    ...federation,
    regions: regions.map(cleared),
    hubs: hubs.map(cleared),
    ...(gateway && { gateway: cleared(gateway) }),
  };
}
