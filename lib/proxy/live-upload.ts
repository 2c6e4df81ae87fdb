/**
 * Decides whether an upload without a length is a live stream or a file. A site holds a file until its end, as nginx does. Django,
 * uWSGI and PHP read only as many bytes as `Content-Length` states, so they would store nothing and report success.
 */
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { HeaderReader } from "../http/request-head.ts";

/** Formats that the receiver can use before they have ended. */
const SEQUENCE = /^(audio|video)\/|(nd|stream\+)json|json(l|-seq)|event-?stream|x-mixed|\/(grpc|connect\+|ogg)/i;
const UNTYPED = /^($|text\/plain|application\/octet-stream)/i;
/** A slower upload may be waiting for the response. */
const LEAST_BYTES = 65_536;
/** A sequence that goes on beyond this size and one period may have no end. */
const MOST_SEQUENCE_BYTES = 16 * 2 ** 20;
export const SILENT_MS: DurationMs = 60_000;
const FIRST_MS: DurationMs = 1_000;
const PERIOD_MS: DurationMs = 10_000;

interface Progress {
  readonly bytes: number;
  readonly first: Uint8Array | undefined;
}

/** Calls `onLive` or `onSilent` if the upload must not be held any longer. Returns a function that stops watching. */
export function watchForLive(
  { method, headers }: { readonly method: string; readonly headers: HeaderReader },
  progress: () => Progress,
  onLive: () => void,
  onSilent: () => void,
): () => void {
  const [type = ""] = (headers.get("content-type") ?? "").split(";");
  // ffmpeg names no type.
  const isSequence = SEQUENCE.test(type) || headers.get("icy-metadata") !== null;
  const mayBeLive = isSequence || (method === "POST" && UNTYPED.test(type));
  let silentMs = 0;
  const judge = (before?: number): void => {
    const { bytes, first } = progress();
    const isLater = before !== undefined;
    const isSlow = bytes - (before ?? 0) < LEAST_BYTES;
    const isEndless = isSequence && isLater && bytes > MOST_SEQUENCE_BYTES;
    silentMs = bytes === before ? silentMs + PERIOD_MS : 0;
    if (mayBeLive ? isSlow || isEndless : isSlow && isLater && /json$/i.test(type) && isMessage(first)) onLive();
    else if (silentMs >= SILENT_MS) onSilent();
    else timer = setTimeout(() => judge(bytes), PERIOD_MS);
  };
  let timer = setTimeout(() => judge(), FIRST_MS);
  return () => clearTimeout(timer);
}

/** Gateways to gRPC, such as etcd's, take a stream of messages as `application/json`. A document would have ended here. */
function isMessage(bytes: Uint8Array | undefined): boolean {
  try {
    JSON.parse(new TextDecoder().decode(bytes));
    return true;
  } catch {
    return false;
  }
}
