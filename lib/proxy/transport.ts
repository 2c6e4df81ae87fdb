/** All that the pipeline needs from a runtime. A transport serves one request, and knows its path and its headers. */
import type { HeaderReader } from "../http/request-head.ts";
import type { Fence } from "../single-active/fence.ts";
import type { Target } from "./candidates.ts";
import type { Payload } from "./payload.ts";
import type { RequestedPath } from "./requested-path.ts";

/** The head of a cluster's response. The pipeline never touches the body. */
export interface Answer {
  readonly status: number;
  readonly headers: HeaderReader;
  /** True if Cloudflare has certainly not made the response. An application may pass on a status that it got from there. */
  readonly isOwn?: boolean;
  /** True for a gRPC call whose status will come in `trailers`. */
  readonly endsWithStatus?: boolean;
  readonly trailers?: HeaderReader | null;
}

/** The part of `AbortSignal` that the pipeline uses. A real one is expensive on Node. */
export interface Signal {
  readonly aborted: boolean;
  addEventListener(type: "abort", listener: () => void, options?: { once: true }): void;
  removeEventListener(type: "abort", listener: () => void): void;
}

export interface Sending {
  readonly payload: Payload;
  /** The transport stamps the headers with it, and writes the request only if it is still open after connecting. */
  readonly fence: Fence | undefined;
  /** True if it is worth an extra connection to know for certain whether the request has left. */
  readonly needsProof: boolean;
  /** True if another cluster could get the request instead. */
  readonly hasNext?: boolean;
  /** True if `follow` may be called with the response, although that is not free. */
  readonly isFollowed?: boolean;
}

/** Calls `close` when the lease ends. Returns a function that stops watching. */
export type Watch = (close: () => void) => () => void;

/**
 * - `complete`: the cluster has sent the whole body.
 * - `cut`: the body broke off at the cluster's end.
 * - `stalled`: the cluster sent nothing for `STALL_MS` while the client was ready for more. The exchange goes on.
 * - `abandoned`: the client disconnected while it waited for the cluster.
 * - `left`: the client disconnected while the body flowed, or the proxy ended the exchange.
 */
export type BodyEnd = "complete" | "cut" | "stalled" | "abandoned" | "left";

export type ProbePath = Pick<RequestedPath, "rest" | "search">;

/** No application knows this path, so a request for it has no effect. */
export const PROBE_PATH: ProbePath = { rest: ".well-known/mpreg-probe", search: "" };
/** A probe has these headers of its request. Without them, Django takes it for an attack and mails its admins. */
export const PROBE_HEADERS = ["x-forwarded-host", "x-forwarded-proto"];
/** A probe is given up after this time. */
export const PROBE_TIMEOUT_MS = 10_000;

export const STALL_MS = 4_000;
/** A body with a length is no stream, so fewer bytes than this in `STALL_MS` count as nothing. */
export const STALL_BYTES = 256;

export interface Transport<A extends Answer> {
  /** Rejects with `Unsent` if the request has certainly not left. `signal` also ends a response that has begun. */
  send(target: Target, signal: AbortSignal, sending: Sending): Promise<A>;
  /** Sends a `HEAD`, and resolves to whether the server has reacted, if only by closing the connection. Never rejects. */
  probe?(target: Target, path: ProbePath): Promise<boolean>;
  /** Makes the controller of an attempt, if the runtime's own is expensive. */
  control?(): AbortController;
  /** Frees a response that the client will not get. */
  discard(answer: A): void;
  /** Makes a WebSocket or a streamed response end with its lease. */
  tie(answer: A, watch: Watch, fence: Fence): A;
  /** Calls `ended` once, with the first thing that happens to the body. Returns the response to pass on. */
  follow?(answer: A, ended: (end: BodyEnd) => void): A;
  /** True if `follow` is cheap enough for every response. Otherwise only a sample is followed. */
  readonly followsAll?: boolean;
  /** Reads away a body that is too large, if the client would otherwise miss the refusal. */
  discardUpload?(): Promise<void>;
}

export class Unsent extends Error {}

/** The cause of an `Unsent` if the node in front of the endpoint is probably restarting. */
export interface Restarting {
  /** Resolves to false if the node does not come back in time. */
  isBack(withinMs: number): Promise<boolean>;
}
