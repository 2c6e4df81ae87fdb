/** Requests and responses, in one form for HTTP/1.1 and HTTP/2. */
import type { Duplex } from "node:stream";
import type { Body } from "./body.ts";
import type { HeaderList } from "./header-list.ts";

export interface AnswerHead {
  readonly status: number;
  readonly reason: string;
  readonly headers: HeaderList;
}

export interface OriginAnswer extends AnswerHead {
  readonly body: Body;
  /** After a 101, the paused connection. The receiver must close it. */
  readonly socket: Duplex | null;
}

export interface OriginRequest {
  readonly method: string;
  /** The path and the query, as they are written. */
  readonly path: string;
  /** Includes `Host`, and for an upgrade `Connection` and `Upgrade`. The sender changes the headers of the framing. */
  readonly headers: HeaderList;
  /** A `Body` is read only after the connection is open. */
  readonly body: Body | Uint8Array | null;
  /** Uses HTTP/2 if the origin speaks it. */
  readonly isHttp2?: boolean;
  /** With `isHttp2`, an origin without HTTP/2 does not get the request. */
  readonly needsHttp2?: boolean;
  /** Called just before the request is written. */
  readonly mayLeave?: (() => boolean) | undefined;
  readonly interim?: (head: AnswerHead) => void;
}

export interface Exchange {
  /** Rejects with `Unsent` if the request has certainly not left. */
  readonly answer: Promise<OriginAnswer>;
  /** Fails the answer or its body. It does nothing after the end of the body, or after an upgrade. */
  cancel(): void;
}

/** Anything that takes requests, such as an origin or a tunnel. */
export interface Sender {
  send(request: OriginRequest): Exchange;
}

/** gRPC needs HTTP/2, and gRPC-Web does not. */
export function isGrpc(headers: HeaderList): boolean {
  return /^application\/grpc($|[+;])/i.test(headers.get("content-type") ?? "");
}

/** Marks a response that begins before its upload has ended, so that a proxy in front does not wait for the rest. */
export const EARLY_HEADER = "X-Mpreg-Early";
