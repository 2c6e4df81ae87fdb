/** The listening ports that lead to the same runtimes, and their clients' connections. */
import { once } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type SecureContext, TLSSocket } from "node:tls";
import { TCP_KEEP_ALIVE_MS } from "../http/connect.ts";
import { forEachConnection } from "../http/sweep.ts";
import { accepts } from "./accepts.ts";
import { ClientConnection, type Destinations } from "./client-connection.ts";
import type { Shares } from "./shares.ts";

const SWEEP_MS = 1_000;
const POLL_MS = 20;
const BACKLOG = 4_096;
/** Half-open sockets are allowed, because a client may close its side and still wait for the response. */
const SOCKETS = { allowHalfOpen: true, noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_KEEP_ALIVE_MS };

export class HttpProxy {
  readonly #destinations: Destinations;
  readonly #shares: Shares;
  readonly #servers: Server[] = [];
  readonly #connections = new Map<Socket, ClientConnection>();
  readonly #sweeps = setInterval(() => this.sweep(SWEEP_MS), SWEEP_MS);
  #isFinishing = false;

  constructor(destinations: Destinations, shares: Shares) {
    this.#destinations = destinations;
    this.#shares = shares;
  }

  /** Resolves to the bound port. Without `host`, it listens on all addresses. */
  async listen(host: string | undefined, port: number, secureContext?: SecureContext): Promise<number> {
    const server = createServer(SOCKETS, (socket) => this.#accept(socket, secureContext));
    this.#servers.push(server);
    await once(server.listen({ host, port, exclusive: true, backlog: BACKLOG }), "listening");
    return (server.on("error", console.error).address() as AddressInfo).port;
  }

  /** Closes connections that are too slow or have been idle for too long. */
  sweep(passedMs: number): void {
    forEachConnection(this.#connections, (connection) => connection.sweep(passedMs));
    if (this.#isFinishing && this.#connections.size === 0) clearInterval(this.#sweeps);
  }

  /** Stops accepting requests and waits for finite responses to complete. Returns how many were left at the timeout. */
  async finish(withinMs: number): Promise<number> {
    this.#isFinishing = true;
    for (const server of this.#servers.splice(0)) server.close();
    forEachConnection(this.#connections, (connection) => connection.close());
    const deadline = performance.now() + withinMs;
    const left = (): number => [...this.#connections.values()].filter(({ isAnswering }) => isAnswering).length;
    while (left() > 0 && performance.now() < deadline) await sleep(POLL_MS);
    const unfinished = left();
    forEachConnection(this.#connections, (connection) => connection.closeIfResumable());
    return unfinished;
  }

  /** TLS begins here, so that the limit and the deadlines also cover a handshake. */
  #accept(plain: Socket, secureContext: SecureContext | undefined): void {
    accepts.accepted();
    const address = plain.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, "") ?? "unknown";
    const socket = secureContext ? new TLSSocket(plain, { isServer: true, secureContext }) : plain;
    const slot = this.#shares.limit.admit(socket);
    if (!slot) return;
    const client = { address, isSecure: socket !== plain, slot };
    this.#connections.set(socket, new ClientConnection(socket, client, this.#destinations, this.#shares));
    socket.once("close", () => this.#connections.delete(socket));
  }
}
