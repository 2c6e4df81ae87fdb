/** The requests and answers about one cluster id. Times are in milliseconds, on the callers' common clock. */

export interface Request {
  readonly kind: "register" | "heartbeat" | "drain" | "undrain" | "window" | "end-window" | "remove";
  readonly namespace: string;
  /** The registration in If-Match. A request without it is an operator's, or a new registration. */
  readonly instance?: number;
  readonly address?: string;
  readonly metadata?: string;
  /** Identifies a maintenance window by its end. */
  readonly window?: number;
}

export interface Answer {
  readonly outcome: "acknowledged" | "refused" | "unknown";
  /** The code of a refusal. */
  readonly code?: string;
  /** The number in the answer to a registration. */
  readonly registration?: number;
  /** The cluster's address in the answer to a drain or a window. It tells which registration the hub knew. */
  readonly shown?: string;
}

export interface Call extends Request, Answer {
  /** The hub that answered, or else the hub that was asked. */
  readonly hub: string;
  /** The edge that got the request. It is set only in runs in which no hub is cut off or loses its memory. */
  readonly edge?: string;
  readonly start: number;
  readonly end: number;
  /** True if the request was acknowledged, but a lost disk may have taken it. */
  mayBeLost?: boolean;
}

export interface Shown {
  readonly namespace: string;
  readonly address: string;
  /** Undefined if the hub omits metadata, as a local hub does for other regions. */
  readonly metadata: string | null | undefined;
  readonly draining: boolean;
  readonly window: number | null;
  readonly isInWindow: boolean;
}

/** One hub's answers after the faults have healed. */
export interface View {
  readonly hub: string;
  readonly cluster: Shown | null;
  /** The cluster's addresses in this hub's routes, from all namespaces. */
  readonly routed: readonly string[];
  /** True if all clusters of its service are drained, in a window or unconfirmed at this hub. */
  readonly isServiceOut?: boolean;
}

export interface Clocks {
  /** The largest difference between the clocks of two hubs. */
  readonly skewMs: number;
  /** The times at which every hub knew all acknowledged requests. */
  readonly agreedAt: readonly number[];
}
