/** A node's mesh port. It joins other nodes' connections to the applications on its loopback, without reading them. */
import { once } from "node:events";
import { type AddressInfo, createServer, type ListenOptions, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, createSecureContext, type SecureContext, TLSSocket } from "node:tls";
import { NO_BYTES } from "../../../infra/base/http/body.ts";
import { TCP_KEEP_ALIVE_MS } from "../../../infra/base/http/connect.ts";
import { type ConnectionLimit, connectionLimit, type Slot } from "../../../infra/base/http/connection-limit.ts";
import { outliveWriteErrors } from "../../../infra/base/http/pool.ts";
import { isFeedToken } from "../../../lib/http/feed-token.ts";
import type { KeyPair } from "./authority.ts";
import { connectToApplication, lineOf, MeshFault, type Opening, readLine } from "./wire.ts";

interface MeshServerOptions {
  readonly applicationPorts: readonly number[];
  /** Read for each connection, because the secret can change. */
  readonly credentials: () => { readonly secureContext: SecureContext; readonly peerKeys: readonly string[] };
  /** The Unix socket of the server that answers the topics which this one lacks. */
  readonly supervisor?: string;
  readonly limit?: ConnectionLimit | undefined;
}

/** The settings with which a site process serves the mesh port. */
export interface MeshListener {
  readonly host: string | undefined;
  readonly keyPair: KeyPair;
}

export type Answerer = (value: unknown) => unknown;

const OPENS_WITHIN_MS = 10_000;
/** Bounds the memory that strangers can take. The oldest gives way, so idle connections cannot lock nodes out. */
const MAX_OPENING = 1_024;
/** A reset discards bytes that are still on their way, such as a 413 that came before the end of the upload. */
const RESET_AFTER_MS = 1_000;
const LISTEN_AGAIN_MS = { first: 25, longest: 250 };
/** A caller that has lost power never closes its connections. Keep-alive probes start after this time, and end them. */
const CLOSING_KEEP_ALIVE_MS = 1_000;

export const contextFor = (keyPair: KeyPair): SecureContext =>
  createSecureContext({ ...keyPair, minVersion: "TLSv1.3" });

export class MeshServer {
  readonly #options: MeshServerOptions;
  readonly #server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: TCP_KEEP_ALIVE_MS });
  readonly #topics = new Map<string, { readonly answerer: Answerer; readonly needsToken: boolean }>();
  readonly #opening = new Set<Socket>();
  readonly #watching = new Set<Socket>();
  /** With the TCP connection under each, which alone can be reset. */
  readonly #joined = new Map<Socket, Socket>();
  #closed: Promise<unknown> | null = null;

  constructor(options: MeshServerOptions) {
    this.#options = options;
    this.#server.on("connection", (raw) => this.#accept(raw));
  }

