/**
 * Detects a clear rise of errors in the requests that this hub's edges report, separately for each service and cluster.
 * It uses the CUSUM test (Page 1954, "Continuous inspection schemes"): each request adds its log-likelihood ratio of
 * "raised error rate" against "usual error rate" to a score that never falls below zero.
 */
import { BoundedMap } from "../../base/bounded-map.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import { IDLE_MS } from "../passive-health/sick-endpoint.ts";
import { isUnexplained } from "./faults.ts";
import { type ErrorAlarm, MAX_ERROR_ALARMS } from "./records.ts";
import type { Serving } from "./scene.ts";

/** Requests since the last report. `clusterId` is null if no cluster answered. */
export interface Counted {
  readonly namespace: string;
  readonly service: string;
  readonly clusterId: ClusterId | null;
  readonly requests: number;
  readonly failed: number;
  readonly failovers: number;
  /** At most this many visitors gave up waiting. */
  readonly abandoned?: number;
  /** True for requests to plain `/proxy`, which are no visits. */
  readonly isOfCallers?: boolean;
}

type Source = Pick<Counted, "namespace" | "service" | "clusterId">;

type Run = Pick<ErrorAlarm, "since" | "requests" | "failed">;

type Counts = Pick<Counted, "requests" | "failed">;

interface Series {
  readonly source: Source;
  score: number;
  /** The requests since the score was last zero. */
  run: Run;
  /** False once the run has reached the threshold. */
  isUsual: boolean;
  /** The reports since the last success. The report with that success counts too, unless it would usually have a failure. */
  streak: Run;
  /** The requests outside of alarms. Older ones are weighted down. */
  usual: { requests: number; failed: number };
  /** The totals of the service and of the cluster before the run, and the requests of the series since then. */
  before: { readonly service: Counts; readonly cluster: Counts; own: Counts };
  /** The requests of the latest reports in which nearly all failed. */
  inARow: number;
  alarm: ErrorAlarm | null;
  /** The alarm is kept back until this time, unless the errors prove to be its cluster's own. Null once it is published. */
  undecidedUntil: Millis | null;
  /** The time at which the alarm ends, unless there are further errors. */
  clearAt: Millis;
  mutedUntil: Millis;
  /** The alarm ends at this time, if this many more requests succeed in a row. */
  relief: { at: Millis; successes: number };
  /** The time of the last request during the alarm, and how many other clusters have served since. */
  idle: { since: Millis; served: number };
  /** The usual pause between the requests that raised the alarm. */
  gapMs: DurationMs;
  /** When a request to plain `/proxy` last failed. */
  callerFailedAt: Millis;
}

/** At the usual rate, fewer than one in e¹⁴ requests reaches this score. */
const THRESHOLD = 14;
/**
 * A proxy ejects a cluster after five failures in a row, and then sends too few requests for the score. One more
 * failure therefore raises the alarm.
 */
const STREAK = 6;
/** The usual rate is learned within these bounds. A service that always fails more often has an incident. */
const USUAL_RATE = { least: 0.01, most: 0.05 };
const RAISED_RATE = { least: 0.1, timesUsual: 4 };
/** The usual rate reflects about this many recent requests. */
const MEMORY = 10_000;
/** A restarted process fails all its open requests at once, which is not a rise. */
const LEAST_DURATION_MS: DurationMs = 500;
/** An alarm ends after its score has been zero for this long. */
export const CALM_MS: DurationMs = 10_000;
/** An alarm also ends after this long without a failure, because too few requests may arrive to lower the score. */
export const QUIET_MS: DurationMs = 600_000;
/**
 * A quiet service takes long to lower its score. Its alarm ends after a row of successes that has this `chance` at the
 * alarm's rate of errors. The time keeps errors that come and go in one incident.
 */
const RELIEF = { chance: 0.001, leastSuccesses: 5, afterMs: 30_000 };
const IDLE = { afterMs: IDLE_MS, leastServed: 10 };
/** Edges learn of a recovery late, and report their last failures later still. */
const MUTE_MS: DurationMs = 10_000;
/** At the limit, a series without recent errors makes room, or else the oldest one without an alarm. */
export const MAX_SERIES = 2_048;
/**
 * A route that fails everywhere raises an alarm at the busiest cluster first. A cluster is therefore named only if nearly
 * all its requests fail, if its peers would have had `expected` failures at its rate and had few, or if its other services
 * fail too. Reports that began before the fault hide that at first.
 */
