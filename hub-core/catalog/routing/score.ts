/**
 * What a candidate costs, in milliseconds-equivalent: latency + load + health + cost + policy + tier. Lower is better.
 * Every term is a multiple of 1/64 ms below 2¹⁶ ms, and a score is below 2¹⁸ ms. Sums are therefore exact, in any
 * order, in single precision as well.
 */

import { LAST_TIER } from "../../base/input/ranking-metadata.ts";
import { plainNumber } from "../../base/json/exact-json.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { metadataWith, type OfferedService } from "../../base/wire/catalog.ts";
import type { Strategy } from "./question.ts";

const STEPS_PER_MS = 64;
const MAX_TERM_MS = 32_767;

/** The terms that do not depend on the client. */
export interface FixedTerms {
  readonly load: number;
  readonly health: number;
  readonly cost: number;
  readonly policy: number;
  readonly tier: number;
}

export function term(ms: number): number {
  return Math.round(Math.min(MAX_TERM_MS, Math.max(-MAX_TERM_MS, ms)) * STEPS_PER_MS) / STEPS_PER_MS;
}

/** The factor that a strategy applies to each score term. */
export interface Weights extends FixedTerms {
  readonly latency: number;
}

/**
 * Load has little weight, because a cluster with spare capacity is as fast as an idle one, and a full one spills
 * clients (`shares.ts`).
 */
const EVEN: Weights = { latency: 1, load: 1 / 256, health: 1, cost: 1, policy: 1, tier: 1 };

export const STRATEGY_WEIGHTS = {
  best: EVEN,
  nearest: { latency: 1, load: 0, health: 1, cost: 0, policy: 0, tier: 1 },
  least_loaded: { latency: 0.1, load: 10, health: 1, cost: 1, policy: 1, tier: 1 },
  weighted: EVEN,
} as const satisfies Readonly<Record<Strategy, Weights>>;

/** Applies a strategy's weights to the terms. */
export function weigh(terms: FixedTerms, weights: Weights): FixedTerms {
  return {
    load: term(terms.load * weights.load),
    health: terms.health * weights.health,
    cost: term(terms.cost * weights.cost),
    policy: term(terms.policy * weights.policy),
    tier: terms.tier * weights.tier,
  };
}

export function sum({ load, health, cost, policy, tier }: FixedTerms): number {
  return load + health + cost + policy + tier;
}

const LOAD_MS = 10;
/** The load is capped here, because the queueing formula diverges at 1. */
const SATURATED = 0.98;
const WARNING_MS = 50;
/** Penalty per priority tier. It exceeds latency, load and warning penalties combined, so tiers never overlap. */
const RANK_MS = 6_000;
/** Penalty for a weight of 0, which ranks after all backups. */
const WEIGHTLESS_MS = (LAST_TIER + 1) * RANK_MS;
/** Penalty for a cluster that no live hub checks. It ranks after all others. */
export const UNVOUCHED_MS = 2 * WEIGHTLESS_MS;
/** A negative `policy_ms` can put a score this far below the penalty of its tier. */
const BONUS_MS = 500;

/** Scores within 2 ms or 5 % of the best count as tied, because predictions are no more accurate than that. */
const TIE_MS = 2;
const TIE_FRACTION = 0.05;
const WEIGHTED_TIE_MS = 50;

/** Returns the highest score that ties with `best`. The penalties of tiers do not widen the margin. */
export function tieCutoff(best: number, strategy: Strategy): number {
  const withinRank = ((Math.max(0, best) + BONUS_MS) % RANK_MS) - BONUS_MS;
  return best + Math.max(strategy === "weighted" ? WEIGHTED_TIE_MS : TIE_MS, withinRank * TIE_FRACTION);
}

/** Returns the tier to which a score belongs. That of a last resort is above `LAST_TIER`. */
export function rankIn(score: number): number {
  return Math.floor((Math.max(0, score) + BONUS_MS) / RANK_MS);
}

/** Waiting grows as in an M/M/1 queue, ρ²/(1−ρ): 5 ms at half load, 32 at 0.8, 81 at 0.9. */
function loadMs(load: number): number {
  const rho = Math.min(SATURATED, Math.max(0, load));
  return (LOAD_MS * rho * rho) / (1 - rho);
}

function healthMs({ record, vouched }: ClusterView): number {
  return (record.state === "warning" ? WARNING_MS : 0) + (vouched ? 0 : UNVOUCHED_MS);
}

/** Returns the higher of the service's and the cluster's load, because they share machines. */
export function effectiveLoad(cluster: ClusterView, offered: OfferedService): number {
  return Math.max(cluster.record.load, offered.load);
}

/** Tier 0 gets clients first. A higher tier gets only the clients for which the lower tiers have no capacity. */
export function tierOf(cluster: ClusterView): number {
  return Math.min(LAST_TIER, Math.max(0, Math.trunc(declared(cluster, "priority"))));
}

interface Offer {
  readonly cluster: ClusterView;
  readonly offered: OfferedService;
}

/** The penalty of a last resort, which gets clients only if every cluster with a lower one is ineligible. */
export function resortOf({ cluster, offered }: Offer): number {
  return (offered.weight === 0 ? WEIGHTLESS_MS : 0) + (cluster.vouched ? 0 : UNVOUCHED_MS);
}

/** The part of the score that no distance outweighs. */
export function rankOf(offer: Offer): number {
  return RANK_MS * tierOf(offer.cluster) + resortOf(offer);
}

/** `cost`, `policy` and `tier` come from the cluster's metadata: `routing: {cost_ms?, policy_ms?, priority?}`. */
export function fixedTerms(cluster: ClusterView, offered: OfferedService): FixedTerms {
  return {
    load: loadMs(effectiveLoad(cluster, offered)),
    health: healthMs(cluster),
    cost: Math.max(0, declared(cluster, "cost_ms")),
    policy: declared(cluster, "policy_ms"),
    tier: RANK_MS * tierOf(cluster) + (offered.weight === 0 ? WEIGHTLESS_MS : 0),
  };
}

function declared(cluster: ClusterView, name: "cost_ms" | "policy_ms" | "priority"): number {
  const value = plainNumber(routingOf(cluster, name));
  return typeof value === "number" && Number.isFinite(value) ? value : 0;
}

/** Returns a field of `routing` in the cluster's metadata, which may hold anything. */
export function routingOf({ record }: ClusterView, name: string): unknown {
  const metadata = metadataWith(record, '"routing"') as { readonly routing?: Record<string, unknown> | null } | null;
  return metadata?.routing?.[name];
}
