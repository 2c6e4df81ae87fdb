/** The steps of a route up to its clusters. A proxy that needs no path and no reason can do without the router. */
import { hash32 } from "../../base/random.ts";
import type { Millis } from "../../base/types.ts";
import { ELIGIBLE, verdict } from "./admission.ts";
import { decide } from "./decide.ts";
import { releaseAt } from "./filters.ts";
import type { RouteQuestion } from "./question.ts";
import type { Basis, RoutingTables } from "./routing-tables.ts";
import { fallbacksOf, isOn, partOf, type Side, sidesOf } from "./splits.ts";
import { type RouteTarget, targetOf } from "./targets.ts";

/** Ignores the shares of a split instead of failing if the client's side has no eligible cluster. */
export function orOtherSide(
  tables: RoutingTables,
  asked: Basis | null,
  question: RouteQuestion,
  now: Millis,
): Basis | null {
  if (!question.side || asked?.ranking.levels.length !== 0) return asked;
  let others: Basis | null = asked;
  for (const side of [...redrawn(asked, question, question.side), ...fallbacksOf(question.side.arms)]) {
    others = tables.basis({ ...question, side }, now);
    if (others?.ranking.levels.length !== 0) break;
  }
  return others;
}

/** If the filters leave out the client's own side, the sides that they allow divide its clients by their shares. */
function redrawn({ table, verdicts }: Basis, { service, part, decisionId }: RouteQuestion, own: Side): Side[] {
  const client = part ?? partOf(service, decisionId);
  const releases = Array.from(verdicts.byTraits, (rule, at) => ({ rule, ...releaseAt(table.traits, at) }));
  const onOwn = releases.filter((each) => isOn(own, each));
  if (client === null || onOwn.length === 0 || onOwn.some(({ rule }) => rule === ELIGIBLE)) return [];
  const allowed = sidesOf(own.arms).filter(({ side }) =>
    releases.some((each) => each.rule === verdict("split") && isOn(side, each)),
  );
  let left = (hash32(`side ${client}`) / 2 ** 32) * allowed.reduce((sum, { share }) => sum + share, 0);
  for (const { side, share } of allowed) {
    left -= share;
    if (left < 0) return [side];
  }
  return [];
}

/** Returns the chosen cluster and its alternatives. `key` is the sticky key, or else a random text. */
export function choicesOf(tables: RoutingTables, question: RouteQuestion, key: string, now: Millis): RouteTarget[] {
  const basis = orOtherSide(tables, tables.basis(question, now), question, now);
  const ranked = basis && decide(basis, key, question.limit, now)?.ranked;
  return ranked?.map((row) => targetOf(basis as Basis, key, row)) ?? [];
}