const BLAME = { nearlyAll: 0.9, inARow: 12, expected: 8, few: 0.25, withinMs: 10_000 };
const NO_REQUESTS: Run = { since: 0, requests: 0, failed: 0 };

export class ErrorRates {
  readonly #drops: Drops | undefined;
  readonly #catalog: CatalogView;
  readonly #serving: () => Serving;
  readonly #series = new Map<string, Series>();
  readonly #raised = new Set<Series>();
  /** All requests of each service, and of each cluster. */
  readonly #totals = new BoundedMap<string, Counts>(2 * MAX_SERIES);
  #idleAt: Millis = Number.POSITIVE_INFINITY;

  constructor(catalog: CatalogView, serving: () => Serving, drops?: Drops) {
    this.#drops = drops;
    this.#serving = serving;
    this.#catalog = catalog;
  }

  get size(): number {
    return this.#series.size;
  }

  get isRaised(): boolean {
    return this.#raised.size > 0;
  }

  /** Continues the alarms that were raised before a restart. */
  restore(alarms: readonly ErrorAlarm[], now: Millis): void {
    for (const alarm of alarms) {
      const series = this.#seriesOf(alarm);
      if (!series) continue;
      this.#raise(series, alarm, now);
      series.undecidedUntil = null;
    }
  }

  /** Returns true if the rows have raised an alarm, or have shown whose errors they are. */
  count(rows: readonly Counted[], now: Millis): boolean {
    const before = this.#raised.size;
    for (const row of withUnanswered(rows)) {
      const series = row.failed > 0 || row.clusterId !== null ? this.#seriesOf(row) : this.#series.get(keyOf(row));
      if (series) this.#add(series, row, now);
    }
    for (const row of rows.filter(({ clusterId }) => clusterId !== null))
      for (const key of totalKeysOf(row)) this.#totals.renew(key, plus(this.#total(key), row));
    let isDecided = false;
    for (const series of this.#raised) {
      if (series.undecidedUntil !== null && this.#isToBlame(series)) {
        series.undecidedUntil = null;
        isDecided = true;
      }
      const { source, idle } = series;
      for (const { namespace, service, clusterId, requests, failed } of rows)
        if (namespace === source.namespace && service === source.service && clusterId !== source.clusterId)
          idle.served += requests - failed;
      if (idle.served >= IDLE.leastServed && now - idle.since >= IDLE.afterMs)
        series.clearAt = Math.min(series.clearAt, now);
    }
    return isDecided || this.#raised.size > before;
  }

