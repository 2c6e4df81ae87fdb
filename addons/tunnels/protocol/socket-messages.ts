/**
 * The messages of a visitor's WebSocket, as the data of a stream: a kind (1 byte), a length (4) and the bytes. The runtime
 * gives a Worker only whole messages, so the tunnel cannot pass the WebSocket's own frames through.
 */
import { joined } from "../../../lib/bytes.ts";
import { bytesOf, textOf } from "./frames.ts";
import { MAX_MESSAGE_BYTES } from "./limits.ts";
import type { Stream } from "./stream.ts";

export type SocketMessage =
  | { readonly kind: "text" | "binary"; readonly bytes: Uint8Array }
  | { readonly kind: "close"; readonly code: number; readonly reason: string };

const KINDS = ["text", "binary", "close"] as const;
const HEADER_BYTES = 5;

/** Close codes (RFC 6455 §7.4.1). The first two report what has happened, and cannot be sent. */
export const CLOSE = { withoutCode: 1005, abnormal: 1006, tooLarge: 1009, failed: 1011, overloaded: 1013 } as const;

/** A `close` is the last message, and frees the stream. */
export function writeMessage(stream: Stream, message: SocketMessage): void {
  const bytes = message.kind === "close" ? bytesOf(JSON.stringify([message.code, message.reason])) : message.bytes;
  const header = new Uint8Array(HEADER_BYTES);
  header[0] = KINDS.indexOf(message.kind);
  new DataView(header.buffer).setUint32(1, bytes.length);
  stream.write(header);
  stream.write(bytes);
  if (message.kind === "close") void stream.finish();
}

/** Throws if the stream fails or a message is malformed. */
export async function* readMessages(stream: Stream): AsyncGenerator<SocketMessage> {
  let parts: Uint8Array[] = [];
  let held = 0;
  let needed = HEADER_BYTES;
  for await (const part of stream) {
    parts.push(part);
    held += part.length;
    while (held >= needed) {
      const bytes = joined(parts);
      needed = HEADER_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
      if (needed > HEADER_BYTES + MAX_MESSAGE_BYTES) throw new RangeError("a message exceeds the limit");
      parts = [bytes];
      if (held < needed) break;
      yield messageOf(bytes[0] as number, bytes.subarray(HEADER_BYTES, needed));
      held -= needed;
      parts = held === 0 ? [] : [bytes.subarray(needed)];
      needed = HEADER_BYTES;
    }
  }
}

function messageOf(index: number, bytes: Uint8Array): SocketMessage {
  const kind = KINDS[index];
  if (kind === undefined) throw new RangeError("a message has an unknown kind");
  if (kind !== "close") return { kind, bytes };
  const [code, reason] = JSON.parse(textOf(bytes)) as [number, string];
  return { kind, code, reason };
}
