/** Ends a Worker's exchange with the active cluster when the lease ends. */
import type { Log } from "../../../hub-core/base/telemetry/log-events.ts";
import type { Watch } from "../../../lib/proxy/transport.ts";
import type { Fence } from "../../../lib/single-active/fence.ts";

// WebSocket close codes from the IANA registry. Clients reconnect after `CLOSE_RESTART`.
const CLOSE_WITHOUT_CODE = 1005;
const CLOSE_ABNORMAL = 1006;
const CLOSE_FAILED = 1011;
const CLOSE_RESTART = 1012;
const CLOSE_OVERLOADED = 1013;

const REASON = "the cluster is no longer known to be the active one";
/** A Worker cannot pause a WebSocket that it reads, so it can bound its memory only by closing it. */
const MAX_UNREAD_BYTES = 32 * 1_024 * 1_024;

/** The response's body must still have its encoding. */
export function fenced(answer: Response, watch: Watch, fence: Fence, log: Log): Response {
  const { status, statusText, headers, body, webSocket } = answer;
  if (webSocket) return new Response(null, { status, headers, webSocket: bridge(webSocket, watch, fence, log) });
  if (!body) return answer;
  // The runtime would otherwise pass the body on by itself, and end the request's timers.
  const { readable, writable } = new IdentityTransformStream();
  const ended = new AbortController();
  const stop = watch(() => ended.abort(new Error(REASON)));
  body.pipeTo(writable, { signal: ended.signal }).then(stop, stop);
  return new Response(readable, { status, statusText, headers, encodeBody: "manual" });
}

/** Returns the client's end of a WebSocket whose messages pass only while the fence is open. */
function bridge(cluster: WebSocket, watch: Watch, fence: Fence, log: Log): WebSocket {
  const { 0: client, 1: server } = new WebSocketPair();
  const close = (code: number, reason: string): void => {
    stop();
    for (const socket of [cluster, server]) {
      try {
        if (code === CLOSE_WITHOUT_CODE) socket.close();
        else socket.close(code === CLOSE_ABNORMAL ? CLOSE_FAILED : code, reason);
      } catch {
        // The other side has closed it first.
      }
    }
  };
  const stop = watch(() => close(CLOSE_RESTART, REASON));
  const pass = (from: WebSocket, to: WebSocket): void => {
    let dropped = 0;
    from.binaryType = "arraybuffer";
    from.accept();
    const deliver = (data: string | ArrayBuffer): void => {
      // After a pause of the process, a message can come before the timer.
      const { isOpen } = fence;
      if (!isOpen) close(CLOSE_RESTART, REASON);
      if (!isOpen || to.readyState !== WebSocket.OPEN) {
        dropped += typeof data === "string" ? data.length : data.byteLength;
        return;
      }
      if (to.bufferedAmount <= MAX_UNREAD_BYTES) return to.send(data);
      const reason = `the ${to === server ? "visitor" : "application"} has not read ${MAX_UNREAD_BYTES} bytes`;
      log("warn", "websocket_cut", { cluster_id: fence.cluster, reason });
      close(CLOSE_OVERLOADED, reason);
    };
    from.addEventListener("message", ({ data }) => {
      fence.whenCurrent(() => deliver(data));
      // Only an exception makes the runtime stop reading, and end the connection.
      if (dropped > MAX_UNREAD_BYTES) throw new Error("the peer keeps sending on a closed WebSocket");
    });
    from.addEventListener("close", ({ code, reason }) => fence.whenCurrent(() => close(code, reason)));
    from.addEventListener("error", () => fence.whenCurrent(() => close(CLOSE_FAILED, "the connection broke")));
  };
  pass(server, cluster);
  pass(cluster, server);
  return client;
}
