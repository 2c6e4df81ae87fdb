/** A connection to a mesh port is TLS, and begins with one line of JSON in each direction. */
import { isIP, type Socket } from "node:net";
import { connect, type SecureContext } from "node:tls";
import type { CheckFault } from "../../../hub-core/base/checks/outcome.ts";
import { CONNECT_WITHIN_MS, connectorOf, TCP_KEEP_ALIVE_MS } from "../../../infra/base/http/connect.ts";

export interface Opening {
  /**
   * After `connect`, the bytes are those of the application at the port in `value`. A `watch` stays open until the node
   * stops. Any other topic gets one reply.
   */
  readonly topic: string;
  readonly value?: unknown;
  /** The feed token of the caller's peer keys. */
  readonly token?: string;
}

export interface Reply {
  readonly value?: unknown;
  readonly fault?: CheckFault;
}

export interface Callee {
  readonly address: string;
  readonly port: number;
  /** Null accepts any certificate. That is only for sealed messages, without a token. */
  readonly trust: SecureContext | null;
}

export class MeshFault extends Error {
  readonly fault: CheckFault;

  constructor(fault: CheckFault, options?: ErrorOptions) {
    super(fault.replaceAll("_", " "), options);
    this.fault = fault;
  }
}

const MAX_LINE_BYTES = 256 * 1_024;

export const lineOf = (message: Opening | Reply): string => `${JSON.stringify(message)}\n`;

/** Leaves the bytes after the line unread. */
export async function readLine<T>(socket: Socket): Promise<T> {
  const parts: Buffer[] = [];
  let length = 0;
  await new Promise<void>((resolve, reject) => {
    const closed = (): void => reject(Object.assign(new Error("the connection was closed"), { code: "ECONNRESET" }));
    const read = (): void => {
      for (let bytes: Buffer | null = socket.read(); bytes; bytes = socket.read()) {
        const end = bytes.indexOf("\n");
        parts.push(end < 0 ? bytes : bytes.subarray(0, end));
        length += bytes.length;
        if (length > MAX_LINE_BYTES) return void socket.destroy();
        if (end < 0) continue;
        socket.off("readable", read).off("close", closed);
        socket.unshift(bytes.subarray(end + 1));
        // The stream notices only at the next tick that it may flow again.
        return process.nextTick(resolve);
      }
    };
    socket.on("readable", read).on("error", reject).on("close", closed);
  });
  return JSON.parse(Buffer.concat(parts).toString()) as T;
}

/** Rejects with a `MeshFault`. */
export async function call(to: Callee, opening: Opening): Promise<{ socket: Socket; value: unknown }> {
  const { address: host, port, trust } = to;
  const socket = connect({
    host,
    port,
    ...(!isIP(host) && { servername: host }),
    ...(trust && { secureContext: trust }),
    rejectUnauthorized: trust !== null,
  });
  const timer = setTimeout(() => socket.destroy(new Error("no answer in time")), CONNECT_WITHIN_MS);
  socket.once("secureConnect", () => socket.setNoDelay().setKeepAlive(true, TCP_KEEP_ALIVE_MS).write(lineOf(opening)));
  try {
    const { fault, value } = await readLine<Reply>(socket);
    if (fault) throw new MeshFault(fault);
    return { socket, value };
  } catch (cause) {
    socket.destroy();
    if (cause instanceof MeshFault) throw cause;
    throw new MeshFault(socket.authorizationError ? "node_untrusted" : "node_unreachable", { cause });
  } finally {
    clearTimeout(timer);
  }
}

export async function ask(to: Callee, opening: Opening): Promise<unknown> {
  const { socket, value } = await call(to, opening);
  socket.destroy();
  return value;
}

/** The last hop, also for a node's own requests. An application that listens on `localhost` may have either address. */
export async function connectToApplication(port: unknown, allowed: readonly number[]): Promise<Socket> {
  if (!allowed.includes(port as number)) throw new MeshFault("port_not_offered");
  const at = (host: string): Promise<Socket> => connectorOf({ url: `http://${host}:${port}` })("http/1.1");
  return at("127.0.0.1")
    .catch(() => at("[::1]"))
    .catch((cause: unknown) => Promise.reject(new MeshFault("not_listening", { cause })));
}
