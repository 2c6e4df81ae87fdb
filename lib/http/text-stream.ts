/**
 * A response body that is produced piece by piece. A session sends the pieces as they are, because passing one through a
 * `ReadableStream` costs more than sending it.
 */
export interface TextSource {
  /** Returns the next piece, or null at the end. Call it again only after it has resolved. */
  read(): Promise<string | null>;
  /** Makes a waiting `read` return null. Resolves when the source has released its resources. It may be repeated. */
  cancel(): Promise<void>;
}

const encoder = new TextEncoder();
let latest = { text: "", bytes: new Uint8Array() };

/** The watchers of an isolate send the same text one after another. */
function bytesOf(text: string): Uint8Array {
  if (text !== latest.text) latest = { text, bytes: encoder.encode(text) };
  return latest.bytes;
}

export class TextStream {
  readonly type: string;
  readonly source: TextSource;

  constructor(type: string, source: TextSource) {
    this.type = type;
    this.source = source;
  }

  response(): Response {
    const { source } = this;
    let isCancelled = false;
    const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      const text = await source.read();
      if (text !== null) controller.enqueue(bytesOf(text));
      else if (!isCancelled) controller.close();
    };
    const cancel = (): Promise<void> => {
      isCancelled = true;
      return source.cancel();
    };
    // A high-water mark of 0 reads the source only when the client reads.
    const body = new ReadableStream<Uint8Array>({ pull, cancel }, { highWaterMark: 0 });
    return new Response(body, { headers: { "content-type": this.type, "cache-control": "no-store" } });
  }
}
