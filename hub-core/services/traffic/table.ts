/** Tables of figures by period and series, and their bound. */

import type { Drops } from "../../base/telemetry/drops.ts";
import type { Millis } from "../../base/types.ts";
import { addFigures, noFigures } from "./figures.ts";
import type { Series, TrafficRow } from "./rows.ts";

export const MAX_SERIES = 2_000;

/** Rows in memory or in a database. */
export interface Rows {
  readonly size: number;
  find(at: Millis, series: Series): TrafficRow | undefined;
  insert(row: TrafficRow): void;
}

/**
 * Finds or creates the row that counts a series. A full table counts new series under their service alone, so that its
 * totals stay right. At twice that size it creates nothing, and the result is null (TRAFFIC-4).
 */
export function rowIn(rows: Rows, at: Millis, series: Series): TrafficRow | null {
  const known = rows.find(at, series);
  if (known) return known;
  const { namespace, service, site, cluster } = series;
  if (rows.size >= MAX_SERIES && (site !== "" || cluster !== ""))
    return rowIn(rows, at, { namespace, service, site: "", cluster: "" });
  if (rows.size >= 2 * MAX_SERIES) return null;
  const marks = {
    ...(series.isSteered && { isSteered: true }),
    ...(series.isVisit && { isVisit: true }),
    ...(series.cohort && { cohort: series.cohort }),
  };
  const row = { at, namespace, service, site, cluster, ...marks, ...noFigures() };
  rows.insert(row);
  return row;
}

export function keyOf({ namespace, service, site, cluster, isSteered, isVisit, cohort }: Series): string {
  return `${namespace} ${service} ${site} ${cluster}${isSteered ? " steered" : ""}${isVisit ? " visit" : ""}${cohort ? ` ${cohort}` : ""}`;
}

export class TrafficTable implements Rows {
  readonly #rows = new Map<string, TrafficRow>();
  readonly #drops: Drops | undefined;

  constructor(drops?: Drops) {
    this.#drops = drops;
  }

  get size(): number {
    return this.#rows.size;
  }

  find(at: Millis, series: Series): TrafficRow | undefined {
    return this.#rows.get(`${at} ${keyOf(series)}`);
  }

  insert(row: TrafficRow): void {
    this.#rows.set(`${row.at} ${keyOf(row)}`, row);
  }

  add(row: TrafficRow, at: Millis = row.at): void {
    const own = rowIn(this, at, row);
    if (own) addFigures(own, row);
    if (own?.cluster !== row.cluster) this.#drops?.dropped(own ? "traffic_series" : "traffic_rows");
  }

  all(): TrafficRow[] {
    return [...this.#rows.values()];
  }

  /** Removes and returns the rows that `isTaken` selects. It sees them in the order of their creation. */
  take(isTaken: (row: TrafficRow) => boolean): TrafficRow[] {
    const taken: TrafficRow[] = [];
    for (const [key, row] of this.#rows) {
      if (!isTaken(row)) continue;
      this.#rows.delete(key);
      taken.push(row);
    }
    return taken;
  }
}