  nextDeadline(): Millis {
    let next = this.#idleAt;
    for (const { clearAt, undecidedUntil } of this.#raised) next = Math.min(next, clearAt, undecidedUntil ?? next);
    return next;
  }

  /** The next review ends these alarms. If the errors go on, they raise new ones. */
  withdraw(isOver: (alarm: ErrorAlarm) => boolean): void {
    for (const series of this.#raised) if (series.alarm && isOver(series.alarm)) series.clearAt = 0;
  }

  /**
   * An edge reports to another hub while its own is away, and leaves an alarm there that gets no more requests. On a
   * quiet site, a pause shows that only if it is much longer than the usual one.
   */
  withdrawIdle(isServedElsewhere: (source: Source) => boolean, now: Millis): void {
    this.#idleAt = Number.POSITIVE_INFINITY;
    for (const series of this.#raised) {
      if (!isServedElsewhere(series.source)) continue;
      const at = series.idle.since + Math.max(IDLE.afterMs, Math.ceil(IDLE.leastServed * series.gapMs));
      if (at <= now) series.clearAt = 0;
      else this.#idleAt = Math.min(this.#idleAt, at);
    }
  }

  /** Ends the alarms that are over, and returns the others. */
  review(now: Millis): ErrorAlarm[] {
    for (const series of this.#raised) {
      if (series.alarm && series.undecidedUntil !== null && series.undecidedUntil <= now)
        Object.assign(series, { alarm: { ...series.alarm, clusterId: null }, undecidedUntil: null });
      if (series.clearAt > now && this.#isUnexplained(series, now)) continue;
      Object.assign(series, {
        score: 0,
        streak: NO_REQUESTS,
        alarm: null,
        mutedUntil: series.clearAt > now ? now + MUTE_MS : 0,
      });
      this.#raised.delete(series);
    }
    const alarms = [...this.#raised].flatMap(({ alarm, undecidedUntil }) => (undecidedUntil === null && alarm) || []);
    return [...Map.groupBy(alarms, keyOf).values()].flatMap(([first]) => first ?? []);
  }

  #total(key: string): Counts {
    return this.#totals.get(key) ?? NO_REQUESTS;
  }

  #isToBlame({ source, inARow, before: { service, cluster, own } }: Series): boolean {
    if (source.clusterId === null || failsAll(own) || inARow >= BLAME.inARow) return true;
    const [ofService, ofCluster] = totalKeysOf(source);
    const peers = minus(this.#total(ofService), plus(service, own));
    const neighbours = minus(this.#total(ofCluster), plus(cluster, own));
    const rate = own.failed / own.requests;
    if (rate * peers.requests >= BLAME.expected && peers.failed < BLAME.few * rate * peers.requests) return true;
    return neighbours.failed >= STREAK && neighbours.failed >= BLAME.few * rate * neighbours.requests;
  }

  #isUnexplained({ source, callerFailedAt }: Series, now: Millis): boolean {
    return isUnexplained(this.#catalog, source, this.#serving(), now - callerFailedAt < IDLE_MS);
  }

  #add(series: Series, { requests, failed, isOfCallers }: Counted, now: Millis): void {
    if (failed > 0 && isOfCallers) series.callerFailedAt = now;
    if (failed > 0 && !this.#isUnexplained(series, now)) {
      Object.assign(series, { score: 0, streak: NO_REQUESTS, mutedUntil: now + MUTE_MS });
    }
    if (now < series.mutedUntil) return;
    const { score, usual, streak } = series;
    const report = { since: now, requests, failed };
    const run = score === 0 ? report : extended(series.run, report);
    const usualRate = usual.failed / usual.requests;
    const unbounded = score + evidenceOf(requests, failed, usualRate);
    series.run = run;
    if (score === 0 && failed > 0) {
      const [service, cluster] = totalKeysOf(series.source);
      series.before = { service: this.#total(service), cluster: this.#total(cluster), own: NO_REQUESTS };
    }
    series.before.own = plus(series.before.own, report);
    series.inARow = failsAll(report) ? series.inARow + requests : 0;
    series.isUsual = (score === 0 || series.isUsual) && unbounded < THRESHOLD;
    if (failed === requests && streak.failed > 0) series.streak = extended(streak, report);
    else series.streak = requests * usualRate < 1 ? report : NO_REQUESTS;
    // The upper bound lets an alarm end equally fast, however long it has lasted.
    series.score = Math.min(THRESHOLD, Math.max(0, unbounded));
    const hasLasted = ({ since }: Run): boolean => failed > 0 && now - since >= LEAST_DURATION_MS;
    if (series.alarm) {
      if (series.score === 0) series.clearAt = Math.min(series.clearAt, now + CALM_MS);
      else if (failed > 0) series.clearAt = now + QUIET_MS;
      series.idle = { since: now, served: 0 };
      if (failed > 0) series.relief = reliefAfter(run, now);
      else series.relief.successes -= requests;
      if (series.relief.successes <= 0) series.clearAt = Math.min(series.clearAt, Math.max(now, series.relief.at));
    } else if (unbounded >= THRESHOLD && hasLasted(run)) this.#raise(series, run, now);
    else if (series.streak.failed >= STREAK && hasLasted(series.streak)) this.#raise(series, series.streak, now);
    else if (series.score === 0 && series.isUsual) {
      // Learn only from a run that has ended below the threshold, so that a rise cannot become the usual rate.
      const weight = MEMORY / (MEMORY + run.requests);
      usual.requests = usual.requests * weight + run.requests;
      usual.failed = usual.failed * weight + run.failed;
    }
  }

  #raise(series: Series, run: Run, now: Millis): void {
    if (this.#raised.size === MAX_ERROR_ALARMS) return this.#drops?.dropped("alarms");
    Object.assign(series, { score: THRESHOLD, alarm: { ...series.source, ...run }, clearAt: now + QUIET_MS });
    series.undecidedUntil = now + BLAME.withinMs;
    series.relief = reliefAfter(run, now);
    series.idle = { since: now, served: 0 };
    series.gapMs = (now - run.since) / run.requests;
    this.#raised.add(series);
  }

  #seriesOf({ namespace, service, clusterId }: Source): Series | undefined {
    const source = { namespace, service, clusterId };
    const key = keyOf(source);
    if (!this.#series.has(key) && (this.#series.size < MAX_SERIES || this.#evict())) {
      const run = NO_REQUESTS;
      const usual = { requests: 1 / USUAL_RATE.least, failed: 1 };
      this.#series.set(key, {
        source,
        score: 0,
        run,
        isUsual: true,
        streak: run,
        usual,
        before: { service: run, cluster: run, own: run },
        inARow: 0,
        alarm: null,
        undecidedUntil: null,
        clearAt: 0,
        mutedUntil: 0,
        relief: { at: 0, successes: 0 },
        idle: { since: 0, served: 0 },
        gapMs: 0,
        callerFailedAt: Number.NEGATIVE_INFINITY,
      });
    }
    return this.#series.get(key);
  }

  #evict(): boolean {
    this.#drops?.dropped("error_series");
    for (const [key, { score, alarm }] of this.#series) if (score === 0 && !alarm) return this.#series.delete(key);
    // The score of a cluster that has left never falls again.
    for (const [key, { alarm }] of this.#series) if (!alarm) return this.#series.delete(key);
    return false;
  }
}

export function keyOf({ namespace, service, clusterId }: Source): string {
  return `${namespace}/${service}/${clusterId ?? ""}`;
}

function totalKeysOf(source: Source): [service: string, cluster: string] {
  return [keyOf({ ...source, clusterId: null }), keyOf({ ...source, service: "" })];
}

function failsAll({ requests, failed }: Counts): boolean {
  return failed >= BLAME.nearlyAll * requests;
}

function plus(a: Counts, b: Counts): Counts {
  return { requests: a.requests + b.requests, failed: a.failed + b.failed };
}

function minus(a: Counts, b: Counts): Counts {
  return { requests: a.requests - b.requests, failed: a.failed - b.failed };
}

function reliefAfter({ requests, failed }: Run, now: Millis): Series["relief"] {
  const successes = Math.log(RELIEF.chance) / Math.log(1 - failed / requests);
  return { at: now + RELIEF.afterMs, successes: Math.max(RELIEF.leastSuccesses, successes) };
}

function extended(run: Run, { requests, failed }: Run): Run {
  return { since: run.since, requests: run.requests + requests, failed: run.failed + failed };
}

function evidenceOf(requests: number, failed: number, learnedRate: number): number {
  const usual = Math.min(USUAL_RATE.most, Math.max(USUAL_RATE.least, learnedRate));
  const raised = Math.max(RAISED_RATE.least, RAISED_RATE.timesUsual * usual);
  return failed * Math.log(raised / usual) + (requests - failed) * Math.log((1 - raised) / (1 - usual));
}

/** Sums the rows by series. Requests that no cluster answered are judged against all requests of their service. */
function withUnanswered(rows: readonly Counted[]): Iterable<Counted> {
  const sums = new Map<string, Counted>();
  const add = (row: Counted): void => {
    const { requests = 0, failed = 0, isOfCallers: before = false } = sums.get(keyOf(row)) ?? {};
    const isOfCallers = before || (row.failed > 0 && row.isOfCallers === true);
    sums.set(keyOf(row), { ...row, requests: requests + row.requests, failed: failed + row.failed, isOfCallers });
  };
  for (const counted of rows) {
    const row = { ...counted, requests: Math.max(counted.requests, counted.failed) };
    if (row.requests === 0) continue;
    add(row);
    if (row.clusterId !== null) add({ ...row, clusterId: null, failed: 0 });
  }
  return sums.values();
}
