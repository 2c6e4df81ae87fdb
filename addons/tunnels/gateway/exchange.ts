/** Turns a request into a stream to the agent, and the stream into the response. */
import { isTunnelHost } from "../../../hub-core/base/network/endpoint-address.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { isWebSocket } from "../../../lib/proxy/upstream-request.ts";
import { within } from "../../../lib/waits.ts";
import type { Multiplexer } from "../protocol/multiplexer.ts";
import { type HeaderList, type RequestHead, TunnelError } from "../protocol/protocol.ts";
import type { Stream } from "../protocol/stream.ts";
import { CALL_HEADER, faultResponse, type GatewayCall, TLS_HEADER } from "./calls.ts";
import type { VisitorSockets } from "./visitor-sockets.ts";

const SWITCHING_PROTOCOLS = 101;
const WITHOUT_BODY: ReadonlySet<number> = new Set([204, 205, 304]);
const READ_BYTES = 64 * 1_024;
/** The limits for reading the rest of an upload after the application has answered. */
const LINGER_MS: DurationMs = 2_000;
const MAX_DISCARDED_BYTES = 32 * 1_024 * 1_024;

export async function exchange(
  request: Request,
  call: GatewayCall,
  streams: Multiplexer,
  sockets: VisitorSockets,
): Promise<Response> {
  const asked = headOf(request, call);
  const ticket = asked.kind === "websocket" ? sockets.issue() : null;
  const stream = streams.open(ticket ? { ...asked, ticket } : asked);
  const leave = (): void => stream.reset();
  request.signal.addEventListener("abort", leave);
  const uploading = asked.kind === "body" ? upload(request.body as ReadableStream, stream) : null;
  try {
    const { status, headers: given, ticket: used } = await stream.head();
    const headers = given.filter(isApplications);
    if (status === SWITCHING_PROTOCOLS && ticket) {
      const webSocket = await sockets.open(stream, used && ticket);
      // The last messages of a visitor who has closed may still be on their way.
      request.signal.removeEventListener("abort", leave);
      return new Response(null, { status, headers, webSocket });
    }
    const isEmpty = asked.method === "HEAD" || WITHOUT_BODY.has(status);
    const whole = stream.rest();
    if (whole) stream.close();
    else if (isEmpty) stream.reset();
    if (uploading && stream.isClosed) await within(LINGER_MS, uploading);
    // The body is already compressed as its headers say.
    const body = isEmpty ? null : (whole ?? download(stream, headers));
    return new Response(body, { status, headers, encodeBody: "manual" });
  } catch (error) {
    stream.reset();
    return faultResponse(error instanceof TunnelError ? error.fault : "broken");
  } finally {
    if (ticket) sockets.withdraw(ticket);
  }
}

const isApplications = ([name]: HeaderList[number]): boolean => !name.toLowerCase().startsWith(CALL_HEADER);

function headOf({ url, method, headers, body }: Request, { endpoint, isProbe }: GatewayCall): RequestHead {
  const hostAt = url.indexOf("://") + 3;
  const pathAt = url.indexOf("/", hostAt);
  const host = url.slice(hostAt, pathAt);
  const plain = body ? "body" : "bodiless";
  const tls = headers.get(TLS_HEADER);
  return {
    ...(tls && Object.fromEntries(new URLSearchParams(tls))),
    endpoint,
    kind: isProbe ? "probe" : isWebSocket(headers) ? "websocket" : plain,
    method,
    host: isTunnelHost(host) ? null : host,
    path: url.slice(pathAt),
    headers: [...headers].filter(isApplications),
  };
}

/** An upload that breaks off resets the stream, so that the application never takes a part for the whole. */
async function upload(body: ReadableStream, stream: Stream): Promise<void> {
  // The default reader returns 4 KB at a time, and each piece would become a message.
  const reader = body.getReader({ mode: "byob" });
  try {
    for (;;) {
      const { done, value } = await reader.read(new Uint8Array(READ_BYTES));
      if (done) return await stream.end();
      stream.write(value);
      await stream.drained();
    }
  } catch {
    stream.reset();
    await discard(reader).catch(() => undefined);
  }
}

/** A connection that closes with unread data is reset, and the visitor may then lose an early answer such as 413. */
async function discard(reader: ReadableStreamBYOBReader): Promise<void> {
  for (let bytes = 0; bytes < MAX_DISCARDED_BYTES;) {
    const { done, value } = await reader.read(new Uint8Array(READ_BYTES));
    if (done) return;
    bytes += value.length;
  }
}

function download(stream: Stream, headers: HeaderList): ReadableStream {
  const length = headers.find(([name]) => name.toLowerCase() === "content-length")?.[1];
  const { readable, writable } = length ? new FixedLengthStream(Number(length)) : new IdentityTransformStream();
  const writer = writable.getWriter();
  const breakOff = (): void => {
    stream.reset();
    writer.abort(new Error("the response broke off")).catch(() => undefined);
  };
  const pump = async (): Promise<void> => {
    for await (const bytes of stream) await writer.write(bytes);
    stream.close();
    await writer.close();
  };
  pump().catch(breakOff);
  return readable;
}
