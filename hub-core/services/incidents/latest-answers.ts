/**
 * Remembers whether the latest requests that this hub's edges reported were served. Checks cannot tell that, because
 * clusters that fail their checks still get requests if no other is left. Silence cannot tell it either (INC-14).
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { serviceKey } from "../active/lease.ts";
import { type Counted, MAX_SERIES, QUIET_MS } from "./error-rates.ts";
import { type Doubt, serviceAtCluster } from "./outages.ts";
import { type Answering, MAX_ERROR_ALARMS } from "./records.ts";

/** Requests are reported late, so a success counts only this long unless it is clearly newer than the doubt. */
const REPORTED_WITHIN_MS: DurationMs = 15_000;
/** Each request halves the weight of the earlier ones. Two failures in a row exceed this share, and one does not. */
const MOST_FAILED = 0.55;
/** If about half of the requests fail, the share crosses its limit every few requests, and each crossing is announced. */
const CALM_MS: DurationMs = 10_000;

interface Latest {
  readonly at: Millis;
  readonly failed: number;
  /** When the share of failures was last above its limit. */
  readonly exceededAt: Millis;
}

const NONE: Latest = { at: Number.NEGATIVE_INFINITY, failed: 1, exceededAt: Number.NEGATIVE_INFINITY };

export class LatestAnswers {
  readonly #latest = new BoundedMap<string, Latest>(2 * MAX_SERIES, () => this.#drops?.dropped("error_series"));
  /** The result of the last review for each doubted service. */
  #reviewed = new Map<string, boolean | null>();
  #dueAt: Millis = Number.POSITIVE_INFINITY;
  readonly #drops: Drops | undefined;

  constructor(drops?: Drops) {
    this.#drops = drops;
  }

  /** Returns true if a review is needed. */
  count(rows: readonly Counted[], now: Millis): boolean {
    let hasChanged = false;
    const ofClusters = rows.flatMap((row) =>
      row.clusterId === null ? [] : { ...row, service: serviceAtCluster(row.service, row.clusterId) },
    );
    for (const [key, own] of Map.groupBy([...rows, ...ofClusters], serviceKey)) {
      const requests = own.reduce((sum, row) => sum + row.requests, 0);
      if (requests === 0) continue;
      const share = own.reduce((sum, row) => sum + row.failed + (row.abandoned ?? 0), 0) / requests;
      const before = this.#latest.get(key);
      const failed = share + 0.5 ** requests * ((before?.failed ?? share) - share);
      this.#latest.renew(key, {
        at: now,
        failed,
        exceededAt: failed > MOST_FAILED ? now : (before ?? NONE).exceededAt,
      });
      hasChanged ||= this.#reviewed.has(key) && this.#reviewed.get(key) !== failed <= MOST_FAILED;
    }
    return hasChanged;
  }

  get hasDoubts(): boolean {
    return this.#reviewed.size > 0;
  }

  nextDeadline(): Millis {
    return this.#dueAt;
  }

  review(doubts: readonly Doubt[], now: Millis): Answering[] {
    this.#dueAt = Number.POSITIVE_INFINITY;
    this.#reviewed = new Map();
    const known = doubts.flatMap(({ since, isLikelyDead, ...name }) => {
      if (this.#reviewed.has(serviceKey(name))) return [];
      const { at, failed, exceededAt } = this.#latest.get(serviceKey(name)) ?? NONE;
      const isCalm = Math.abs(now - exceededAt) >= CALM_MS;
      const isServed = failed <= MOST_FAILED && isCalm;
      const isNewer = at > since + REPORTED_WITHIN_MS;
      const until = at + (isNewer ? QUIET_MS : isLikelyDead ? Number.NEGATIVE_INFINITY : REPORTED_WITHIN_MS);
      this.#reviewed.set(serviceKey(name), now < until ? isServed : null);
      if (now >= until) return [];
      this.#dueAt = Math.min(this.#dueAt, until, isCalm ? until : exceededAt + CALM_MS);
      return [{ ...name, isServed }];
    });
    this.#drops?.dropped("alarms", known.length - MAX_ERROR_ALARMS);
    return known.slice(0, MAX_ERROR_ALARMS);
  }
}
