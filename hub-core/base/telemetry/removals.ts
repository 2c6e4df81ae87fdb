/** Removals that MPREG makes by itself. A state machine reports each one in a `removed` notice, which is audited. */

/** The audit action of each kind of removal, and its reason. */
const REASONS = {
  "cluster.deregister": "the cluster was down for longer than deregister_after",
  "cluster.undeclare": "the sites file no longer declares the cluster",
  "lease.expire": "the lease was not renewed in time",
  "state.expire": "the key's lease expired",
  "proposal.expire": "the proposal was not decided in time",
  "proposal.evict": "the group reached its limit of decided proposals",
  "revocation.expire": "all tokens that the revocation covers have expired",
} as const;

export interface Removal {
  readonly action: keyof typeof REASONS;
  /** The same name as in the audit records of users' changes, so that one filter finds both. */
  readonly target: string;
}

/** Returns null for an action that a caller requested. */
export function reasonFor(action: string): string | null {
  return Object.hasOwn(REASONS, action) ? REASONS[action as Removal["action"]] : null;
}
