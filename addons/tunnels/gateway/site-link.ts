/**
 * The WebSocket on which a site process on Node sends its requests as streams. They bypass the runtime's HTTP, which
 * refuses methods, merges headers, and drops trailers and pings.
 */
import { FRAME } from "../protocol/frames.ts";
import { Multiplexer } from "../protocol/multiplexer.ts";
import type { Fault, RequestHead } from "../protocol/protocol.ts";
import { relay } from "../protocol/relay.ts";
import type { SpareWindow, Stream } from "../protocol/stream.ts";
import type { Connection } from "./connection.ts";

type Admit = (use: (connection: Connection) => Promise<Fault | null>) => Promise<Fault | null>;

export function acceptSiteLink(spare: SpareWindow, admit: Admit): Response {
  const { 0: client, 1: server } = new WebSocketPair();
  let isRetired = false;
  const closeIfDone = (): void => {
    // The last frames leave in a microtask.
    if (isRetired && streams.size === 0) queueMicrotask(() => server.readyState === WebSocket.OPEN && server.close());
  };
  const streams = new Multiplexer({
    spare,
    send: (message) => server.readyState === WebSocket.OPEN && server.send(message),
    defer: (task) => queueMicrotask(task),
    opened: (stream, head) =>
      admit((connection) => pass(stream, head, connection))
        .then(
          (fault) => fault && stream.reset(fault),
          () => stream.reset(),
        )
        .then(closeIfDone),
    told(type) {
      isRetired ||= type === FRAME.retire;
      closeIfDone();
    },
  });
  server.binaryType = "arraybuffer";
  server.accept();
  server.addEventListener("message", ({ data }) => streams.received(new Uint8Array(data as ArrayBuffer)));
  for (const event of ["close", "error"] as const) server.addEventListener(event, () => streams.close());
  return new Response(null, { status: 101, webSocket: client });
}

async function pass(stream: Stream, head: RequestHead, { streams }: Connection): Promise<null> {
  if (!stream.isClosed) await relay(stream, streams.open(head));
  return null;
}
