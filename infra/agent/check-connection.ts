/** The connection of one health check. It never uses a forward proxy, because checks concern local services. */
import { once } from "node:events";
import { validateHeaderName, validateHeaderValue } from "node:http";
import { connect, isIP, type Socket } from "node:net";
import { ReadableStream } from "node:stream/web";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { addressOf } from "../../hub-core/base/network/endpoint-address.ts";
import { type RawRequest, readRawResponse, requestBytes } from "../../lib/checks/raw-http.ts";
import type { CheckResponse } from "../../lib/checks/response.ts";

/** Opens a connection to the URL's server, and closes it when `use` has ended. */
export async function withConnection<T>(
  url: string,
  tls: ConnectionOptions,
  signal: AbortSignal,
  use: (socket: Socket) => Promise<T>,
): Promise<T> {
  const { scheme, host, port } = addressOf(url);
  const isSecure = ["https", "tls", "grpcs"].includes(scheme);
  const socket: Socket = isSecure
    ? connectTls({
        host,
        port,
        // RFC 6066 §3 allows no IP address as a server name.
        ...(isIP(host) === 0 && { servername: host }),
        ...(scheme === "grpcs" && { ALPNProtocols: ["h2"] }),
        ...tls,
      })
    : connect({ host, port });
  try {
    await once(
      socket.on("error", () => null),
      isSecure ? "secureConnect" : "connect",
      { signal },
    );
    return await use(socket);
  } finally {
    socket.destroy();
  }
}

/** Node's own HTTP client rejects health pages that hubs and Consul accept, so this uses the hubs' parser. */
export function requestOn(
  socket: Socket,
  url: string,
  request: RawRequest,
  signal: AbortSignal,
): Promise<CheckResponse> {
  // A method has the syntax of a header's name.
  validateHeaderName(request.method);
  for (const [name, value] of Object.entries(request.headers)) {
    validateHeaderName(name);
    validateHeaderValue(name, value);
  }
  socket.write(requestBytes(url, request));
  const received = ReadableStream.from(socket) as unknown as NonNullable<CheckResponse["body"]>;
  return readRawResponse(received.getReader(), request.method, signal, () => socket.destroy());
}
