/** The front door's state and connection pool for one region's edge. */
import { Socket } from "node:net";
import { MessageReader } from "../../http/message-reader.ts";

const HOST = "127.0.0.1";
/** How long an idle connection stays in the pool. workerd closes it after 5 s, and we must not reuse it just then. */
const IDLE_MS = 2_000;
/** Size limit for response headers. */
const MAX_HEAD_BYTES = 262_144;

/** Callbacks of the exchange that currently uses a connection. */
export interface ConnectionUser {
  connected(): void;
  received(bytes: Buffer): void;
  /** The write buffer to the edge has drained. */
  drained(): void;
  closed(hadError: boolean): void;
}

/**
 * A socket that ignores write errors. An edge may respond and close during an upload, and Node would then discard the
 * unread response. The read side still reports how the connection ended.
 */
class AnswerFirstSocket extends Socket {
  override _write(chunk: Buffer, encoding: BufferEncoding, callback: () => void): void {
    super._write(chunk, encoding, () => callback());
  }

  override _writev(chunks: { chunk: Buffer; encoding: BufferEncoding }[], callback: () => void): void {
    super._writev?.(chunks, () => callback());
  }
}

export class EdgeConnection {
  readonly socket = new AnswerFirstSocket();
  readonly answers = new MessageReader("response", MAX_HEAD_BYTES);
  user: ConnectionUser | null;
  idleSince = 0;

  constructor(port: number, user: ConnectionUser) {
    this.user = user;
    this.socket
      .setNoDelay(true)
      .on("connect", () => this.user?.connected())
      // Data on an idle connection is a protocol error.
      .on("data", (bytes: Buffer) => (this.user ? this.user.received(bytes) : this.socket.destroy()))
      .on("drain", () => this.user?.drained())
      // Errors are handled by the "close" event that follows.
      .on("error", () => undefined)
      .on("close", (hadError) => this.user?.closed(hadError))
      .connect({ host: HOST, port });
  }
}

export class Edge {
  readonly region: string;
  /** Result of the last health check: `well` for 200, `ill` for another status, `silent` for no response. */
  seen: "well" | "ill" | "silent" = "ill";
  /** True while the region restarts and should get no new requests. */
  isWithdrawn = false;
  /** Requests in flight, excluding event streams and WebSockets, which never finish on their own. */
  inFlight = 0;
  readonly #port: number;
  #idle: EdgeConnection[] = [];

  constructor(region: string, port: number) {
    this.region = region;
    this.#port = port;
  }

  get url(): string {
    return `http://${HOST}:${this.#port}`;
  }

  /** Returns a pooled or a new connection. `mayReuse` is false when retrying after a connection failed. */
  connect(user: ConnectionUser, mayReuse: boolean): EdgeConnection {
    const latest = mayReuse ? this.#idle.pop() : undefined;
    if (!latest || !isUsable(latest)) {
      latest?.socket.destroy();
      return new EdgeConnection(this.#port, user);
    }
    latest.user = user;
    return latest;
  }

  /** Returns a connection to the pool. */
  keep(connection: EdgeConnection): void {
    connection.idleSince = performance.now();
    connection.socket.resume();
    this.#idle.push(connection);
  }

  /** Closes expired pooled connections. Called about once a second. */
  closeIdle(): void {
    if (this.#idle.every(isUsable)) return;
    for (const connection of this.#idle) if (!isUsable(connection)) connection.socket.destroy();
    this.#idle = this.#idle.filter(isUsable);
  }
}

function isUsable({ socket, idleSince }: EdgeConnection): boolean {
  return performance.now() - idleSince < IDLE_MS && socket.readyState === "open";
}
