/** The WebSockets on which this process opens streams at the tunnel objects of its machine. */
import WebSocket from "ws";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { ANY_ENDPOINT, CALL_HEADER, callText } from "../../../tunnels/gateway/calls.ts";
import { FRAME } from "../../../tunnels/protocol/frames.ts";
import { Multiplexer } from "../../../tunnels/protocol/multiplexer.ts";
import { spareWindow } from "../../../tunnels/protocol/stream.ts";

/**
 * A link takes new streams only for this long, and closes after the last one. A gateway that is about to restart accepts
 * no new link, so requests then wait for its successor instead of being cut.
 */
const USED_MS: DurationMs = 500;
const OPEN_WITHIN_MS: DurationMs = 30_000;

const spare = spareWindow();
const links = new Map<string, Promise<Multiplexer | null>>();

/** Resolves to null if the gateway refuses. The caller must open its stream at once. */
export function linkTo(url: string, key: string, object: string): Promise<Multiplexer | null> {
  const known = links.get(object);
  if (known) return known;
  const headers = { [CALL_HEADER]: callText({ key, object, endpoint: ANY_ENDPOINT, isProbe: false }) };
  // Masks protect proxies, and loopback has none. `ws` does not copy the data for a mask of zeros.
  const generateMask = (mask: Buffer): void => void mask.fill(0);
  const socket = new WebSocket(url, {
    headers,
    generateMask,
    perMessageDeflate: false,
    handshakeTimeout: OPEN_WITHIN_MS,
  });
  const streams = new Multiplexer({ spare, send: (message) => socket.send(message), defer: setImmediate });
  const forget = (): boolean => links.get(object) === link && links.delete(object);
  const link = new Promise<Multiplexer | null>((resolve) => {
    socket.on("open", () => {
      resolve(streams);
      setTimeout(() => forget() && streams.tell(FRAME.retire), USED_MS);
    });
    socket.on("error", forget).on("close", () => {
      resolve(null);
      forget();
      streams.close();
    });
  });
  socket.on("message", ({ buffer, byteOffset, length }: Buffer) => {
    try {
      streams.received(new Uint8Array(buffer, byteOffset, length));
    } catch {
      socket.terminate();
    }
  });
  links.set(object, link);
  return link;
}
