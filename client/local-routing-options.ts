/** These options are public, so they stand apart from the router, whose types are not published. */

export interface LocalRoutingOptions {
  /** Services to copy at once and to keep. Others are copied when they are first routed to. */
  readonly services?: readonly string[];
  /** Refresh interval of the local catalog copy. Default: 1 s. */
  readonly refreshMs?: number;
  /** If the last update is older, the edge decides, unless it is unreachable. Default: `refreshMs` plus 4 s. */
  readonly maxAgeMs?: number;
  /** Called with the error when updates begin to fail, and with null when they work again. Default: `console.warn` for errors. */
  readonly onStatus?: (error: Error | null) => void;
  /** Stops the updates, after which the edge decides. Updates never keep a process alive between requests. */
  readonly signal?: AbortSignal;
}
