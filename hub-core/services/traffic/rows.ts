/** The stored form of traffic and uptime. */
import type { ClusterId, Millis } from "../../base/types.ts";

/** Every name comes from a declaration or from the catalog, and never from a request (TRAFFIC-3). */
export interface Series {
  readonly namespace: string;
  readonly service: string;
  /** The site's first host. It is empty for `/proxy`. */
  readonly site: string;
  /** It is empty if no cluster was tried. */
  readonly cluster: ClusterId;
  /** The callers have influenced the choice of the cluster. Only canaries need this, so hubs do not store it. */
  readonly isSteered?: boolean | undefined;
  /** The requests are visits of `mpreg.fetch`. Hubs do not store this either. */
  readonly isVisit?: boolean | undefined;
  /** Set only while a canary runs, which keeps writes and sticky keys apart by it. Hubs do not store it. */
  readonly cohort?: number | undefined;
}

export interface Figures {
  /** Responses by the class of their status, from 1xx to 5xx. */
  readonly statuses: number[];
  /** Attempts after which another cluster was tried. */
  failovers: number;
  /** Attempts that followed one at another cluster, and those of them that failed too. Absent if there were none. */
  retries?: Retries | undefined;
  /** Responses with a status below 500 whose body broke off, or ended with a gRPC failure. Absent if there were none. */
  broken?: number | undefined;
  /** Responses by the result of `bucketOf`. */
  readonly latency: Record<string, number>;
  /** Requests by the visitor's country, or else by the region that received them. */
  readonly origins: Record<string, number>;
}

export interface Retries {
  readonly attempts: number;
  readonly failed: number;
}

export interface TrafficRow extends Series, Figures {
  /** The start of the period. */
  readonly at: Millis;
}

/** `planned` is a drain or a maintenance window. Time in which nobody watched the cluster belongs to no span. */
export const UPTIME_STATES = ["up", "down", "planned"] as const;
export type UptimeState = (typeof UPTIME_STATES)[number];

/** One service of one cluster. */
export type Offer = Omit<Series, "site">;

export interface Span extends Offer {
  readonly state: UptimeState;
  readonly reason: string;
  readonly since: Millis;
  /** Null while the state lasts. */
  readonly until: Millis | null;
}

/** A request that has several of these has the first. */
export const TROUBLES = ["failed", "retried", "slow"] as const;

/** A request that an operator may ask about. It has no query, no header and no address of a visitor (TRAFFIC-20). */
export interface TroubledRequest {
  readonly id: string;
  /** The time of its arrival, in ISO 8601. */
  readonly at: string;
  readonly namespace: string;
  readonly service: string;
  /** Empty for a call of `/proxy`. */
  readonly host: string;
  readonly method: string;
  readonly path: string;
  /** Null if the client got no response. */
  readonly status: number | null;
  readonly kind: (typeof TROUBLES)[number];
  readonly reason: string;
  readonly took_ms: number;
  readonly attempts: readonly {
    readonly cluster_id: string;
    readonly endpoint: string;
    /** Counted from the request's arrival. */
    readonly started_ms: number;
    readonly took_ms: number;
    readonly status: number | null;
    readonly result: string;
  }[];
}

/** The traffic that was not yet added to its minutes at time `at`. It is a single row, so saving it often is cheap. */
export interface StoredJournal {
  readonly at: Millis;
  readonly rows: readonly TrafficRow[];
  /** A write without it keeps the stored ones. */
  readonly requests?: readonly TroubledRequest[] | null;
}

export type TrafficWrite =
  /** Adds the rows to their minutes, hours and days. */
  | { readonly table: "traffic"; readonly rows: readonly TrafficRow[]; readonly now: Millis }
  | { readonly table: "traffic-journal"; readonly value: StoredJournal }
  /** Begins a span, or ends the one that lasts if `until` is set. */
  | { readonly table: "uptime"; readonly span: Span };
