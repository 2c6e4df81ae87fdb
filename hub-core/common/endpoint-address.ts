/** The parts of a registered endpoint, for consumers that need a host and a port instead of a URL. */

export interface EndpointAddress {
  readonly scheme: string;
  /** In lower case. An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
}

export function isHttp(url: string): boolean {
  return /^https?:/i.test(url);
}

/**
 * Splits an endpoint URL into scheme, host and port. `url` has passed `endpointUrlSchema`, so only HTTP and HTTPS may
 * lack a port.
 */
export function addressOf(url: string): EndpointAddress {
  const { protocol, hostname, port } = new URL(url);
  return {
    scheme: protocol.slice(0, -1),
    // The URL standard normalises hosts only for the schemes that it knows.
    host: new URL(`http://${hostname}`).hostname.replace(/^\[|\]$/g, ""),
    port: Number(port || (protocol === "https:" ? 443 : 80)),
  };
}

export function urlOf({ scheme, host, port }: EndpointAddress): string {
  return `${scheme}://${host.includes(":") ? `[${host}]` : host}:${port}`;
}
