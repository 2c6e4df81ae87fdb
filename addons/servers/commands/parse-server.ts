/** Reads places, servers and ports as people type them. */
import { isIP, isIPv6 } from "node:net";
import { findPlace, isLoopback, type Place, suggestPlace } from "../../../hub-core/base/config/index.ts";
import { usageError } from "../../../infra/base/errors.ts";
import { freshKey } from "../../../infra/base/runtime/secrets.ts";
import { wholeNumber } from "../../../infra/cli/parse-number.ts";
import { label } from "../../../infra/deploy/first-files.ts";
import { PORTS, type Server } from "../deploy/join-file.ts";

/** The global hub, and the default of `limits.max_regional_hubs`. */
const MAX_SERVERS = 11;
const MAX_NAME_LENGTH = 40;

export function placeOf(typed: string): Place {
  const found = findPlace(typed.trim());
  if (found) return found;
  const nearest = suggestPlace(typed.trim());
  throw usageError(
    `no place named ${typed} is known: give a city, an airport or a cloud region${nearest ? `, such as ${nearest}` : ""}`,
  );
}

/** Appends the servers of `London=A`, `London=A,B` or `London=A, Portland, ME=B`. */
export function withTypedServers(present: readonly Server[], typed: string): Server[] {
  const [, place, list, rest] =
    /^([^=]+)=\s*([^=,;\s]+(?:[,;\s]+[^=,;\s]*[.:][^=,;\s]+)*)(?:[,;\s]+([^=]+=.*)?)?$/s.exec(typed) ?? [];
  if (place === undefined || list === undefined)
    throw usageError(`${typed}: expected a place and an address, such as London=192.0.2.1`);
  const { coordinates, label: meant } = placeOf(place);
  const stem = label((label(place) || label(meant) || "server").slice(0, MAX_NAME_LENGTH));
  const servers = [...present];
  const addresses = list.split(/[,;\s]+/);
  const slip = addresses.find((each) => /^\p{L}+:\d+\./u.test(each));
  if (slip) throw usageError(`${slip}: expected = between the place and the address`);
  const families = addresses.map((each) => isIP(freeAddress(each, [])));
  if (families.includes(4) && families.includes(6))
    throw usageError(`${list}: give one address for each server. For a second server, repeat ${place.trim()}=`);
  for (const each of addresses) {
    let name = stem;
    for (let n = 2; servers.some((other) => other.name === name); n++) name = `${stem}-${n}`;
    servers.push({ name, place: place.trim(), coordinates, address: freeAddress(each, servers), key: freshKey() });
  }
  if (servers.length > MAX_SERVERS) throw usageError(`at most ${MAX_SERVERS} servers can join`);
  return rest ? withTypedServers(servers, rest) : servers;
}

/** Accepts what is pasted from `ssh`, `ip address` or a browser. */
export function freeAddress(typed: string, others: readonly Server[]): string {
  const bare = typed
    .trim()
    .replace(/^(\w+:\/\/)?([\w.-]+@)?|\.?(\/\d*)?$/g, "")
    .replace(/^\[(.*)\]$/, "$1");
  const url = `http://${isIPv6(bare) ? `[${bare}]` : bare}`;
  const address = URL.canParse(url) ? new URL(url).hostname.replace(/^\[|\]$/g, "") : "";
  // A URL would read 192.0.2 as 192.0.0.2, and 010 as 8.
  const isName = !isIP(address) && /^[a-z\d-]+(\.[a-z\d-]+)*$/.test(address) && !/[:/?#]/.test(bare);
  const isMistyped = isName && /^[\dlo]+(\.[\dlo]+){3}$/.test(address);
  if (address === "" || isMistyped || !(isIP(bare) || isName))
    throw usageError(`${typed}: expected the server's IP address or host name, without a port`);
  if (address === "0.0.0.0" || address.endsWith("::"))
    throw usageError(`${typed} is a network. Give the server's own address`);
  const twin = others.find((other) => other.address === address);
  if (twin) throw usageError(`${address} is already the address of ${twin.name}`);
  const local = others.length > 0 && [address, ...others.map((other) => other.address)].find(isLoopback);
  if (local) throw usageError(`other servers cannot reach ${local}. To try MPREG on one machine, use mpreg start`);
  return address;
}

export function applicationPort(typed: string, flag: string): number {
  const port = wholeNumber(typed.trim().replace(/^(localhost|127\.0\.0\.1)?:/i, ""), flag, { least: 1, most: 65_535 });
  if (Object.values<number>(PORTS).includes(port))
    throw usageError(`${flag} ${port}: MPREG itself needs that port. Let the application use another, such as 3000`);
  return port;
}
