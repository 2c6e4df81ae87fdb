/** The gate's connections to one runtime. */
import { connect } from "node:net";
import { MessageReader, WantedFields } from "../http/message-reader.ts";
import { Connection, type ConnectionUser } from "../http/pool.ts";

const HOST = "127.0.0.1";
/** How long an idle connection stays in the pool. workerd closes it after 5 s, and we must not reuse it just then. */
const IDLE_MS = 2_000;
/** Size limit for response headers. */
const MAX_HEAD_BYTES = 262_144;
/** The only headers of a response that the gate reads. */
const LOOKED_AT = new WantedFields(["content-type", "x-mpreg-hub"]);
/** All connections read into this. Node would otherwise allocate as much for each read, and then a smaller copy. */
const INPUT = new Uint8Array(65_536);

export class ConnectionPool {
  readonly #port: number;
  /** Longest idle first. */
  #idle: Connection[] = [];

  constructor(port: number) {
    this.#port = port;
  }

  /**
   * Returns a pooled or a new connection. It takes the one that has been idle longest, because workerd reads a
   * connection again right after its response, ahead of all others and of its timers.
   */
  take(user: ConnectionUser, mayReuse: boolean): Connection {
    for (let idle = mayReuse && this.#idle.shift(); idle; idle = this.#idle.shift()) {
      if (isUsable(idle)) return usedBy(idle, user);
      idle.socket.destroy();
    }
    const callback = (length: number): true => {
      const bytes = Buffer.allocUnsafe(length);
      bytes.set(INPUT.subarray(0, length));
      connection.receive(bytes);
      return true;
    };
    const socket = connect({ host: HOST, port: this.#port, noDelay: true, onread: { buffer: INPUT, callback } });
    const connection = new Connection(socket, null, new MessageReader("response", MAX_HEAD_BYTES, LOOKED_AT));
    connection.outliveWriteErrors();
    return usedBy(connection, user);
  }

  keep(connection: Connection): void {
    connection.idleSince = performance.now();
    connection.socket.resume();
    this.#idle.push(connection);
  }

  /** Closes the idle connections that have expired, or all of them. */
  closeIdle(which: "expired" | "all"): void {
    const stays = (connection: Connection): boolean => which === "expired" && isUsable(connection);
    for (const connection of this.#idle) if (!stays(connection)) connection.socket.destroy();
    this.#idle = this.#idle.filter(stays);
  }
}

function usedBy(connection: Connection, user: ConnectionUser): Connection {
  connection.user = user;
  return connection;
}

function isUsable({ socket, idleSince }: Connection): boolean {
  return performance.now() - idleSince < IDLE_MS && socket.readyState === "open";
}
