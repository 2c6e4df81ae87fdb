import ipaddr from "ipaddr.js";

/** Names reserved for private use by RFC 6761, RFC 6762 and ICANN. */
const PRIVATE_NAMES = /(^|\.)(localhost|local|internal|home\.arpa)\.?$/i;

/** Whether `text` is an IP address. The pattern rejects most host names first, so that ipaddr.js need not be loaded. */
export function isAddress(text: string): boolean {
  return /^\d|:/.test(text) && ipaddr.isValid(text);
}

/** A URL has brackets around an IPv6 address. */
export function unbracketed(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}

export function isLoopback(host: string): boolean {
  const address = unbracketed(host);
  // Accept IPv4 only as four decimal parts, because resolvers disagree about short and octal forms.
  const isLiteral = isAddress(address) && (address.includes(":") || ipaddr.IPv4.isValidFourPartDecimal(host));
  return isLiteral ? ipaddr.parse(address).range() === "loopback" : host.toLowerCase() === "localhost";
}

/** Checks the host without resolving it. On Cloudflare, public names cannot lead into a private network. */
export function isPublicHost(hostname: string): boolean {
  const host = unbracketed(hostname);
  if (!isAddress(host)) return !PRIVATE_NAMES.test(host);
  // `process` unwraps IPv4-mapped IPv6 addresses.
  return ipaddr.process(host).range() === "unicast";
}

/** True only for the ranges of private networks, including 100.64.0.0/10, which VPNs use. */
export function isPrivateAddress(address: string): boolean {
  return ["loopback", "private", "uniqueLocal", "linkLocal", "carrierGradeNat"].includes(
    ipaddr.process(address).range(),
  );
}

/** No server has an address that is reserved for documentation (RFC 2606, 3849 and 5737). */
export function isExampleHost(hostname: string): boolean {
  return /(^|\.)(example(\.(com|net|org))?|invalid)\.?$|^(192\.0\.2|198\.51\.100|203\.0\.113)\.\d+$|^\[2001:db8:/.test(
    hostname,
  );
}