  /** Waits up to `withinMs` for a port that is in use. */
  async listen(at: ListenOptions, withinMs = 0): Promise<number> {
    const deadline = performance.now() + withinMs;
    for (let waitMs = LISTEN_AGAIN_MS.first; ; await sleep(Math.min(waitMs++, LISTEN_AGAIN_MS.longest))) {
      if (this.#closed) throw new Error("the mesh port was closed");
      try {
        await once(this.#server.listen({ ...at, backlog: 4_096 }), "listening");
        return (this.#server.on("error", console.error).address() as AddressInfo).port;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE" || performance.now() >= deadline) throw error;
      }
    }
  }

  answer(topic: string, answerer: Answerer, { needsToken = true } = {}): void {
    this.#topics.set(topic, { answerer, needsToken });
  }

  #accept(raw: Socket): void {
    const socket = new TLSSocket(raw, { isServer: true, secureContext: this.#options.credentials().secureContext });
    const slot = (this.#options.limit ?? connectionLimit).admit(socket);
    if (!slot) return;
    const timer = setTimeout(() => this.#opening.has(socket) && socket.destroy(), OPENS_WITHIN_MS);
    const [oldest] = this.#opening.add(socket);
    if (oldest && this.#opening.size > MAX_OPENING) this.#opening.delete(oldest.destroy());
    socket.on("error", () => socket.destroy());
    socket.on("close", () => {
      clearTimeout(timer);
      for (const sockets of [this.#opening, this.#watching, this.#joined]) sockets.delete(socket);
    });
    this.#serve(socket, raw, slot).catch((error: unknown) =>
      socket.end(lineOf({ fault: error instanceof MeshFault ? error.fault : "failed" })).resume(),
    );
  }

  async #serve(socket: Socket, raw: Socket, slot: Slot): Promise<void> {
    const opening = await readLine<Opening>(socket);
    const { topic, value, token = null } = opening;
    const { supervisor: path } = this.#options;
    const isForApplication = topic === "connect" || topic === "watch";
    if (path && !isForApplication) return passOn(opening, socket, path);
    const { answerer, needsToken = true } = this.#topics.get(topic) ?? {};
    if (needsToken && !(await isFeedToken(token, this.#options.credentials().peerKeys)))
      throw new MeshFault("node_untrusted");
    if (answerer) return void socket.end(lineOf({ value: await answerer(value) })).resume();
    if (!isForApplication) throw new MeshFault("failed");
    const application = topic === "connect" ? await connectToApplication(value, this.#options.applicationPorts) : null;
    if (socket.destroyed) return void application?.destroy();
    this.#opening.delete(socket);
    slot.set("busy");
    socket.write(lineOf({}));
    if (!application) return void this.#watching.add(socket.resume());
    this.#joined.set(socket, raw);
    join(socket, application, () => cut(socket, raw));
  }

  /**
   * The end of its watch makes each caller close its connections after their current requests. Only the caller knows
   * that no request is on its way. Returns false if some were cut off. A later call may shorten the wait.
   */
  async close(graceMs: number): Promise<boolean> {
    this.#closed ??= new Promise((resolve) => this.#server.close(resolve));
    for (const socket of [...this.#opening, ...this.#watching]) socket.destroy();
    for (const raw of this.#joined.values()) raw.setKeepAlive(true, CLOSING_KEEP_ALIVE_MS);
    let isInOrder = true;
    const timer = setTimeout(() => {
      isInOrder = this.#joined.size === 0;
      for (const [socket, raw] of this.#joined) cut(socket, raw);
    }, graceMs);
    await this.#closed;
    clearTimeout(timer);
    return isInOrder;
  }
}

/** Between two supervisors, the caller finds the node unreachable. */
function passOn(opening: Opening, caller: Socket, path: string): void {
  // Only the node's user can create this socket.
  const supervisor = connect({ path, rejectUnauthorized: false });
  supervisor.on("error", () => caller.destroy()).write(lineOf(opening));
  supervisor.pipe(caller.on("close", () => supervisor.destroy()).resume());
}

function cut(socket: Socket, raw: Socket): void {
  // A reset of a half-closed socket fails with EINVAL.
  if (socket.writable) raw.resetAndDestroy();
  socket.destroy();
}

/** Passes an end on as an end and a reset as a reset, because only that shows whether a body without a length is whole. */
function join(caller: Socket, application: Socket, reset: () => void): void {
  let isBroken = false;
  const finish = (error?: Error | null): void => {
    if (!error && !isBroken) return void caller.end();
    caller.unpipe().resume();
    caller.write(NO_BYTES, () => setTimeout(reset, RESET_AFTER_MS).unref());
  };
  outliveWriteErrors(application, () => {
    isBroken = true;
  });
  caller.allowHalfOpen = true;
  application.allowHalfOpen = true;
  // Node can report a reset as a normal end. A write reveals it.
  application.on("end", () => (application.writable ? application.write(NO_BYTES, finish) : finish()));
  application.on("error", finish).pipe(caller, { end: false });
  caller.on("close", () => (caller.readableEnded ? application.destroySoon() : application.destroy()));
  caller.pipe(application);
}
