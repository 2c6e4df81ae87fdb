/** Counts the requests that this hub's edges report during each open incident. The counts of all hubs add up. */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { type Counted, keyOf, MAX_SERIES } from "./error-rates.ts";
import type { Incident, Ledger } from "./ledger.ts";
import { type IncidentReport, MAX_TALLY_ROWS, type TallyRow } from "./records.ts";

interface Tally {
  rows: readonly TallyRow[];
  isPublished: boolean;
  publishAt: Millis;
}

/** An incident opens after its first requests have failed, so each series keeps its last seconds with requests. */
const SECONDS_KEPT = 32;
/** Requests fail for a moment before a check does. */
const LEAD_MS: DurationMs = 3_000;
/** Each publication is a billed write, so the interval grows with the age of the incident. */
const PUBLISH_EVERY = { leastMs: 2_000, mostMs: 600_000, partOfAge: 0.1 };

export class Tallies {
  readonly #drops: Drops | undefined;
  readonly #catalog: CatalogView;
  readonly #ledger: Ledger;
  readonly #recent = new BoundedMap<string, (Counted & { readonly at: Millis })[]>(MAX_SERIES, () =>
    this.#drops?.dropped("error_series"),
  );
  readonly #tallies = new Map<string, Tally>();

  constructor(catalog: CatalogView, ledger: Ledger, drops?: Drops) {
    this.#drops = drops;
    this.#catalog = catalog;
    this.#ledger = ledger;
  }

  count(rows: readonly Counted[], now: Millis): void {
    for (const row of rows) this.#remember(row, now - (now % 1_000));
    for (const [id, tally] of this.#tallies) {
      const report = this.#ledger.get(id)?.report;
      if (report) this.#add(tally, report, rows);
    }
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const { isPublished, publishAt } of this.#tallies.values()) if (!isPublished) next = Math.min(next, publishAt);
    return next;
  }

  /** Begins the tallies of new incidents, publishes those that are due, and closes those of ended incidents. */
  review(ctx: Context, isStopping = false): void {
    for (const incident of this.#ledger.open()) if (!this.#tallies.has(incident.id)) this.#begin(incident);
    for (const [id, tally] of this.#tallies) {
      const report = this.#ledger.get(id)?.report;
      const isOpen = report?.endedAt === null;
      if (!isOpen) this.#tallies.delete(id);
      if (!report || tally.isPublished || (isOpen && !isStopping && tally.publishAt > ctx.now)) continue;
      this.#ledger.write(id, { tally: tally.rows }, ctx);
      const { leastMs, mostMs, partOfAge } = PUBLISH_EVERY;
      tally.isPublished = true;
      tally.publishAt =
        ctx.now + Math.min(mostMs, Math.max(leastMs, Math.round((ctx.now - report.beganAt) * partOfAge)));
    }
  }

  #begin({ id, report }: Incident): void {
    // After a restart, the stored counts are continued. The recent requests are all newer than those.
    const tally = { rows: this.#ledger.own(id)?.tally ?? [], isPublished: true, publishAt: 0 };
    this.#tallies.set(id, tally);
    const isPart = ({ at, failed, failovers }: Counted & { readonly at: Millis }): boolean =>
      report.beganAt - at <= (failed + failovers > 0 ? LEAD_MS : 1_000);
    this.#add(tally, report, [...this.#recent.values()].flat().filter(isPart));
  }

  #add(tally: Tally, report: IncidentReport, rows: readonly Counted[]): void {
    for (const row of rows) {
      if (!report.services.some(({ namespace, name }) => namespace === row.namespace && name === row.service)) continue;
      const { namespace, clusterId, requests } = row;
      // Failures of other clusters belong to other incidents.
      const [failed, failovers] = this.#isInvolved(row, report) ? [row.failed, row.failovers] : [0, 0];
      const added = { namespace, clusterId, requests, failed, failovers };
      // Half of the rows are reserved for the sums of the clusters that get no row of their own.
      const hasRow = tally.rows.length < MAX_TALLY_ROWS / 2 || tally.rows.some((each) => isSameRow(each, added));
      const sums = sumRows([...tally.rows, hasRow ? added : { ...added, clusterId: null }]);
      this.#drops?.dropped("incident_details", sums.length - MAX_TALLY_ROWS);
      tally.rows = sums.slice(0, MAX_TALLY_ROWS);
      tally.isPublished = false;
    }
  }

  #isInvolved({ clusterId, service }: Counted, { faults }: IncidentReport): boolean {
    if (clusterId === null) return true;
    const region = this.#catalog.cluster(clusterId)?.record.region;
    return faults.some(({ kind, name, clusterId: id }) =>
      id === null
        ? (kind === "region" && name === region) || (kind === "errors" && name === service)
        : id === clusterId,
    );
  }

  #remember(row: Counted, at: Millis): void {
    const key = keyOf(row);
    const seconds = this.#recent.get(key) ?? [];
    const last = seconds.at(-1)?.at === at ? seconds.pop() : undefined;
    seconds.push({ ...(last ? plus(last, row) : row), at });
    if (seconds.length > SECONDS_KEPT) seconds.shift();
    this.#recent.renew(key, seconds);
  }
}

/** Returns one row for each namespace and cluster. */
export function sumRows(rows: readonly TallyRow[]): TallyRow[] {
  const sums: TallyRow[] = [];
  for (const row of rows) {
    const index = sums.findIndex((sum) => isSameRow(sum, row));
    if (index < 0) sums.push(row);
    else sums[index] = plus(sums[index] as TallyRow, row);
  }
  return sums;
}

function isSameRow(a: TallyRow, b: TallyRow): boolean {
  return a.namespace === b.namespace && a.clusterId === b.clusterId;
}

function plus<Row extends TallyRow>(a: Row, b: TallyRow): Row {
  return { ...a, requests: a.requests + b.requests, failed: a.failed + b.failed, failovers: a.failovers + b.failovers };
}
