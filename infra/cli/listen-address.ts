/** The value of a flag that opens a listener, such as `--dns`. */
import { isIP } from "node:net";
import type { ListenAddress } from "../agent/part.ts";
import { CommandError, usageError } from "../base/errors.ts";
import { HIGHEST_PORT } from "../local/ports.ts";
import { wholeNumber } from "./parse-number.ts";

const LISTEN_FAULTS: Readonly<Record<string, string>> = {
  EADDRINUSE: "is in use by another program",
  EACCES: "needs the rights of an administrator",
  EADDRNOTAVAIL: "is not an address of this machine",
};

/** `8600`, `0.0.0.0:8600` or `[::1]:8600`. A port alone means loopback. */
export function listenAddress(typed: string, flag: string): ListenAddress {
  const colon = typed.lastIndexOf(":");
  const name = colon < 0 ? "localhost" : typed.slice(0, colon).trim().toLowerCase();
  const host = name === "localhost" ? "127.0.0.1" : name.replace(/^\[|\]$/g, "");
  if (isIP(host) === 0)
    throw usageError(`${flag} ${typed} is neither a port nor an IP address with a port, such as 0.0.0.0:8600`);
  return { host, port: wholeNumber(typed.slice(colon + 1), flag, { least: 1, most: HIGHEST_PORT }) };
}

/** Calls `open` with the address. If that cannot listen there, the error names the flag. */
export async function listenAt<T>(typed: string, flag: string, open: (at: ListenAddress) => Promise<T>): Promise<T> {
  const at = listenAddress(typed, flag);
  return open(at).catch((error: NodeJS.ErrnoException) => {
    const fault = LISTEN_FAULTS[error.code ?? ""];
    throw fault ? new CommandError(`port ${at.port} on ${at.host} ${fault}: choose another with ${flag}`) : error;
  });
}
