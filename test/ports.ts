/** Ports for tests on real processes, which run side by side. */
import { createServer, type Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { portIsFree } from "../infra/local/ports.ts";

/**
 * Refuses connections. A port that a test has opened and closed would not do, because the system may give it to the next
 * server. Nor would port 1, which `fetch` rejects without trying it.
 */
export const CLOSED_PORT = 2;

/** The ranges end below 32,768, where the kernel's ephemeral range begins. */
const LOWEST_PORT = 10_000;
const RANGES = 18;
/** A planet uses ports up to 1,100 above its first. */
const PORTS_OF_RANGE = 1_200;
/** A caller's earlier ranges are released. Those that it still uses stay taken, because their first port is bound. */
const RESERVED_AT_ONCE = 3;

export interface PortRange {
  readonly first: number;
  release(): void;
}

const reserved: PortRange[] = [];
let range = Math.floor(Math.random() * RANGES);

/** Returns the first port of a range that no other test is using or about to use. */
export async function freePort(): Promise<number> {
  const ports = await reservePorts();
  if (reserved.push(ports) > RESERVED_AT_ONCE) reserved.shift()?.release();
  return ports.first;
}

/** Keeps other tests away from a range until it is released, even while none of its ports is bound. */
export async function reservePorts(): Promise<PortRange> {
  for (;;) {
    range = (range + 1) % RANGES;
    const first = LOWEST_PORT + range * PORTS_OF_RANGE;
    const lock = await bound(first + PORTS_OF_RANGE - 1);
    if (lock && (await portIsFree(first))) return { first, release: () => void lock.close() };
    lock?.close();
    await sleep(10);
  }
}

/** A listening socket serves as a lock between processes, and ends with its process. */
function bound(port: number): Promise<Server | null> {
  return new Promise((resolve) => {
    const server = createServer().unref();
    server.once("error", () => resolve(null)).listen(port, "127.0.0.1", () => resolve(server));
  });
}
