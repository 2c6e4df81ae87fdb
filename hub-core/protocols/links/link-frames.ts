import { encodeFrames } from "../../base/wire/frame.ts";
import { OLDEST_VERSION } from "../../base/wire/versions.ts";
import type { Link } from "./link.ts";
import type { LinkOutbox, LinksOptions } from "./link-types.ts";

/** Encodes and sends a link's queued messages in the negotiated version. The hello uses the oldest version. */
export function sendQueued(
  link: Link,
  { instance, frames, metrics, countBytes }: Pick<LinksOptions, "instance" | "frames" | "metrics" | "countBytes">,
  out: LinkOutbox,
): void {
  if (link.queue.length === 0) return;
  const version = link.greeting?.version ?? OLDEST_VERSION;
  // Offset the ids by our instance id, so that the peer never combines parts from before and after a restart.
  const firstPartedId = instance + link.messagesParted;
  const encoded = encodeFrames(link.queue, { version, ...frames, firstPartedId });
  link.queue = [];
  link.messagesParted += encoded.parted.length;
  let sent = 0;
  for (const bytes of encoded.frames) {
    sent += bytes.length;
    metrics.count("federation_frames_sent_total");
    metrics.count("federation_bytes_sent_total", bytes.length);
    out.sendFrame(link.id, bytes);
  }
  link.bytesSent += sent;
  countBytes(link.peer, sent, 0, encoded.uncompressedBytes);
  for (const { kind } of encoded.parted) metrics.count("federation_messages_parted_total", 1, { kind });
  for (const { kind } of encoded.oversized) {
    metrics.count("federation_messages_oversized_total", 1, { kind });
    out.log("error", "message_oversized", { peer: link.peer, kind, limit: frames.maxBytes });
  }
}
