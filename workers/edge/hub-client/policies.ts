/** For each kind of request: which hubs may answer it, and whether it may be repeated. */
import type { RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import type { EventualOp } from "../../../hub-core/protocols/state/index.ts";
import { BROADEST, forRoute, HOLDER, HOLDER_ANYWHERE, NEAREST, SYNCED } from "./catalog-plans.ts";
import { GLOBAL_HERE, GROUP, OWN_HUBS, OWN_HUBS_THEN_OTHERS } from "./group-plans.ts";
import type { Effect, Plan } from "./round.ts";

type Policy = readonly [Plan, Effect];

const POLICIES = [
  [NEAREST, "read", ["config", "gossip-stats", "health", "log-read", "status"]],
  [NEAREST, "write-once", ["hub-remove", "latency-report", "test-message-start"]],
  [HOLDER, "read", ["test-message-report"]],
  [HOLDER_ANYWHERE, "read", ["decision-get", "decision-replay"]],

  // The catalog.
  [SYNCED, "read", ["cluster-get", "cluster-list", "service-get", "service-list"]],
  [SYNCED, "read", ["registry-status", "paths", "topology"]],
  [forRoute("none"), "read", ["route"]],
  // If two hubs register the same cluster, one of them yields.
  [SYNCED, "write", ["cluster-register", "cluster-heartbeat", "cluster-check"]],
  [
    SYNCED,
    "write-once",
    ["cluster-drain", "cluster-undrain", "cluster-maintenance", "cluster-maintenance-end", "cluster-remove"],
  ],

  // Eventual keys.
  [SYNCED, "read", ["state-eventual-get", "state-eventual-list", "state-conflicts"]],
  [OWN_HUBS, "write", ["state-eventual-put"]],
  [OWN_HUBS_THEN_OTHERS, "write", ["state-eventual-delete"]],

  // Consensus.
  [GROUP, "read", ["state-get", "state-list", "state-watch", "lease-get", "lease-list"]],
  [GROUP, "write", ["state-put", "state-delete", "state-transaction", "state-advance"]],
  [GROUP, "write", ["lease-grant", "lease-renew", "lease-revoke"]],
  [GROUP, "read", ["proposal-get", "proposal-list", "consensus-status", "vote-statistics"]],
  [GROUP, "write", ["proposal-create", "proposal-withdraw"]],
  // A vote is cast on behalf of one hub.
  [OWN_HUBS, "write-once", ["proposal-vote"]],

  // Sites.
  [BROADEST, "read", ["sites-list", "sites-export", "sites-versions", "service-hosts", "mirror"]],
  [BROADEST, "read", ["active-list", "canary-list", "dns-list", "notifications-list"]],
  [BROADEST, "write-once", ["canary-start", "canary-stop", "canary-clear", "dns-pause", "notifications-test"]],
  [GLOBAL_HERE, "read", ["sites-plan", "sites-switch"]],
  [GLOBAL_HERE, "write", ["sites-write"]],
  [GROUP, "write", ["active-promote", "active-readmit", "active-report"]],
  [SYNCED, "read", ["incident-get", "incident-list"]],
  [SYNCED, "write-once", ["incident-end"]],

  // Backups.
  [GLOBAL_HERE, "read", ["group-list", "registry-logs", "state-eventual-export", "sites-backup", "canary-export"]],
  [GLOBAL_HERE, "write", ["state-eventual-restore", "active-restore", "canary-restore"]],
] as const satisfies readonly (readonly [...Policy, readonly RequestKind[]])[];

interface Listing {
  /** The queue in which the request waits, because its answer is large. */
  readonly queue: "listings" | "reports" | null;
  /** Whether the client may get the answer of a hub that is not synced, and whether the edge first waits for a better one. */
  readonly partial: "never" | "at-once" | "after-wait";
}

export const LISTINGS: Readonly<Partial<Record<RequestKind, Listing>>> = {
  "cluster-list": { queue: "listings", partial: "after-wait" },
  "service-list": { queue: "listings", partial: "after-wait" },
  "service-get": { queue: "listings", partial: "after-wait" },
  "state-eventual-list": { queue: "listings", partial: "at-once" },
  "state-conflicts": { queue: "listings", partial: "at-once" },
  "registry-status": { queue: null, partial: "at-once" },
  topology: { queue: null, partial: "at-once" },
  "state-eventual-get": { queue: null, partial: "at-once" },
  "incident-list": { queue: null, partial: "at-once" },
  "state-list": { queue: "listings", partial: "never" },
  "state-eventual-export": { queue: "listings", partial: "never" },
  "lease-list": { queue: "listings", partial: "never" },
  "proposal-list": { queue: "listings", partial: "never" },
  "audit-list": { queue: "listings", partial: "never" },
  // An operator must see an overload, so these do not wait behind the listings that cause it.
  "log-read": { queue: "reports", partial: "never" },
  metrics: { queue: "reports", partial: "never" },
};

/** `ask` does not compile with a kind that the table lacks. */
export type AskedKind = (typeof POLICIES)[number][2][number];

const BY_KIND = new Map<AskedKind, Policy>();
for (const [plan, effect, kinds] of POLICIES) for (const kind of kinds) BY_KIND.set(kind, [plan, effect]);

export function policyOf(question: RequestOf<AskedKind>): Policy {
  if (question.kind === "state-eventual-put" && !isIdempotent(question.op)) return [OWN_HUBS, "write-once"];
  return BY_KIND.get(question.kind) as Policy;
}

/**
 * Hubs do not share the idempotency keys of eventual writes. At two hubs, a counter would count twice, and an mv register
 * would gain a sibling.
 */
function isIdempotent(op: EventualOp): boolean {
  const { type } = op.type === "map" && op.op === "update" ? op.update : op;
  return type === "lww" || type === "set" || type === "map";
}
