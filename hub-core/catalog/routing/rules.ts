/**
 * Rules remove candidates and never affect scores. The first rule that removes a candidate is reported as the reason.
 * Rules on traits are evaluated once per distinct set of traits, and rules on a cluster's state when its row is
 * written. A decision therefore reads only two bytes per candidate.
 */
import type { Millis } from "../../base/types.ts";
import { admit, ELIGIBLE, type Eligibility, RULES, type RuleName, verdict } from "./admission.ts";
import { type CandidateTable, rowOf } from "./candidate-table.ts";
import { applyFilters, type Filters, filtersKey, namedBy, releaseAt } from "./filters.ts";
import { withLastResorts } from "./last-resorts.ts";
import type { RouteQuestion } from "./question.ts";
import { isOn, isOnTrial, isWhole, type Side, sidesOf, type WithheldBy } from "./splits.ts";
import { findWithheld, ruleOf } from "./withheld.ts";

export type Constraints = Filters &
  Pick<RouteQuestion, "namespace" | "exclude" | "failed" | "side" | "active" | "lastResorts" | "orLastResorts">;

const SPLIT = verdict("split");

/** The rule results for one set of constraints, and the period in which they are valid. */
export interface Verdicts {
  /** Indexed by set of traits. These results take precedence over `byState`. */
  readonly byTraits: Uint8Array;
  /** Indexed by row. */
  readonly byState: Uint8Array;
  readonly side: Side | null | undefined;
  /** The rows that a proxy excludes because they have failed. */
  readonly failed: readonly number[];
  readonly validFrom: Millis;
  readonly validUntil: Millis;
}

/** Evaluates the rules. The state column is copied only for maintenance windows, excluded ids, standbys or last resorts. */
export function evaluateRules(table: CandidateTable, constraints: Constraints, now: Millis): Verdicts {
  const { traits, traitsOf, boundaries } = table;
  const { side, active, exclude } = constraints;
  const next = boundaries.findIndex((at) => at > now);
  const last = next < 0 ? boundaries.length - 1 : next - 1;
  // Only the hubs choose the cluster of a `single_active` service.
  const withheld = side && active === undefined ? withheldFrom(constraints, side, traits) : [];
  const byTraits = Uint8Array.from(applyFilters(traits, constraints), (rule, i) => {
    if (rule) return verdict(rule);
    if (withheld[i]) return verdict(ruleOf(withheld[i]));
    return side && !isOn(side, releaseAt(traits, i)) ? SPLIT : ELIGIBLE;
  });
  const excluded = new Set(exclude.flatMap((id) => rowOf(table, id) ?? []));
  const canUse = (row: number): boolean => byTraits[traitsOf[row] as number] === ELIGIBLE && !excluded.has(row);
  // The router asks again for the whole split, so another side comes before an ejected cluster.
  const isLast = table.strained.size > 0 && (!side || isWhole(side));
  // Only a visit reaches a cluster in its window by means of a filter.
  const isVisit = table.windowed.length > 0 && (constraints.orLastResorts || constraints.lastResorts);
  const unfit = isVisit ? applyFilters(traits, namedBy(constraints)) : [];
  const replacesNone = (row: number): boolean =>
    !!(withheld[traitsOf[row] as number] ?? unfit[traitsOf[row] as number]);
  const usual = admit(table, { active, canUse: isLast ? canUse : null, replacesNone }, now);
  const admitted = constraints.lastResorts ? withLastResorts(usual, table, constraints, now) : usual;
  const byState = excluded.size === 0 ? admitted : admitted.slice();
  for (const row of excluded) byState[row] ||= verdict("excluded");
  return {
    byTraits,
    byState,
    side,
    failed: constraints.failed?.flatMap((id) => rowOf(table, id) ?? []) ?? [],
    validFrom: boundaries[last] ?? -Infinity,
    validUntil: next < 0 ? Infinity : (boundaries[next] as Millis),
  };
}

function withheldFrom(filters: Filters, { arms }: Side, traits: CandidateTable["traits"]): (WithheldBy | null)[] {
  const refused = applyFilters(traits, namedBy(filters));
  const releases = refused.map((_, i) => releaseAt(traits, i));
  return findWithheld(arms, releases, (i) => refused[i] === null);
}

/** Admits only the other sides of a split that may take excess clients. */
export function ofOtherSides({ traits }: CandidateTable, verdicts: Verdicts, { arms }: Side): Verdicts {
  const open = sidesOf(arms).filter(({ side }) => !isOnTrial(side));
  // The split is the last rule on traits, so a cluster that it removes has passed the others.
  const byTraits = verdicts.byTraits.map((rule, i) =>
    rule === SPLIT && open.some(({ side }) => isOn(side, releaseAt(traits, i))) ? ELIGIBLE : SPLIT,
  );
  return { ...verdicts, byTraits };
}

export function removedBy(table: CandidateTable, { byTraits, byState }: Verdicts, row: number): RuleName | null {
  const rule = (byTraits[table.traitsOf[row] as number] as Eligibility) || (byState[row] as Eligibility);
  return rule === ELIGIBLE ? null : (RULES[rule - 1] as RuleName);
}

/** Cache key for the rule results. */
export function constraintsKey(constraints: Constraints): string {
  const { namespace, exclude, failed = [], side, active, lastResorts, orLastResorts } = constraints;
  const named = filtersKey(constraints);
  const filters = (lastResorts ?? (orLastResorts && named ? "visit" : "")) + named;
  const key = filters ? `${namespace ?? ""} ${filters}` : (namespace ?? "");
  if (!side && exclude.length === 0 && active === undefined) return key;
  return JSON.stringify([key, exclude.toSorted(), failed.toSorted(), side, active === undefined ? [] : [active]]);
}
