/** Keeps a node from sending tokens, keys and tunnels over the internet without TLS, unless its file chooses that. */
import { lookup } from "node:dns/promises";
import {
  type ConfigError,
  isLoopback,
  isWildcard,
  type NodeFile,
  schemeOf,
} from "../../../hub-core/base/config/index.ts";
import { isAddress, isPrivateAddress, isPublicHost, unbracketed } from "../../../hub-core/base/network/public-host.ts";

type Resolve = (name: string) => Promise<readonly string[]>;
type Plain = readonly [key: string, host: string];

const SEEDS = "network.seeds";

/** Returns an error for the first address that is public and has no TLS. It resolves names, so the parser cannot do it. */
export async function plainAddressErrors(node: NodeFile, resolve: Resolve = addressesOf): Promise<ConfigError[]> {
  const found = await Promise.all(
    plainAddressesOf(node).map(async ([path, host]): Promise<ConfigError[]> => {
      const fault = await faultOf(unbracketed(host), path === SEEDS, resolve);
      if (fault === null) return [];
      const remedy =
        path === "network.tunnel_url"
          ? "Use an https URL"
          : "Set security.tls_enabled: true with cert_file and key_file, or use a private address";
      const message = `${path}: ${host} ${fault}, so tokens and data could cross the internet without TLS. ${remedy}. To accept plain HTTP, set security.tls_enabled: false`;
      return [{ line: null, column: null, path, value: host, expected: "TLS, or a private address", message }];
    }),
  );
  return found.flat().slice(0, 1);
}

function plainAddressesOf({ hub, listenHost, tunnels, seeds, tls, settings }: NodeFile): Plain[] {
  const { tlsEnabled } = settings.security;
  if (tlsEnabled === false) return [];
  const ifPlain = (key: string, url: string): Plain[] => {
    const { protocol, hostname } = new URL(url);
    return protocol === "http:" ? [[key, hostname]] : [];
  };
  const tunnel = tunnels?.url ? ifPlain("network.tunnel_url", tunnels.url) : [];
  // While a federation changes to TLS, a node with a certificate still needs the seeds that have none.
  if (schemeOf(tls) === "https") return tunnel;
  return [
    // A wildcard says nothing about the network that callers use. The advertised address does.
    ...(isWildcard(listenHost) ? [] : [["network.listen_host", listenHost] as const]),
    ...ifPlain("network.advertise_url", hub.address),
    ...tunnel,
    // Agents dial this port at the advertised host, past a proxy that terminates TLS for the API.
    ...(tunnels && !tunnels.url && isWildcard(listenHost)
      ? [["network.tunnel_port", new URL(hub.address).hostname] as const]
      : []),
    ...seeds.flatMap(({ url }) => ifPlain(SEEDS, url)),
  ];
}

async function faultOf(host: string, mayBeAbsent: boolean, resolve: Resolve): Promise<string | null> {
  if (isAddress(host)) return isPrivateAddress(host) ? null : "is a public address";
  if (!isPublicHost(host)) return null;
  // Many systems resolve their own name to loopback, whatever other machines get.
  const addresses = (await resolve(host).catch(() => [])).filter((address) => !isLoopback(address));
  const open = addresses.find((address) => !isPrivateAddress(address));
  if (open) return `has the public address ${open}`;
  const isKnown = addresses.length > 0 || !host.includes(".");
  return isKnown || mayBeAbsent ? null : "has no private address that this machine can look up";
}

async function addressesOf(name: string): Promise<string[]> {
  return (await lookup(name, { all: true })).map(({ address }) => address);
}
