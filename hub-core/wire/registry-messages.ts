import { id, recordBody } from "./catalog.ts";
import { list, oneOf, uint, variant } from "./codec.ts";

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
    purpose: oneOf(["adoption", "hand-back"]),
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
