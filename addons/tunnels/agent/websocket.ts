/** A WebSocket that comes through a Worker, which passes only whole messages. Unlike Node's own class, `ws` can pause. */
import { once } from "node:events";
import type { ClientRequestArgs, IncomingMessage } from "node:http";
import WebSocket from "ws";
import { reasonOf } from "../../../client/errors.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { connectorOf } from "../../../infra/base/http/connect.ts";
import { HeaderList } from "../../../infra/base/http/header-list.ts";
import { FIRST_WINDOW, MAX_MESSAGE_BYTES, MAX_PLATFORM_MESSAGE_BYTES } from "../protocol/limits.ts";
import type { RequestHead, ResponseHead } from "../protocol/protocol.ts";
import { CLOSE, readMessages, writeMessage } from "../protocol/socket-messages.ts";
import type { Stream } from "../protocol/stream.ts";
import { type Endpoint, originOptions, requestHeaders, responseHead } from "./endpoint.ts";
import { pairsOf } from "./tunnel-streams.ts";

/** The visitor and the agent each have a handshake of their own. Only the subprotocol concerns both. */
const OF_HANDSHAKE = /^sec-websocket-(key|version|accept|extensions)$/;
/** Routers and proxies drop a connection that is idle for a minute. */
const PING_EVERY_MS: DurationMs = 25_000;
const MAX_HEADER_BYTES = 128 * 1_024;

export const SOCKET_OPTIONS = {
  perMessageDeflate: false,
  maxPayload: MAX_PLATFORM_MESSAGE_BYTES,
  // A close frame waits behind the messages that a slow reader has not taken yet.
  closeTimeout: 300_000,
};

/** Opens the connection to the gateway that belongs to a ticket. */
export type Redeem = (ticket: string) => WebSocket;

export function forwardWebSocket(stream: Stream, head: RequestHead, endpoint: Endpoint, redeem: Redeem): void {
  const own = { ...head, headers: head.headers.filter(([name]) => !OF_HANDSHAKE.test(name)) };
  let isSent = false;
  const options: ClientRequestArgs = {
    ...SOCKET_OPTIONS,
    headers: Object.fromEntries(pairsOf(requestHeaders(own, endpoint))),
    maxHeaderSize: MAX_HEADER_BYTES,
    createConnection: (_, done) =>
      void connectorOf(originOptions(head, endpoint))("http/1.1").then(
        (connection) => {
          isSent = true;
          done(null, connection);
        },
        (error: Error) => socket.emit("error", error),
      ),
  };
  const socket = new WebSocket(endpoint.url.origin + head.path, options);
  const headOf = ({ statusCode: status = 0, rawHeaders }: IncomingMessage): ResponseHead => {
    const { headers } = responseHead({ status, reason: "", headers: new HeaderList(rawHeaders) }, head, endpoint);
    return { status, headers: headers.filter(([name]) => !OF_HANDSHAKE.test(name)) };
  };
  stream.onFailure = () => socket.terminate();
  socket.on("error", (error) => {
    const isLarge = (error as { code?: string }).code === "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH";
    if (!stream.isClosed) endpoint.report(isLarge ? tooLarge(MAX_PLATFORM_MESSAGE_BYTES) : reasonOf(error));
    stream.reset(isSent ? "broken" : "refused");
    socket.terminate();
  });
  const connect = async (upgrade: IncomingMessage): Promise<void> => {
    const answer = headOf(upgrade);
    const { ticket } = head;
    socket.pause();
    const visitor = ticket ? redeem(ticket).on("error", () => undefined) : null;
    stream.onFailure = () => {
      socket.terminate();
      visitor?.terminate();
    };
    if (visitor) await once(visitor, "open").catch(() => undefined);
    if (socket.readyState !== WebSocket.OPEN) {
      visitor?.terminate();
      return stream.reset();
    }
    const isJoined = ticket && visitor?.readyState === WebSocket.OPEN;
    stream.respond(isJoined ? { ...answer, ticket } : answer);
    socket.resume();
    await (isJoined ? join(stream, socket, visitor) : carry(stream, socket, endpoint));
  };
  socket.on("upgrade", (answer) => {
    // The visitor judges the subprotocol. `ws` reads it after this event, and would refuse one that it has not offered.
    delete answer.headers["sec-websocket-protocol"];
    socket.on("open", () => connect(answer).catch((error: unknown) => socket.emit("error", error)));
  });
  socket.on("unexpected-response", (_, answer) => {
    void relayRefusal(stream, answer, headOf).finally(() => socket.terminate());
  });
}

const tooLarge = (limit: number): string => `a WebSocket message is too large, the limit is ${limit >> 20} MiB`;

/** The stream carries no data, but stays open, so that limits, drains and revocations apply to the WebSocket. */
async function join(stream: Stream, application: WebSocket, visitor: WebSocket): Promise<void> {
  const pings = setInterval(() => visitor.ping(), PING_EVERY_MS);
  await Promise.all([pass(application, visitor), pass(visitor, application)]);
  clearInterval(pings);
  await stream.finish();
}

/** Resolves when `from` has closed. */
function pass(from: WebSocket, to: WebSocket): Promise<void> {
  let unsent = 0;
  let isBroken = false;
  const sent = (): void => {
    if (--unsent > 0) return;
    if (isBroken) to.terminate();
    else from.resume();
  };
  from.on("message", (bytes, binary) => {
    unsent += 1;
    to.send(bytes, { binary }, sent);
    if (to.bufferedAmount > FIRST_WINDOW) from.pause();
  });
  return new Promise((resolve) =>
    from.on("close", (code, reason) => {
      isBroken = code === CLOSE.abnormal;
      if (code === CLOSE.withoutCode) to.close();
      else if (!isBroken) to.close(code, reason);
      else if (unsent === 0) to.terminate();
      resolve();
    }),
  );
}

async function relayRefusal(
  stream: Stream,
  answer: IncomingMessage,
  headOf: (answer: IncomingMessage) => ResponseHead,
): Promise<void> {
  try {
    stream.respond(headOf(answer));
    for await (const bytes of answer) {
      stream.write(bytes as Buffer);
      await stream.drained();
    }
    await stream.finish();
  } catch {
    stream.reset();
  }
}

/** The stream carries the messages if the gateway accepts no further connection. */
async function carry(stream: Stream, socket: WebSocket, { report }: Endpoint): Promise<void> {
  socket.on("message", (bytes, isBinary) => {
    if ((bytes as Buffer).length > MAX_MESSAGE_BYTES) {
      report(`${tooLarge(MAX_MESSAGE_BYTES)} without a connection of its own to the gateway`);
      stream.reset();
      return socket.terminate();
    }
    writeMessage(stream, { kind: isBinary ? "binary" : "text", bytes: bytes as Buffer });
    if (stream.backlog === 0 || socket.isPaused) return;
    socket.pause();
    const resume = (): void => socket.resume();
    stream.drained().then(resume, resume);
  });
  socket.on("close", (code, reason) => writeMessage(stream, { kind: "close", code, reason: reason.toString() }));
  try {
    for await (const message of readMessages(stream)) {
      if (message.kind !== "close") {
        await new Promise((sent) => socket.send(message.bytes, { binary: message.kind === "binary" }, sent));
        continue;
      }
      if (message.code === CLOSE.abnormal) break;
      stream.reset();
      return message.code === CLOSE.withoutCode ? socket.close() : socket.close(message.code, message.reason);
    }
  } catch {
    // The visitor or the tunnel is gone.
  }
  stream.reset();
  socket.terminate();
}
