/** The addresses of private networks, and the bindings and variables through which a Worker learns of them. */
import ipaddr from "ipaddr.js";
import { isAddress, unbracketed } from "./public-host.ts";

const BINDING = "NETWORK_";
const VARIABLE = "MPREG_";

interface Network {
  readonly name: string;
  /** IP addresses, ranges, host names, and wildcards such as `*.office.internal`. */
  readonly addresses: readonly string[];
}

export function bindingOf(name: string): string {
  return BINDING + name.toUpperCase().replaceAll("-", "_");
}

/** Each binding comes with a variable that lists its addresses. */
export function networkVariables(networks: readonly Network[] = []): Record<string, string> {
  return Object.fromEntries(networks.map(({ name, addresses }) => [VARIABLE + bindingOf(name), addresses.join(" ")]));
}

/** The reverse of `networkVariables`. Returns the addresses by the name of their binding. */
export function addressesByBinding(env: object): [binding: string, addresses: string[]][] {
  return Object.entries(env)
    .filter(([name]) => name.startsWith(VARIABLE + BINDING))
    .map(([name, addresses]) => [name.slice(VARIABLE.length), String(addresses).split(" ")]);
}

/** Whether two addresses of networks have a host in common. The second may also be the host of a URL. */
export function overlap(a: string, b: string): boolean {
  const first = rangeOf(a);
  const second = rangeOf(b);
  if (first === null || second === null) return includesName(a, b) || includesName(b, a);
  return first[0].kind() === second[0].kind() && first[0].match(second[0], Math.min(first[1], second[1]));
}

/** Null for a host name. */
export function rangeOf(address: string): ReturnType<typeof ipaddr.parseCIDR> | null {
  if (address.includes("/")) return ipaddr.parseCIDR(address);
  const host = unbracketed(address);
  if (!isAddress(host)) return null;
  const parsed = ipaddr.process(host);
  return [parsed, parsed.kind() === "ipv4" ? 32 : 128];
}

function includesName(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, "");
  return pattern.startsWith("*.") ? name.endsWith(pattern.slice(1)) : name === pattern;
}
