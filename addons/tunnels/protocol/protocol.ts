/** The texts and headers that an agent and a tunnel object exchange. `frames.ts` has the binary format. */
import type { DurationMs } from "../../../hub-core/base/types.ts";

/**
 * The agent dials `DIAL_PATH?object=N` at a gateway, with its token and `GRANT_HEADER`. It adds `&verbatim` to show that it
 * knows such requests, or `&ticket=T` for the connection of one visitor's WebSocket.
 */
export const DIAL_PATH = "/tunnel";
export const GRANT_HEADER = "x-mpreg-tunnel-grant";

/** The platform answers this text without waking the object. */
export const PING = "ping";
export const PONG = "pong";
/** A connection is dead when this many pings in a row have had no effect. */
export const MISSED_PINGS = 3;

/** The close code with which an object says that an edge has refused the agent's token. */
export const TOKEN_REFUSED = 4401;

/** An edge's answer to an agent that wants to open a tunnel. */
export interface TunnelAccess {
  /** The base URL of the gateway. */
  readonly gateway: string;
  readonly grant: string;
  readonly ping_ms: DurationMs;
  /** Edges that may have other gateways. The agent connects to those too. */
  readonly edges: readonly string[];
  readonly ask_again_ms: DurationMs;
}

export function accessPath(namespace: string, clusterId: string): string {
  return `/api/tunnels/${encodeURIComponent(clusterId)}?namespace=${encodeURIComponent(namespace)}`;
}

export type HeaderList = [name: string, value: string][];

export interface RequestHead {
  /** A position in the agent's own list. No address is ever sent to an agent. */
  readonly endpoint: number;
  /** A `probe` only asks whether the endpoint accepts connections. */
  readonly kind: "bodiless" | "body" | "websocket" | "probe";
  readonly method: string;
  /** Null asks for the endpoint's own `Host`. */
  readonly host: string | null;
  /** The path and the query. */
  readonly path: string;
  readonly headers: HeaderList;
  /** The name for which the certificate must be valid, if it is not the endpoint's own. */
  readonly servername?: string | null;
  /** The service's own authority, in PEM. */
  readonly ca?: string | undefined;
  /** Lets the agent open a connection of its own for this WebSocket. */
  readonly ticket?: string;
  /**
   * Set by a site process on Node. Headers then have their own case and one character for each byte, and the kind
   * `websocket` means any upgrade, whose bytes the stream carries.
   */
  readonly verbatim?: "http1" | "http2";
  /** The body of a request for such an upgrade, in base64. */
  readonly body?: string | undefined;
}

export interface ResponseHead {
  readonly status: number;
  /** Marks the response to a verbatim request. */
  readonly reason?: string;
  /** The request's ticket, if the agent has opened a connection with it. */
  readonly ticket?: string;
  readonly headers: HeaderList;
}

/**
 * The reasons for which a request gets no response. After the first three, it has not reached the application.
 *
 * - `closed`: the object has no live connection.
 * - `full`: the object has too many streams.
 * - `refused`: the agent cannot connect to the endpoint.
 * - `broken`: the application or the visitor has ended the request.
 * - `lost`: the connection to the agent has ended.
 */
export type Fault = "closed" | "full" | "refused" | "broken" | "lost";

export class TunnelError extends Error {
  readonly fault: Fault;

  constructor(fault: Fault) {
    super(`the stream has ended: ${fault}`);
    this.fault = fault;
  }
}
