/** Makes a client's `route` learn from the requests that follow it. The client loads this file only in Node. */
import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Route } from "../local-routing.ts";
import type { RouteQuery } from "../route.ts";
import { steadyNow } from "../steady-clock.ts";
import type { Decision } from "../typed.ts";
import { type LearnerOptions, PathLearner } from "./learner.ts";
import { expectTraffic } from "./traffic.ts";

/** A ranking by the map may cost a call to an edge, so it is reused for this long. */
const RANKING_MS: DurationMs = 30_000;
const MAX_RANKINGS = 1_024;

/** `first` is the route that was answered before this file had been loaded. */
export function learning(options: LearnerOptions, route: Route, first: readonly [RouteQuery, Decision]): Route {
  const rankings = new BoundedMap<string, { readonly at: Millis; readonly decision: Decision | null }>(MAX_RANKINGS);
  const learner = new PathLearner(options, async ({ sticky: _, ...query }) => {
    const key = JSON.stringify(query);
    const known = rankings.get(key);
    if (known && steadyNow() - known.at < RANKING_MS) return known.decision;
    const decision = await route(query).catch(() => null);
    rankings.renew(key, { at: steadyNow(), decision });
    return decision;
  });
  learner.own(first[0]);
  expectTraffic(learner, ...first);
  return async (query) => {
    const decision = await route(query, learner.own(query));
    expectTraffic(learner, query, decision);
    return decision;
  };
}
