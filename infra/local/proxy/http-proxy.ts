/** The front door's TCP server. It limits the number of connections and enforces timeouts. */
import { createServer, type Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { listen } from "../../runtime/listen.ts";
import { ClientConnection, type ProxyState } from "./client-connection.ts";
import type { Edge } from "./edge.ts";
import { Refusal } from "./refusal.ts";
import type { SiteRoute } from "./site-route.ts";

const MAX_CONNECTIONS = 2_000;
const CHECK_EVERY_MS = 1_000;
const POLL_MS = 20;

export class HttpProxy {
  readonly #server: Server;
  readonly #connections = new Set<ClientConnection>();
  readonly #state: ProxyState;
  readonly #checks: NodeJS.Timeout;

  /** `edges` returns the edges in their current order of preference. */
  constructor(edges: () => readonly Edge[], sites: SiteRoute | null = null, maxConnections = MAX_CONNECTIONS) {
    this.#state = { edges, sites, waiting: new Set() };
    // Allow half-open sockets, because a client may close its side and still wait for the response.
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
      const isFull = this.#connections.size >= maxConnections;
      const [longestWaiting] = this.#state.waiting;
      const connection = new ClientConnection(client, this.#state);
      this.#connections.add(connection);
      client.once("close", () => this.#connections.delete(connection));
      if (isFull && longestWaiting) longestWaiting.close();
      else if (isFull) connection.refused(tooMany(maxConnections));
    });
    this.#checks = setInterval(() => this.closeLate(performance.now()), CHECK_EVERY_MS);
  }

  /** Closes connections that are too slow or have been idle for too long. */
  closeLate(now: number): void {
    for (const connection of this.#connections) connection.checkDeadline(now);
  }

  /** Resolves to the bound port. */
  listen(port: number): Promise<number> {
    return listen(this.#server, port);
  }

  /** Stops accepting requests and waits for finite responses to complete. Returns how many were left at the timeout. */
  async finish(withinMs: number): Promise<number> {
    this.#server.close();
    clearInterval(this.#checks);
    for (const connection of this.#connections) connection.close();
    const deadline = performance.now() + withinMs;
    const left = (): number => [...this.#connections].filter(({ isAnswering }) => isAnswering).length;
    while (left() > 0 && performance.now() < deadline) await sleep(POLL_MS);
    return left();
  }
}

function tooMany(limit: number): Refusal {
  return new Refusal(503, "too_many_connections", `all ${limit} connections are busy`);
}
