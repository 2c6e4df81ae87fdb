/** The steps of a route up to its clusters. A proxy that needs no path and no reason can do without the router. */
import type { Millis } from "../../base/types.ts";
import { decide } from "./decide.ts";
import type { RouteQuestion } from "./question.ts";
import type { Basis, RoutingTables } from "./routing-tables.ts";
import { fallbacksOf } from "./splits.ts";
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
  for (const side of fallbacksOf(question.side.arms)) {
    others = tables.basis({ ...question, side }, now);
    if (others?.ranking.levels.length !== 0) break;
  }
  return others;
}

/** Returns the chosen cluster and its alternatives. `key` is the sticky key, or else a random text. */
export function choicesOf(tables: RoutingTables, question: RouteQuestion, key: string, now: Millis): RouteTarget[] {
  const basis = orOtherSide(tables, tables.basis(question, now), question, now);
  const ranked = basis && decide(basis, key, question.limit, now)?.ranked;
  return ranked?.map((row) => targetOf(basis as Basis, key, row)) ?? [];
}
