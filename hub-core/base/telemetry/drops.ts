/** The bounds that drop something without refusing a caller. SPEC/limits.md says what each drop costs. */
export const BOUNDS = [
  "audit_ring",
  "caller_votes",
  "callers",
  "consensus_outcomes",
  "consensus_sessions",
  "decided_proposals",
  "gossip_tracking",
  "hub_addresses",
  "idempotency_keys",
  "lent_claims",
  "measured_links",
  "spares",
  "past_deletions",
  "other_namespaces",
  "member_updates",
  "opinions",
  "redirects",
  "regions",
  "routing_decisions",
  "state_conflicts",
  "summary_services",
] as const;

/** Features add theirs with `declare module`. */
export interface Bounds extends Record<(typeof BOUNDS)[number], true> {}
export type Bound = keyof Bounds;

export interface Drops {
  /** Ignores a `count` below 1, so that a caller can pass a length minus its limit. */
  dropped(bound: Bound, count?: number): void;
}
