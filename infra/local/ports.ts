/** Allocates ports that stay the same across restarts, because hubs store each other's addresses. */
import { readFileSync } from "node:fs";
import { createServer } from "node:net";

export type PortMap = Readonly<Record<string, number>>;

export interface PortRequest {
  readonly name: string;
  readonly preferred: number;
  /** True if the user chose this port, so there is no fallback. */
  readonly required?: boolean;
}

export interface PortRange {
  readonly first: number;
  readonly last: number;
}

export interface Machine {
  /** Why the port cannot be used, or null. See `portFault`. */
  faultOf(port: number): Promise<string | null>;
  /** The ephemeral port range. An outgoing connection may take one of these ports at any time. */
  readonly handedOut: PortRange;
}

export const HIGHEST_PORT = 65_535;
/** The search wraps around to this port, because well-known programs use many lower ones. */
const SEARCH_FROM = 10_000;
/** Ports that browsers and `fetch` do not connect to (Fetch Standard, "port blocking"). */
const BLOCKED = new Set([
  ...[
    1, 7, 9, 11, 13, 15, 17, 19, 20, 21, 22, 23, 25, 37, 42, 43, 53, 69, 77, 79, 87, 95, 101, 102, 103, 104, 109, 110,
    111,
  ],
  ...[
    113, 115, 117, 119, 123, 135, 137, 139, 143, 161, 179, 389, 427, 465, 512, 513, 514, 515, 526, 530, 531, 532, 540,
    548,
  ],
  ...[
    554, 556, 563, 587, 601, 636, 989, 990, 993, 995, 1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061, 6000, 6566,
  ],
  ...[6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080],
]);

export class UnusablePort extends Error {
  constructor(port: number, fault: string) {
    super(`port ${port} ${fault}`);
  }
}

/**
 * Gives each name its previous port, else its preferred one, else the next free one. Ephemeral ports are a last resort.
 * Throws `UnusablePort` if a required port is unavailable.
 */
export async function allocatePorts(
  requests: readonly PortRequest[],
  before: PortMap,
  machine: Machine = thisMachine(),
): Promise<PortMap> {
  const given: Record<string, number> = {};
  const taken = new Set<number>();
  for (const { name, preferred, required = false } of requests) {
    if (required) await refuseUnusable(preferred, machine);
    const port = required
      ? preferred
      : await freePort(candidates(preferred, before[name], machine.handedOut), taken, machine);
    given[name] = port;
    taken.add(port);
  }
  return given;
}

/** Throws `UnusablePort` if the port cannot be bound or browsers block it. */
export async function refuseUnusable(port: number, machine: Pick<Machine, "faultOf"> = thisMachine()): Promise<void> {
  const fault = BLOCKED.has(port) ? "is one that browsers do not connect to" : await machine.faultOf(port);
  if (fault !== null) throw new UnusablePort(port, fault);
}

async function freePort(ports: Iterable<number>, taken: ReadonlySet<number>, { faultOf }: Machine): Promise<number> {
  for (const port of ports) {
    if (!taken.has(port) && !BLOCKED.has(port) && (await faultOf(port)) === null) return port;
  }
  throw new Error("this machine has no free port left");
}

function* candidates(preferred: number, before: number | undefined, { first, last }: PortRange): Generator<number> {
  const isHandedOut = (port: number): boolean => port >= first && port <= last;
  if (before !== undefined && !isHandedOut(before)) yield before;
  const handedOut: number[] = [];
  for (const port of portsFrom(preferred)) {
    if (isHandedOut(port)) handedOut.push(port);
    else yield port;
  }
  yield* handedOut;
}

function* portsFrom(preferred: number): Generator<number> {
  for (let port = preferred; port <= HIGHEST_PORT; port++) yield port;
  for (let port = SEARCH_FROM; port < preferred && port <= HIGHEST_PORT; port++) yield port;
}

export async function portIsFree(port: number): Promise<boolean> {
  return (await portFault(port)) === null;
}

function thisMachine(): Machine {
  return { faultOf: portFault, handedOut: portsHandedOut() };
}

/** Returns why the port cannot be bound, such as "is in use", or null if it can. */
export function portFault(port: number): Promise<string | null> {
  if (port > HIGHEST_PORT) return Promise.resolve(`does not exist: ${HIGHEST_PORT} is the highest`);
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", ({ code }: NodeJS.ErrnoException) => {
      resolve(code === "EACCES" ? "needs the rights of an administrator" : "on 127.0.0.1 is in use by another program");
    });
    server.listen({ host: "127.0.0.1", port, exclusive: true }, () => server.close(() => resolve(null)));
  });
}

/** Reads the ephemeral port range on Linux. Defaults to that of RFC 6335, which macOS and Windows use. */
function portsHandedOut(): PortRange {
  try {
    const [first, last] = readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8")
      .trim()
      .split(/\s+/)
      .map(Number);
    if (first !== undefined && last !== undefined) return { first, last };
  } catch {
    // Not Linux, or /proc is hidden.
  }
  return { first: 49_152, last: HIGHEST_PORT };
}
