/** Phrases that explain why a cluster gets no clients or fewer clients. Each completes a sentence about the cluster. */
import type { RuleName } from "./rules.ts";
import type { SpillReason } from "./spill.ts";

/** Phrases for ineligible clusters, by rule. */
const REMOVED: Readonly<Record<RuleName, string>> = {
  service: "no longer offers the service",
  version: "has another version",
  tags: "lacks the tags that are asked for",
  namespace: "is of another namespace",
  jurisdiction: "is outside the jurisdiction",
  split: "is for another part of the clients",
  health: "fails its checks",
  drain: "is draining",
  maintenance: "is in maintenance",
  capacity: "is full",
  excluded: "is excluded by the question",
};

/** Phrases for eligible clusters that spill clients. */
const STRAINED: Readonly<Record<Exclude<SpillReason, RuleName>, string>> = {
  nearly_full: "is nearly full, and passes some of its clients on",
  returning: "has just come back, and gets its clients back little by little",
  owner_away: "is not looked after: its hub is away, and nobody knows how it is",
};

const WORDS: Readonly<Record<string, string>> = { ...REMOVED, ...STRAINED };

/** `reason` is a `filtered_by` or `because` value. An unknown value from a newer edge is returned unchanged. */
export function reasonWords(reason: string): string {
  return WORDS[reason] ?? reason;
}
