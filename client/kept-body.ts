/** Keeps the body of a forwarded request, in case that the first edge does not take it. */
import { within } from "../lib/waits.ts";
import { linkAbort } from "./abort-link.ts";

export interface KeptBody {
  readonly body: ReadableStream | ArrayBuffer | Blob | null;
  /** Also aborts if a body of unknown length breaks off. */
  readonly signal: AbortSignal;
  /** Stops `signal` from following the caller's signal, which may live much longer than the request. */
  readonly unlink?: () => void;
  /** The whole of a streamed body, or null if it is too long or too slow. */
  again?(): Promise<Blob | null>;
}

/** The edge waits for the end of such a body too. */
const BUFFERED_BYTES = 64 * 1_024;
/** All requests of an isolate share 128 MB. */
const KEPT_BYTES = 1_024 * 1_024;
const ENDS_WITHIN_MS = 5_000;

export async function keepBody(request: Request, signal: AbortSignal, isEmpty: boolean): Promise<KeptBody> {
  const { body } = request;
  if (isEmpty) return { body: null, signal };
  if (request.bodyUsed) throw new TypeError("the request's body has been read: read that of request.clone() instead");
  const length = Number(request.headers.get("content-length") ?? Number.NaN);
  if (body === null || length > KEPT_BYTES) return { body, signal };
  // Firefox has no `body`.
  if (!body || length <= BUFFERED_BYTES) {
    const bytes = await request.arrayBuffer();
    return { body: bytes.byteLength > 0 ? bytes : null, signal };
  }
  // Unlike a stream of our own, a branch keeps its length in a Worker.
  const [first, spare] = body.tee();
  const kept = collect(spare.getReader()).catch(() => null);
  const again = (): Promise<Blob | null> => within(ENDS_WITHIN_MS, kept);
  if (length > 0) return { body: first, again, signal };
  // A request that a program has made from a text states no length, but is complete at once.
  const whole = await within(0, kept);
  return whole ? { body: whole, signal } : { ...guarded(first.getReader(), signal), again };
}

/** workerd ends a broken stream cleanly. Without a length, the service would take a part for the whole. */
function guarded(reader: ReadableStreamDefaultReader, signal: AbortSignal): KeptBody {
  const broken = new AbortController();
  const body = new ReadableStream({
    async pull(controller) {
      const part = await reader.read().catch((error: unknown) => broken.abort(error));
      if (part?.done) controller.close();
      else if (part) controller.enqueue(part.value);
    },
  });
  return { body, signal: broken.signal, unlink: linkAbort(signal, broken) };
}

async function collect(reader: ReadableStreamDefaultReader<Uint8Array<ArrayBuffer>>): Promise<Blob | null> {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for (let bytes = 0; bytes <= KEPT_BYTES;) {
    const { done, value } = await reader.read();
    if (done) return new Blob(chunks);
    chunks.push(value);
    bytes += value.byteLength;
  }
  // This settles only when the other branch ends.
  reader.cancel().catch(() => undefined);
  return null;
}
