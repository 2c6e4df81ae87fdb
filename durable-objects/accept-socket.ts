/** The two ways in which a hub accepts a WebSocket. Both answer the text `ping` with `pong`, without the hub. */

export type AcceptSocket = (socket: WebSocket) => void;

export interface SocketEvents {
  received(socket: WebSocket, data: ArrayBuffer | string): void;
  ended(socket: WebSocket): void;
}

const PING = "ping";
const PONG = "pong";

/** The sockets stay open while the object hibernates. The runtime calls the object's `webSocket…` methods. */
export function acceptHibernating(ctx: DurableObjectState): AcceptSocket {
  ctx.setWebSocketAutoResponse(new WebSocketRequestResponsePair(PING, PONG));
  return (socket) => ctx.acceptWebSocket(socket);
}

/**
 * The sockets keep the object awake, but their messages take less CPU time, because they start no invocation. That does
 * not suit Cloudflare, which limits and delivers logs per invocation.
 */
export function acceptAwake(events: SocketEvents): AcceptSocket {
  return (socket) => {
    socket.binaryType = "arraybuffer";
    socket.accept();
    socket.addEventListener("message", ({ data }) => {
      if (data !== PING) events.received(socket, data);
      else if (socket.readyState === WebSocket.OPEN) socket.send(PONG);
    });
    socket.addEventListener("close", () => events.ended(socket));
    socket.addEventListener("error", () => events.ended(socket));
  };
}
