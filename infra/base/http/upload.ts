/** Gives the body of a client's request to the pipeline. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { isSafe } from "../../../lib/proxy/decisions.ts";
import {
  type BodyFault,
  MOST_KEPT_BYTES,
  NO_BODY,
  type Payload,
  type Upload,
  type UploadProgress,
} from "../../../lib/proxy/payload.ts";
import { Body } from "./body.ts";
import { grpcCallOf } from "./grpc-call.ts";
import { HeaderList } from "./header-list.ts";
import type { Incoming } from "./incoming.ts";
import { measured } from "./measured.ts";
import { isGrpc } from "./messages.ts";

/** The origin gets this long to refuse an upload before it begins. Many origins never send `100 Continue`. */
const CONTINUE_AFTER_MS: DurationMs = 250;
const CONTINUE = { status: 100, reason: "Continue", headers: new HeaderList() };

/** With `measures`, a chunked upload gets a length unless it is a live stream. */
export function uploadOf(incoming: Incoming, measures = false): Upload {
  return { body: incoming.body, payload: (maxBytes, now) => payloadOf(incoming, measures, maxBytes, now) };
}

async function payloadOf(
  incoming: Incoming,
  measures: boolean,
  maxBytes: number,
  now: () => Millis,
): Promise<Payload | BodyFault> {
  const { headers } = incoming;
  let body = incoming.body as Body;
  const stated = headers.get("content-length");
  let length = stated === null ? null : Number(stated);
  if (measures && length === null && !isGrpc(headers) && !headers.has("trailer")) {
    if (incoming.awaitsContinue) incoming.interim(CONTINUE);
    const found = await measured(incoming, maxBytes);
    if (typeof found === "string") return found;
    ({ body, length } = found);
  }
  if ((length ?? body.bytes) > maxBytes) return "too-large";
  if (incoming.awaitsContinue) setTimeout(() => incoming.interim(CONTINUE), CONTINUE_AFTER_MS);
  else if (length !== null && length <= MOST_KEPT_BYTES) {
    const bytes = body.whole ?? (await body.collect().catch(() => null));
    return bytes === null
      ? "incomplete"
      : bytes.length === 0 && isSafe(incoming.method)
        ? NO_BODY
        : { kind: "kept", bytes: bytes as Buffer<ArrayBuffer> };
  }
  // Gateways from HTTP/2 may give a read an empty chunked body.
  if (body.whole?.length === 0 && ["GET", "HEAD"].includes(incoming.method)) return NO_BODY;
  const stream = new Body(body);
  const broken = new AbortController();
  const fail = (fault: BodyFault): void => {
    broken.abort(fault);
    stream.fail(new Error(`the upload is ${fault}`));
  };
  let movedAt = now();
  const progress: UploadProgress = { bytes: 0, endedAt: null };
  body.pipe({
    write(bytes) {
      movedAt = now();
      progress.bytes = body.bytes;
      if (body.bytes > maxBytes) fail("too-large");
      else stream.push(bytes);
      return !stream.isPaused;
    },
    end(trailers) {
      progress.endedAt = Date.now();
      stream.end(trailers);
    },
    fail: () => fail("incomplete"),
  });
  const grpc = isGrpc(headers) ? grpcCallOf(incoming, stream, now) : undefined;
  return { kind: "stream", stream, grpc, broken: broken.signal, length, movedAt: () => movedAt, progress };
}
