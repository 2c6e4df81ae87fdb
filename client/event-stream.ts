/** Reads a stream of Server-Sent Events. */

import { createParser } from "eventsource-parser";
import { within } from "../lib/waits.ts";

export interface StreamEvent {
  readonly id: string | null;
  readonly event: string | null;
  readonly data: string | null;
}

/** Yields chunks with an idle timeout. Uses a reader because Safari cannot iterate over streams. */
export async function* chunksOf(
  stream: ReadableStream<Uint8Array>,
  silenceMs: () => number,
): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  try {
    for (;;) {
      const part = await within(silenceMs(), reader.read());
      if (!part) throw new DOMException("the stream was idle for too long", "TimeoutError");
      if (part.done) return;
      yield part.value;
    }
  } finally {
    // Cancelling a failed stream rejects with the error that was already thrown.
    await reader.cancel().catch(() => undefined);
  }
}

/** Also yields blocks that have only an id, because they advance the position from which a stream resumes. */
export async function* events(stream: AsyncIterable<Uint8Array>): AsyncGenerator<StreamEvent> {
  const decoder = new TextDecoder();
  const parsed: StreamEvent[] = [];
  const parser = createParser({
    onId: (id) => parsed.push({ id, event: null, data: null }),
    onEvent: ({ id = null, event = null, data }) => {
      // `onId` has just reported the same block. A reader that resumed from there would miss this event.
      if (id !== null) parsed.pop();
      parsed.push({ id, event, data });
    },
  });
  for await (const bytes of stream) {
    parser.feed(decoder.decode(bytes, { stream: true }));
    yield* parsed.splice(0);
  }
}
