/** The kinds of evidence about a round trip, and the rules that they share. SPEC/latency.md states the model. */

import type { ClusterId, Coordinates, DurationMs, Millis } from "../../base/types.ts";
import { arcKm, fibreMs, unitVector } from "../view/great-circle.ts";

/**
 * The kinds, the strongest first.
 * - `connection`: the caller has timed TCP handshakes with the cluster.
 * - `report`: somebody has sent the time to `POST /api/latency`.
 * - `callers`: several callers at the client's place have timed handshakes.
 * - `response`: the caller's fastest response from the cluster, which is an upper bound.
 * - `check`: the fastest health check of a hub at the client's place, which is an upper bound.
 * - `link`: two hubs near the two ends have found their link slow.
 * - `access`: the caller's handshakes with most other clusters exceed the map by this time.
 */
export const EVIDENCE_KINDS = ["connection", "report", "callers", "response", "check", "link", "access"] as const;
export type EvidenceKind = (typeof EVIDENCE_KINDS)[number];

export interface Evidence {
  readonly kind: EvidenceKind;
  /** Names the measurer for people. */
  readonly source: string;
  /** The cluster or hub to which the time was measured. */
  readonly to: string;
  readonly rttMs: DurationMs;
  readonly observedAt: Millis;
}

/** One caller's measurement of its path to a cluster. */
export interface MeasuredPath {
  readonly to: ClusterId;
  readonly kind: "connection" | "response";
  readonly rttMs: DurationMs;
  readonly observedAt: Millis;
}

/** A handshake time on its way to a hub. */
export interface ReportedPath extends Pick<MeasuredPath, "to" | "rttMs"> {
  /** How long ago the caller last relied on the time. It is no timestamp, because the two clocks may differ. */
  readonly ageMs: DurationMs;
}

/** Maximum clusters that one caller measures, in all and for one service. The map decides about further ones. */
export const MAX_PATHS = 256;
export const MAX_PATHS_OF_SERVICE = 24;

/** The measurements of the caller that asks for a route. They affect only that caller's answer. */
export interface OwnPaths {
  /** Where the caller is. */
  readonly at: Coordinates;
  readonly paths: readonly MeasuredPath[];
  /** Equal keys mean equal contents. */
  readonly key: string;
}

export function ownPaths(at: Coordinates, paths: readonly MeasuredPath[]): OwnPaths {
  const { latitude, longitude } = at;
  return { at: { latitude, longitude }, paths, key: JSON.stringify([latitude, longitude, paths.map(Object.values)]) };
}

/** Evidence that nobody renews expires at this age. The rest of two minutes is for spreading the expiry. */
export const EVIDENCE_MS: DurationMs = 105_000;
/** A measurement from one place applies to the clients within this distance, which covers a city and its airports. */
export const SAME_PLACE_KM = 100;
/** Smaller differences between two measurements may come from a busy machine. */
export const CLEARLY_MS: DurationMs = 20;

/**
 * True if the round trip is faster than light in fibre allows. Something nearer than the cluster has then answered, such
 * as a CDN, or one of the two positions is wrong.
 */
export function isImpossible(one: Coordinates, other: Coordinates, ms: DurationMs): boolean {
  return ms < fibreMs(arcKm(unitVector(one), unitVector(other)));
}

/** An upper bound says something only if it is well below the estimate. Otherwise it would favour fast services. */
export function undercuts(boundMs: DurationMs, estimateMs: DurationMs): boolean {
  return boundMs < 0.8 * estimateMs - 2;
}

export function lowerMedian(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[(values.length - 1) >> 1] as number;
}
