/** Phrases that explain why a cluster gets no clients or fewer clients. Each completes a sentence about the cluster. */
import { byLabel, CLUSTER_LABELS } from "../../base/cluster-labels.ts";
import type { RuleName } from "./admission.ts";
import type { SpillReason } from "./shares.ts";

/** Phrases for ineligible clusters, by rule. */
const REMOVED: Readonly<Record<RuleName, string>> = {
  service: "no longer offers the service",
  version: "has another version",
  tags: "lacks a requested tag",
  namespace: "is in another namespace",
  ...byLabel((name) => CLUSTER_LABELS[name].mismatch),
  tunnel: "has no address, and is reached only through a site or a public proxy",
  stopped: "has a stopped version",
  no_share: "has a share of 0 in the traffic split",
  split: "serves another arm of the traffic split",
  standby: "is not the active cluster",
  health: "is unhealthy",
  drain: "is draining",
  maintenance: "is in maintenance",
  capacity: "is full",
  excluded: "is excluded by the request",
};

/** Phrases for eligible clusters that spill clients. */
const STRAINED: Readonly<Record<Exclude<SpillReason, RuleName>, string>> = {
  nearly_full: "is nearly full, and passes some of its clients on",
  returning: "has just recovered and is still ramping up",
  owner_away: "is not being checked, because its hub is down",
};

const WORDS: Readonly<Record<string, string>> = {
  ...REMOVED,
  ...STRAINED,
  former_primary: "is a former primary, which waits for its readmission",
};

/** `reason` is a `filtered_by` or `because` value. An unknown value from a newer edge is returned unchanged. */
export function reasonWords(reason: string): string {
  return WORDS[reason] ?? reason;
}
