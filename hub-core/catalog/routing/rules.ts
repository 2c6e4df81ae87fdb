/**
 * Rules remove candidates and never affect scores. The first rule that removes a candidate is reported as the reason.
 * Rules on traits are evaluated once per distinct set of traits, and rules on a cluster's state when its row is
 * written. A decision therefore reads only two bytes per candidate.
 */
import { standingOf } from "../../base/checks/endpoints.ts";
import { versionMatcher } from "../../base/input/version-range.ts";
import { invariant, type Millis } from "../../base/types.ts";
import { type Candidate, type CandidateTable, rowOf } from "./candidate-table.ts";
import type { RouteQuestion } from "./question.ts";
import { effectiveLoad } from "./score.ts";
import { isOn, isOnTrial, type Side, sidesOf } from "./splits.ts";

export type Constraints = Pick<
  RouteQuestion,
  "version" | "tags" | "namespace" | "jurisdiction" | "region" | "exclude" | "failed" | "side" | "tunnels" | "active"
>;

/** The rules `service` and `namespace` are implicit, because a table contains only clusters that pass them. */
export const RULES = [
  "service",
  "version",
  "tags",
  "namespace",
  "jurisdiction",
  "tunnel",
  "split",
  "standby",
  "health",
  "drain",
  "maintenance",
  "capacity",
  "excluded",
] as const;
export type RuleName = (typeof RULES)[number];

/** 0 if the candidate is eligible, otherwise 1 + the index of the rule that removed it. */
type Verdict = number;
const ELIGIBLE: Verdict = 0;
const MAINTENANCE = verdict("maintenance");
const EXCLUDED = verdict("excluded");
const HEALTH = verdict("health");
const SPLIT = verdict("split");
const STANDBY = verdict("standby");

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
  const { traits, windowed, boundaries } = table;
  const next = boundaries.findIndex((at) => at > now);
  const last = next < 0 ? boundaries.length - 1 : next - 1;
  const untouched = windowed.length === 0 && constraints.exclude.length === 0 && constraints.active === undefined;
  const byTraits = Uint8Array.from(traits, traitsRule(constraints, table));
  const byState = untouched ? table.stateRule : statesWith(table.stateRule.slice(), table, constraints, now);
  const isOpen = (rule: Verdict, row: number): boolean =>
    rule === ELIGIBLE && byTraits[table.traitsOf[row] as number] === ELIGIBLE;
  // The router asks again without the side of a split, so another side comes before an ejected cluster.
  const needsEjected = table.strained.size > 0 && !constraints.side && !byState.some(isOpen);
  return {
    byTraits,
    byState: needsEjected ? statesWith(withEjected(table), table, constraints, now) : byState,
    side: constraints.side,
    failed: constraints.failed?.flatMap((id) => rowOf(table, id) ?? []) ?? [],
    validFrom: boundaries[last] ?? -Infinity,
    validUntil: next < 0 ? Infinity : (boundaries[next] as Millis),
  };
}

/** Admits only the other sides of a split that may take excess clients. */
export function ofOtherSides({ traits }: CandidateTable, verdicts: Verdicts, { arms }: Side): Verdicts {
  const open = sidesOf(arms).filter(({ side }) => !isOnTrial(side));
  // The split is the last rule on traits, so a cluster that it removes has passed the others.
  const byTraits = verdicts.byTraits.map((rule, i) =>
    rule === SPLIT && open.some(({ side }) => isOn(side, (traits[i] as Candidate).offered)) ? ELIGIBLE : SPLIT,
  );
  return { ...verdicts, byTraits };
}

export function removedBy(table: CandidateTable, { byTraits, byState }: Verdicts, row: number): RuleName | null {
  const rule = (byTraits[table.traitsOf[row] as number] as Verdict) || (byState[row] as Verdict);
  return rule === ELIGIBLE ? null : (RULES[rule - 1] as RuleName);
}

