/** The one rule for the `Host` and the TLS name of a request or a check to an endpoint. */
import { isNodeEndpoint, isTunnel } from "../../base/network/endpoint-address.ts";

export interface SentHost {
  /** Null means the endpoint's own host and port. */
  readonly host: string | null;
  /** The SNI, for which the certificate must be valid. Null means the endpoint's own host. */
  readonly servername: string | null;
}

declare module "../../base/checks/outcome.ts" {
  interface HttpCheck {
    /** Set if the URL is at an endpoint of a site. `ca` is an authority to trust, as PEM. `direct` means `delivery: dns`. */
    readonly visitor?:
      | (SentHost & { readonly site: string; readonly ca?: string | undefined; readonly direct?: boolean })
      | undefined;
  }
}

const OWN: SentHost = { host: null, servername: null };
const NAMELESS = /^http:\/\/(localhost|[\d.]+|\[[^\]]+\])(:\d+)?($|[/?])/i;

/**
 * `rule` is the service's `host_header`. `site` is the visitor's host and port, or null for a request without a site.
 * Without a rule, only an endpoint that has no name of its own gets the site's.
 */
export function sentHost(rule: string | undefined, endpoint: string, site: string | null): SentHost {
  if (rule === undefined)
    return isTunnel(endpoint) || NAMELESS.test(endpoint) || isNodeEndpoint(endpoint)
      ? { host: site, servername: null }
      : OWN;
  const host = rule === "site" ? site : rule === "endpoint" ? null : rule;
  if (host === null) return OWN;
  const name = host.replace(/\.?(:\d*)?$/, "").toLowerCase();
  // SNI cannot be an address (RFC 6066 §3).
  return { host, servername: /^([\d.]+|\[.*)$/.test(name) ? null : name };
}
