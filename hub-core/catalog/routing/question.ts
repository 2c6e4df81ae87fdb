/** Request types of the router. Routing is deterministic: the same request and catalog give the same answer. */

import type { Namespaces } from "../../base/namespaces.ts";
import type { ClusterId, Coordinates, DurationMs, HubId, Millis } from "../../base/types.ts";
import { EVIDENCE_MS, type OwnPaths } from "./evidence.ts";
import type { Filters } from "./filters.ts";
import type { LastResorts } from "./last-resorts.ts";
import type { Side } from "./splits.ts";

/** How the client's position was found, best first. */
export const POSITION_SOURCES = ["query", "place", "request", "timezone", "region"] as const;
export type PositionSource = (typeof POSITION_SOURCES)[number];

export interface Position extends Coordinates {
  readonly source: PositionSource;
  /** An IATA code, city, region or hub id. Round-trip times reported from this place are used for the client. */
  readonly place?: string;
}

/**
 * - `best` uses all score terms.
 * - `nearest` ignores load, cost and policy.
 * - `least_loaded` ranks mainly by load and counts a tenth of the latency.
 * - `weighted` is like `best` with a wider tie margin, so that weights and free capacity decide.
 */
export const STRATEGIES = ["best", "nearest", "least_loaded", "weighted"] as const;
export type Strategy = (typeof STRATEGIES)[number];

export const MAX_LIMIT = 50;
export const MAX_EXCLUDED = 100;

export interface RouteQuestion extends Filters {
  readonly service: string;
  readonly position: Position;
  /** Null means `DEFAULT_NAMESPACE`. */
  readonly namespace: string | null;
  readonly exclude: readonly ClusterId[];
  /** The excluded clusters that a proxy has seen fail. Their traffic needs room elsewhere. */
  readonly failed?: readonly ClusterId[];
  /** The only cluster that a `single_active` service may use now, or null if there is none. Absent for other services. */
  readonly active?: ClusterId | null;
  /** Makes these clusters eligible too. Only a visit asks for them. */
  readonly lastResorts?: LastResorts | undefined;
  /** If no cluster is eligible, the answer names the `checked` last resorts. */
  readonly orLastResorts?: boolean;
  /** Requests with the same key go to the same cluster while it remains among the best. */
  readonly sticky: string | null;
  /** Replaces the decision's id as the hash key for spreading. Unlike `sticky`, it changes no share. */
  readonly spread?: string;
  /** The client's hash bucket, which selects its version in a traffic split. */
  readonly part?: number | null;
  /** The part of the service's traffic split that the client is assigned to. The answering hub or edge fills it in. */
  readonly side?: Side | null;
  /** The asker's own measurements of its paths to the service's clusters. */
  readonly own?: OwnPaths | undefined;
  /** See `askedOf`. */
  readonly isStale?: boolean;
  /** Number of clusters to return, including the chosen one. From 1 to `MAX_LIMIT`. */
  readonly limit: number;
  readonly maxAgeMs: DurationMs | null;
  readonly explain: boolean;
  readonly strategy: Strategy;
  /** Unique id of the decision, and the hash key for spreading when there is no sticky key. Generated if null. */
  readonly decisionId: string | null;
}

/** Marks a question to a catalog that was last known to be current at `heardAt`, if its measurements have expired. */
export function askedOf(question: RouteQuestion, heardAt: Millis, now: Millis): RouteQuestion {
  return now - heardAt > EVIDENCE_MS ? { ...question, isStale: true } : question;
}

/** One externally reported round-trip time. */
export interface LatencyObservation {
  /** Position key, IATA code, region, hub or cluster. */
  readonly from: string;
  /** Location of `from`, or null if unknown. */
  readonly coordinates: Coordinates | null;
  /** Id of the destination hub or cluster. */
  readonly to: string;
  readonly rttMs: DurationMs;
}

/** The region and the hub or cluster that an overview shows in detail. */
export interface Focus {
  readonly region?: string | undefined;
  readonly node?: string | undefined;
}

export type RoutingRequest =
  | { readonly kind: "route"; readonly question: RouteQuestion }
  | { readonly kind: "paths"; readonly from: HubId; readonly to: HubId; readonly k: number }
  | { readonly kind: "topology"; readonly overview?: Focus; readonly within?: Namespaces }
  | {
      readonly kind: "latency-report";
      readonly observations: readonly LatencyObservation[];
      readonly idempotencyKey?: string | undefined;
    };
