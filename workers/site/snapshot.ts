/** Everything that a site Worker has received, in a form that needs no earlier update. */
import { maxCatalogAgeMs } from "../../hub-core/base/time/freshness.ts";
import type { Millis } from "../../hub-core/base/types.ts";
import { completeSlice, keepLastResorts } from "../../hub-core/catalog/mirror/index.ts";
import type { FeedAnswer, SiteRules } from "../../hub-core/services/store/feed.ts";
import { siteFreshnessMs } from "../../hub-core/services/traffic/feed-pace.ts";
import { isOfOtherLog, leadOf, outlasts, VALUES_LAG_MS } from "../base/following/order.ts";
import type { Timing } from "../base/following/pace.ts";
import type { SiteEnv } from "./env.ts";

export interface Snapshot extends FeedAnswer {
  readonly rules: readonly SiteRules[];
  /** When the call for it began, by the clock of the isolate that made the call. Older stored copies lack it. */
  readonly asked_at?: Millis;
}

export function timingOf({ asked_at: askedAt = 0, freshness_ms, wait_ms: waitMs }: Snapshot, env: SiteEnv): Timing {
  const isSelfHosted = Boolean(env.MPREG_SELF_HOSTED);
  return { askedAt, freshnessMs: siteFreshnessMs(freshness_ms, waitMs, isSelfHosted), waitMs, mayShare: !isSelfHosted };
}

/** Fills in the rules and sections that the region left out because `held` has them, and the clusters that it lacks. */
export function completed(answer: FeedAnswer, held: Snapshot | null): Snapshot {
  const rules = answer.rules ?? held?.rules;
  if (!rules) throw new Error("the first update has no rules");
  const snapshot = { ...completeSlice(answer, held), rules };
  // A node's edge restarts with its hub and stores no catalog, so only this Worker still knows those clusters.
  return held && answer.missing_hubs ? keepLastResorts(snapshot, held, answer.missing_hubs) : snapshot;
}

/**
 * Whether the rules lack a change that those of `held` have. All changes are in one log, so rules with anything newer are
 * not behind. That includes a new cookie key, which means that the federation was set up again. Neither are the rules of
 * hubs that were restored, or that were set up again without any (ROUTE-99). A snapshot is also behind if both its revision
 * and its hub's clock say so, but only for as long as a hub may lag.
 */
export function isBehind({ rules, progress, asked_at: askedAt = 0 }: Snapshot, held: Snapshot): boolean {
  // An edge whose clock was set back can take an old mirror for a recent one.
  const isOlder = (leadOf(held.progress, progress) ?? 0) < 0 && (progress?.at ?? 0) < (held.progress?.at ?? 0);
  if (isOlder && Math.abs(askedAt - (held.asked_at ?? 0)) < VALUES_LAG_MS) return true;
  if (rules === held.rules || !hasNewer(held.rules, rules) || hasNewer(rules, held.rules)) return false;
  const lagMs = isOfOtherLog(progress, held.progress) ? maxCatalogAgeMs(0) : VALUES_LAG_MS;
  return !progress || !outlasts({ askedAt, progress }, { askedAt: held.asked_at ?? 0, progress: held.progress }, lagMs);
}

function hasNewer(rules: readonly SiteRules[], than: readonly SiteRules[]): boolean {
  const others = new Map(than.map((other) => [other.namespace, other]));
  return rules.some(({ namespace, version, cookie_key, stamp = 0 }) => {
    const other = others.get(namespace);
    return other?.cookie_key !== cookie_key || other.version < version || (other.stamp ?? stamp) < stamp;
  });
}
