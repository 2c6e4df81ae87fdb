/** One server that plays all clusters of a scenario, and counts what they receive besides real requests. */
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { endsOf, FIRST } from "./addresses.ts";
import type { Network } from "./network.ts";

/** A CDN passes the health page on, or caches it and says so, or caches it without any header that would show that. */
export type Cdn = "passing" | "caching" | "hidden";

export interface Behaviour {
  /** The time of the health page. Null for a cluster without a check. */
  readonly pageMs: number | null;
  readonly cdn?: Cdn | undefined;
}

export interface Visit {
  /** Null if the peer had closed the connection before the server accepted it. */
  readonly ends: ReturnType<typeof endsOf>;
  /** A `probe` is a connection without a request, or a request that a web server answers without the application. */
  readonly kind: "check" | "probe" | "work";
}

export const CLUSTER_PORT = 7_000;
export const HEALTH_PATH = "/health";
/** The least time that each service takes, in turn. A request takes up to half as long again. */
const SERVICE_MS = [0, 20, 50, 200];
/** Longer than the interval of checks, as at nginx. */
const KEEP_ALIVE_MS = 75_000;

export class Clusters {
  /** Everything that was not a real request. */
  readonly visits: Visit[] = [];
  readonly #behaviours: ReadonlyMap<number, Behaviour>;
  readonly #network: Network;
  readonly #roll: () => number;
  readonly #expected = new Set<string>();
  readonly #silent = new WeakMap<Socket, Visit>();
  #issued = 0;

  constructor(behaviours: ReadonlyMap<number, Behaviour>, network: Network, roll: () => number) {
    this.#behaviours = behaviours;
    this.#network = network;
    this.#roll = roll;
  }

  async listen(): Promise<void> {
    const server = createServer({ keepAliveTimeout: KEEP_ALIVE_MS }, (request, response) =>
      this.#answer(request, response),
    );
    server.on("connection", (socket) => {
      const visit: Visit = { ends: endsOf(socket.remoteAddress), kind: "probe" };
      if (visit.ends?.source === FIRST.judge) return;
      this.visits.push(visit);
      this.#silent.set(socket, visit);
    });
    await once(server.listen(CLUSTER_PORT, "127.0.0.1"), "listening");
  }

  /** The path for one real request. If it arrives twice, the second one is work that nobody asked for. */
  issue(service: number): string {
    const path = `/work/${service}/${this.#issued++}`;
    this.#expected.add(path);
    return path;
  }

  #answer({ socket, method, url = "" }: IncomingMessage, response: ServerResponse): void {
    const silent = this.#silent.get(socket);
    if (silent) this.visits.splice(this.visits.lastIndexOf(silent), 1);
    this.#silent.delete(socket);
    const ends = endsOf(socket.remoteAddress);
    const { source = 0, destination = 0 } = ends ?? {};
    const { pageMs = null, cdn } = this.#behaviours.get(destination) ?? {};
    const wayMs = this.#network.behindCdnMs(source, destination);
    const headers = cdn && cdn !== "hidden" ? { via: "1.1 cdn", "cf-ray": "8a1f2b3c4d5e6f70-XXX" } : {};
    const reply = (afterMs: number, status: number, more = {}): void => {
      const send = (): void => void response.writeHead(status, { ...headers, ...more }).end(String(destination));
      if (afterMs > 0) setTimeout(send, afterMs);
      else send();
    };
    if (this.#expected.delete(url)) {
      const leastMs = SERVICE_MS[Number(url.split("/")[2]) % SERVICE_MS.length] ?? 0;
      return reply(wayMs + leastMs * (1 + this.#roll() ** 2 / 2), 200);
    }
    if (method === "OPTIONS" && url === "*") {
      this.visits.push({ ends, kind: "probe" });
      return reply(0, 204);
    }
    const isPage = url.split("?")[0] === HEALTH_PATH;
    const isFromHub = source >= FIRST.region && source < FIRST.edge;
    this.visits.push({ ends, kind: isPage && isFromHub ? "check" : "work" });
    if (!isPage) return reply(wayMs, 404);
    if (cdn === "caching") return reply(0, 200, { age: "12", "cf-cache-status": "HIT" });
    reply(cdn === "hidden" ? 0 : wayMs + (pageMs ?? 0), 200);
  }
}
