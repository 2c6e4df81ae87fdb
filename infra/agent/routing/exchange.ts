/** The transport of the agent's proxy. It uses `node:http` because `fetch` decompresses bodies and cannot upgrade. */
import type { ClientRequest, IncomingMessage, ServerResponse } from "node:http";
import { pipeline, Readable } from "node:stream";
import { ReadableStream } from "node:stream/web";
import type { Payload, Upload } from "../../../lib/proxy/payload.ts";
import type { RequestedPath } from "../../../lib/proxy/requested-path.ts";
import { type Answer, type Transport, Unsent } from "../../../lib/proxy/transport.ts";
import { upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import { requestTo } from "../outgoing-request.ts";

const CONNECT_WITHIN_MS = 3_000;
const SWITCHING_PROTOCOLS = 101;

export interface Exchange extends Answer {
  readonly headers: Headers;
  readonly request: ClientRequest;
  readonly message: IncomingMessage;
}

export function transportOf(path: RequestedPath, headers: Headers, response: ServerResponse): Transport<Exchange> {
  // Node has already answered `Expect: 100-continue`.
  headers.delete("expect");
  if (headers.has("upgrade")) headers.set("connection", "upgrade");
  return {
    async send(target, signal, { payload, fence }) {
      fence?.stamp(headers);
      const url = upstreamUrl(target.url, path);
      const request = requestTo(url, { method: response.req.method, headers: Object.fromEntries(headers), signal });
      // Nothing is sent before the connection is open, so that even a streamed upload can go to the next cluster.
      let isSent = false;
      const send = (): void => {
        isSent = fence?.isOpen !== false;
        if (isSent) sendBody(request, payload);
        else request.destroy();
      };
      request.once("socket", (socket) => {
        // A connection through a forward proxy is handed over when it is ready.
        if (!socket.connecting) return send();
        setTimeout(() => isSent || request.destroy(), CONNECT_WITHIN_MS).unref();
        socket.once(url.startsWith("https:") ? "secureConnect" : "connect", send);
      });
      const message = await new Promise<IncomingMessage>((resolve, reject) => {
        request.once("response", resolve);
        request.once("upgrade", (answer, socket, head) => {
          socket.on("error", () => socket.destroy()).unshift(head);
          resolve(answer);
        });
        request.on("error", (error) => reject(isSent ? error : new Unsent()));
      });
      return { status: message.statusCode ?? 0, headers: headersOf(message), request, message };
    },
    discard,
    tie(exchange, watch) {
      const stop = watch(() => response.destroy());
      response.once("close", stop);
      return exchange;
    },
  };
}

/** Closes the connection, unless the exchange is complete and the connection is back in the pool. */
function discard({ status, request, message }: Exchange): void {
  if (status === SWITCHING_PROTOCOLS) message.socket.destroy();
  else if (!message.readableEnded || !request.writableEnded) request.destroy();
}

export function deliver(exchange: Exchange, response: ServerResponse): void {
  const { status, headers, message } = exchange;
  response.once("close", () => discard(exchange));
  for (const [name, value] of headers) response.appendHeader(name, value);
  if (status === SWITCHING_PROTOCOLS) {
    response.writeHead(status, { connection: "upgrade", upgrade: "websocket" }).flushHeaders();
    pipeline(response.req.socket, message.socket, response.req.socket, () => message.socket.destroy());
    return;
  }
  response.writeHead(status);
  // The first event of a stream may come much later than its headers.
  if (!message.complete) response.flushHeaders();
  // A truncated body must not look complete to the client.
  if (message.destroyed) response.destroy();
  message.once("error", () => response.destroy()).pipe(response);
}

export function uploadOf(request: IncomingMessage, method: string, headers: Headers): Upload {
  const hasBody = headers.has("transfer-encoding") || Number(headers.get("content-length")) > 0;
  const body = (hasBody ? ReadableStream.from(request.iterator({ destroyOnReturn: false })) : null) as Request["body"];
  return { method, headers, body, arrayBuffer: () => new Response(body).arrayBuffer() };
}

function sendBody(request: ClientRequest, payload: Payload): void {
  if (payload.kind !== "stream") {
    request.end(payload.kind === "kept" ? new Uint8Array(payload.bytes) : undefined);
    return;
  }
  // Node would send the body of a DELETE without any framing.
  if (payload.length === null) request.setHeader("transfer-encoding", "chunked");
  Readable.from((payload.stream as ReadableStream).values())
    .once("error", () => request.destroy())
    .pipe(request);
}

export function headersOf({ rawHeaders }: IncomingMessage): Headers {
  const headers = new Headers();
  for (let at = 0; at < rawHeaders.length; at += 2)
    headers.append(rawHeaders[at] as string, rawHeaders[at + 1] as string);
  return headers;
}
