/** Tells the hubs with which filters a service is visited (SERVE-2). A report that arrives twice changes nothing. */
import { BoundedMap } from "../../base/bounded-map.ts";
import { inTurns } from "../../base/in-turns.ts";
import type { VisitorFilter } from "../serving/visitor-filter.ts";

export interface FilterReport {
  readonly namespace: string;
  readonly service: string;
  readonly filter: VisitorFilter;
  /** Up to `SEVERAL_VISITORS` different results of `visitorMark`. */
  readonly visitors: readonly number[];
  /** True if a visit has reached a cluster, which one with a mistyped tag never does. */
  readonly isServed: boolean;
  readonly hasFailed: boolean;
}

export const SEVERAL_VISITORS = 3;
export const MAX_FILTER_LENGTH = 2_048;
const MAX_REPORTS = 64;
const MAX_OF_SERVICE = 32;
const MAX_SERVICES = 256;

/** Keeps 12 bits of a visitor's hash. They tell a few visitors apart, and cannot be traced back. */
export function visitorMark(hash: number): number {
  return hash >>> 20;
}

export function joinVisitors(known: readonly number[], more: readonly number[]): readonly number[] {
  return known.length >= SEVERAL_VISITORS ? known : [...new Set([...known, ...more])].slice(0, SEVERAL_VISITORS);
}

/** The reports of an isolate that wait for its next batch. A filter that finds no room is reported by a later visit. */
export class FilterReports {
  readonly #byService = new BoundedMap<string, BoundedMap<string, FilterReport>>(MAX_SERVICES);

  add(report: FilterReport): void {
    const key = report.filter.length === 0 ? "" : JSON.stringify(report.filter);
    if (key.length > MAX_FILTER_LENGTH) return;
    const name = `${report.namespace}/${report.service}`;
    const own = this.#byService.getOrInsertComputed(name, () => new BoundedMap(MAX_OF_SERVICE));
    const known = own.get(key) ?? report;
    own.renew(key, {
      ...report,
      visitors: joinVisitors(known.visitors, report.visitors),
      isServed: known.isServed || report.isServed,
      hasFailed: known.hasFailed || report.hasFailed,
    });
  }

  take(): FilterReport[] {
    const services = [...this.#byService.values()]
      .map((own) => [...own.values()].sort((a, b) => b.visitors.length - a.visitors.length))
      // Visits without a filter matter only beside filtered ones.
      .sort((a, b) => Number(b.some(isFiltered)) - Number(a.some(isFiltered)));
    this.#byService.clear();
    const namespaces = Map.groupBy(services, ([first]) => first?.namespace);
    return inTurns([...namespaces.values()].map(inTurns)).slice(0, MAX_REPORTS);
  }
}

function isFiltered({ filter }: FilterReport): boolean {
  return filter.length > 0;
}
