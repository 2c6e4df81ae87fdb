/** Opens connections to origins. */
import { lookup } from "node:dns";
import { connect, isIP, type LookupFunction, type Socket } from "node:net";
import tls, { type ConnectionOptions, type SecureContext } from "node:tls";
import { isPublicHost } from "../../../hub-core/base/network/public-host.ts";
import "../distant-hosts.ts";

export interface OriginOptions {
  /** Only the scheme, the host and the port count. */
  readonly url: string;
  /** The SNI, for which the certificate must be valid. The default is the URL's host. */
  readonly servername?: string | null | undefined;
  /** Authorities in PEM, which are trusted besides Node's and the system's. */
  readonly ca?: string | undefined;
  /** Trusts `ca` alone. */
  readonly isCaOnly?: boolean;
  /** Refuses private addresses, also behind a public name. */
  readonly isPublicOnly?: boolean;
  /** A Unix socket that is used instead of the host and the port. */
  readonly socketPath?: string;
}

export type Connect = (protocol: "http/1.1" | "h2") => Promise<Socket>;

export const CONNECT_WITHIN_MS = 3_000;
export const TCP_KEEP_ALIVE_MS = 60_000;
const MAX_CONTEXTS = 64;
const contexts = new Map<string | undefined, SecureContext>();

export function connectorOf({ url, servername, ca, isCaOnly, isPublicOnly, socketPath }: OriginOptions): Connect {
  const { protocol: scheme, hostname, port } = new URL(url);
  const isSecure = scheme === "https:";
  const host = hostname.replace(/^\[|\]$/g, "");
  const name = servername || host;
  const address = {
    ...(socketPath ? { path: socketPath } : { host, port: Number(port) || (isSecure ? 443 : 80) }),
    ...(isPublicOnly && { lookup: publicLookup }),
  };
  const secured = (protocol: string): ConnectionOptions => ({
    ...address,
    ...(!isIP(name) && { servername: name }),
    secureContext: isCaOnly ? tls.createSecureContext({ ca }) : contextOf(ca),
    ALPNProtocols: [protocol],
  });
  return (protocol) =>
    new Promise((resolve, reject) => {
      if (isPublicOnly && !isPublicHost(hostname)) throw new Error(`${hostname} is not a public address`);
      const socket = isSecure ? tls.connect(secured(protocol)) : connect(address);
      const giveUp = (): void => void socket.destroy(new Error(`cannot connect within ${CONNECT_WITHIN_MS} ms`));
      const timer = setTimeout(giveUp, CONNECT_WITHIN_MS).unref();
      socket.on("error", reject).once(isSecure ? "secureConnect" : "connect", () => {
        clearTimeout(timer);
        resolve(socket.setNoDelay().setKeepAlive(true, TCP_KEEP_ALIVE_MS));
      });
    });
}

export function contextOf(ca: string | undefined): SecureContext {
  const known = contexts.get(ca);
  if (known) return known;
  if (contexts.size >= MAX_CONTEXTS) contexts.clear();
  const context = tls.createSecureContext(ca === undefined ? {} : { ca: [...new Set(usualAuthorities()), ca] });
  contexts.set(ca, context);
  return context;
}

/** A list of authorities replaces the default one. */
export function usualAuthorities(): readonly string[] {
  return [...tls.getCACertificates(), ...tls.getCACertificates("system")];
}

const publicLookup: LookupFunction = (name, options, done) => {
  lookup(name, { ...options, all: true }, (error, found) => {
    const open = found?.filter(({ address, family }) => isPublicHost(family === 6 ? `[${address}]` : address));
    if (!open?.[0]) done(error ?? new Error(`${name} has no public address`), []);
    else if (options.all) done(null, open);
    else done(null, open[0].address, open[0].family);
  });
};