/** Cache key for the rule results. */
export function constraintsKey(constraints: Constraints): string {
  const { version, tags, namespace, jurisdiction, region, exclude, side, tunnels = false, active } = constraints;
  if (
    (version ?? jurisdiction ?? region ?? side ?? null) === null &&
    tags.length + exclude.length === 0 &&
    active === undefined
  )
    return tunnels ? `${namespace ?? ""}+` : (namespace ?? "");
  return JSON.stringify([
    version,
    [...tags].sort(),
    namespace,
    jurisdiction,
    region ?? null,
    [...exclude].sort(),
    [...(constraints.failed ?? [])].sort(),
    side ?? null,
    tunnels,
    active === undefined ? [] : [active],
  ]);
}

/** Evaluates the rules that depend only on the candidate's state and not on the request. */
export function stateRule({ cluster, offered }: Pick<Candidate, "cluster" | "offered">, isLastResort = false): Verdict {
  const standing = standingOf(cluster.record, offered);
  if (standing === "failing" || (standing === "ejected" && !isLastResort)) return HEALTH;
  if (standing === "draining") return verdict("drain");
  if (standing === "maintenance") return MAINTENANCE;
  return isFull(cluster, offered) ? verdict("capacity") : ELIGIBLE;
}

/** True if the candidate's state lets it serve, at least while it has room. An ejection ends with the last peer. */
export function isEligible(
  { cluster, offered }: Pick<Candidate, "cluster" | "offered">,
  active: Constraints["active"],
): boolean {
  const standing = standingOf(cluster.record, offered);
  if (active !== undefined) return cluster.record.clusterId === active && standing !== "failing";
  return (standing === "usable" || standing === "ejected") && offered.capacity !== 0;
}

/** A service without a declared capacity is never full. */
function isFull(cluster: Candidate["cluster"], offered: Candidate["offered"]): boolean {
  if (offered.capacity === null) return false;
  return offered.capacity === 0 || effectiveLoad(cluster, offered) >= 1;
}

function traitsRule(
  constraints: Constraints,
  { tunnelled }: CandidateTable,
): (traits: Candidate, index: number) => Verdict {
  const { version } = constraints;
  const matches = version === null ? () => true : (versionMatcher(version) ?? (() => false));
  return ({ cluster: { record }, offered }, index) => {
    if (!matches(offered.version)) return verdict("version");
    if (constraints.tags.some((tag) => !offered.tags.includes(tag))) return verdict("tags");
    // Fail closed: a cluster that declares no jurisdiction matches none.
    const elsewhere = constraints.jurisdiction !== null && record.jurisdiction !== constraints.jurisdiction;
    if (elsewhere) return verdict("jurisdiction");
    if (constraints.region && record.region.toLowerCase() !== constraints.region) return EXCLUDED;
    if (tunnelled[index] && !constraints.tunnels) return verdict("tunnel");
    return constraints.side && !isOn(constraints.side, offered) ? SPLIT : ELIGIBLE;
  };
}

/** An ejection means that a peer does better, which does not help a request whose constraints exclude that peer. */
function withEjected({ stateRule: states, candidates }: CandidateTable): Uint8Array {
  return states.map((rule, row) => (rule === HEALTH ? stateRule(candidates[row] as Candidate, true) : rule));
}

/** Changes `states` in place. */
function statesWith(
  states: Uint8Array,
  table: CandidateTable,
  { exclude, active }: Constraints,
  now: Millis,
): Uint8Array {
  for (const row of table.windowed) {
    const { maintenance } = (table.candidates[row] as Candidate).cluster.record;
    invariant(maintenance !== null, "a windowed row has a window");
    const open = now >= maintenance.startsAt && now < maintenance.endsAt;
    const rule = states[row] as Verdict;
    if (open && (rule === ELIGIBLE || rule > MAINTENANCE)) states[row] = MAINTENANCE;
  }
  if (active !== undefined) {
    // Only the hubs may move clients, so the active cluster keeps them while it drains or is full.
    const row = active === null ? undefined : rowOf(table, active);
    const isFailing = row !== undefined && states[row] === HEALTH;
    states.fill(STANDBY);
    if (row !== undefined) states[row] = isFailing ? HEALTH : ELIGIBLE;
  }
  for (const id of exclude) {
    const row = rowOf(table, id);
    if (row !== undefined && states[row] === ELIGIBLE) states[row] = EXCLUDED;
  }
  return states;
}

function verdict(rule: RuleName): Verdict {
  return 1 + RULES.indexOf(rule);
}
