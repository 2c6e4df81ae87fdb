import { id, recordBody, URL_BYTES } from "./catalog.ts";
import { checkOptions } from "./check-options.ts";
import { bool, list, nullable, oneOf, struct, text, uint, variant } from "./codec.ts";

/** Maximum number of clusters in one `assign` message. */
export const MAX_ASSIGNED = 20;

/**
 * Messages that transfer clusters between hubs. Regional hubs relay them between regions, and `hops` counts the relays.
 */
export const registryMessages = {
  /** Asks hub `to` to become the owner of these clusters. It is resent until `assigned` arrives. */
  assign: variant(50, {
    assignment: uint,
    from: id,
    to: id,
    hops: uint,
    purpose: oneOf(["adoption", "hand-back", "declaration"]),
    clusters: list(recordBody, MAX_ASSIGNED),
  }),
  assigned: variant(51, {
    assignment: uint,
    from: id,
    to: id,
    hops: uint,
    taken: list(id, MAX_ASSIGNED),
    /** Clusters that the hub declined, because it is full, is draining or has a newer record. */
    refused: list(id, MAX_ASSIGNED),
  }),
} as const;

const aboutCheck = { from: id, to: id, hops: uint, clusterId: id, request: uint };

/** Messages with which a hub of another region confirms a failed check. They are relayed like assignments. */
export const opinionMessages = {
  /** Carries the whole check, because the receiver's copy of the cluster may be older. It is never resent. */
  "opinion-request": variant(52, {
    ...aboutCheck,
    url: text(URL_BYTES),
    timeoutMs: uint,
    options: nullable(checkOptions),
  }),
  opinion: variant(53, { ...aboutCheck, passes: bool, detail: text(256) }),
} as const;

export const MAX_CLAIMS = 4_096;

/** Messages with which a lean hub learns what hubs of other regions claim. */
export const claimMessages = {
  /** With `withServices`, it also asks for the clusters that offer one of this cluster's services. */
  "claims-wanted": variant(54, { lookup: uint, clusterId: id, withServices: bool }),
  /** `lookup` is 0 if nobody has asked, but a record of the receiver has lost. `claims` is null if the sender is not synced. */
  claims: variant(55, {
    lookup: uint,
    claims: nullable(list(struct({ origin: id, key: text(300), body: recordBody }), MAX_CLAIMS)),
  }),
} as const;
