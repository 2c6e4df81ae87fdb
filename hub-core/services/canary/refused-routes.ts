/**
 * Finds a route that the new version refuses to everybody, although the old one serves it (CANARY-10). The release may have
 * broken the route, or only open tabs may still ask for it. Samples cannot tell which, so the canary waits instead of stopping.
 */
import { BoundedMap } from "../../base/bounded-map.ts";
import type { Millis } from "../../base/types.ts";
import { joinVisitors, SEVERAL_VISITORS } from "../traffic/filter-reports.ts";
import { isFile } from "../traffic/kinds.ts";
import type { Sample } from "../traffic/samples.ts";
import { PATIENCE_MS } from "./cohorts.ts";
import type { Compared } from "./records.ts";

const MAX_ROUTES = 1_024;

interface Route {
  /** The requests that the old version has served, minus those that it has refused. */
  balance: number;
  /** True once the new version has served one. */
  isServed: boolean;
  /** Some of the visitors whom the new version has refused, and its latest refusal. */
  refused: readonly number[];
  refusedAt: Millis;
}

/** The samples of one step. */
export class RefusedRoutes {
  readonly #byKind = new BoundedMap<number, Route>(MAX_ROUTES);

  add(side: keyof Compared, { kind, result, visitor, client = visitor, at }: Sample): void {
    // Each build has files of its own.
    if ((result !== "served" && result !== "refused") || isFile(kind)) return;
    const route = this.#byKind.get(kind) ?? { balance: 0, isServed: false, refused: [], refusedAt: 0 };
    this.#byKind.renew(kind, route);
    if (side === "old") route.balance += result === "served" ? 1 : -1;
    else if (result === "served") route.isServed = true;
    else Object.assign(route, { refused: joinVisitors(route.refused, [client]), refusedAt: at });
  }

  hasAny(now: Millis): boolean {
    return this.#byKind
      .values()
      .some(
        ({ balance, isServed, refused, refusedAt }) =>
          balance > 0 && !isServed && refused.length >= SEVERAL_VISITORS && Math.abs(now - refusedAt) <= PATIENCE_MS,
      );
  }
}
