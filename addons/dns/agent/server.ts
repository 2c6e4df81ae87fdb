/** DNS over UDP and TCP, on the same port. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, isIPv6, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { type AgentContext, type AgentPart, type ListenAddress, stopped } from "../../../infra/agent/part.ts";
import { ConnectionLimit, type Slot } from "../../../infra/base/http/connection-limit.ts";
import { failure, MAX_MESSAGE_BYTES, readQuery, writeResponse } from "../formats/index.ts";
import { Resolver } from "./resolver.ts";

export const MAX_CONNECTIONS = 512;
const IDLE_MS = 30_000;
/** Maximum UDP queries in progress. Further ones are dropped, and their clients retry. */
const MAX_WAITING_DATAGRAMS = 10_000;
/** Over TCP, every message follows its length (RFC 1035 §4.2.2). */
const LENGTH_BYTES = 2;

/** Resolves when both sockets listen. */
export async function serveDns(at: ListenAddress, context: AgentContext): Promise<AgentPart> {
  const resolver = new Resolver(context);
  const logError = ({ message }: Error): void => context.log("dns_error", `DNS: ${message}`);

  const udp = createSocket(isIPv6(at.host) ? "udp6" : "udp4");
  let waiting = 0;
  udp.on("message", async (bytes, { address, port }) => {
    if (waiting >= MAX_WAITING_DATAGRAMS) return;
    waiting += 1;
    try {
      const response = await respond(resolver, bytes, "udp");
      if (response && !context.stop.aborted) udp.send(response, port, address);
    } catch (error) {
      logError(error as Error);
    } finally {
      waiting -= 1;
    }
  });

  const connections = new Set<Socket>();
  const limit = new ConnectionLimit(MAX_CONNECTIONS);
  // A client may close its sending side before it has the response.
  const tcp = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    const slot = limit.admit(socket);
    if (!slot) return;
    connections.add(socket);
    socket.setTimeout(IDLE_MS, () => socket.destroy()).once("close", () => connections.delete(socket));
    pipeline(responsesTo(socket, slot, resolver), socket).catch(() => socket.destroy());
  });

  const close = (): void => {
    udp.close();
    tcp.close();
    for (const socket of connections) socket.destroy();
  };
  try {
    await once(tcp.listen(at), "listening");
    const bound = once(udp, "listening");
    udp.bind(at.port, at.host);
    await bound;
  } catch (error) {
    close();
    throw error;
  }
  udp.on("error", logError);
  tcp.on("error", logError);
  context.log("dns_listening", `answering DNS for .mpreg and .consul on ${at.host}, port ${at.port}`, at);
  // Report ready even if no edge is reachable, because clients then need the cached answers most.
  return { isReady: true, run: () => stopped(context.stop).then(close) };
}

async function* responsesTo(socket: Socket, slot: Slot, resolver: Resolver): AsyncGenerator<Buffer> {
  let unread = Buffer.alloc(0);
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    unread = Buffer.concat([unread, chunk as Buffer]);
    while (unread.length >= LENGTH_BYTES) {
      const end = LENGTH_BYTES + unread.readUInt16BE();
      if (unread.length < end) break;
      slot.set("busy");
      const response = await respond(resolver, unread.subarray(LENGTH_BYTES, end), "tcp");
      slot.set("idle");
      if (response === null) return;
      yield Buffer.concat([Uint8Array.of(response.length >> 8, response.length & 0xff), response]);
      unread = unread.subarray(end);
    }
  }
}

async function respond(resolver: Resolver, bytes: Uint8Array, transport: "udp" | "tcp"): Promise<Uint8Array | null> {
  const query = readQuery(bytes);
  if (query === null) return null;
  const resolution = query.error === null ? await resolver.resolve(query.question) : failure(query.error);
  return writeResponse(query, resolution, transport === "udp" ? query.udpBytes : MAX_MESSAGE_BYTES);
}
