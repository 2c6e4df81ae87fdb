/**
 * Probes the local hubs of a region that has no coordinator, and publishes their states. The nearest live regional or
 * global hub does this. Probing starts as soon as the regional hub is suspected, but the results apply only once it has
 * failed. A hub counts as failed after two refused dials, or after being silent for the pause tolerance.
 */
import type { HubView } from "../common/catalog-view.ts";
import type { Context } from "../common/outbox.ts";
import type { DurationMs, HubId, HubIdentity, Millis } from "../common/types.ts";
import { isGone, recordKeys } from "../wire/catalog.ts";
import type { Catalog } from "./catalog.ts";
import { publishedStateOf, publishHubState } from "./hub-state-publisher.ts";
import type { OwnLog } from "./own-log.ts";
import type { Succession } from "./succession.ts";

export interface OrphanRegionProberOptions {
  readonly self: HubIdentity;
  readonly catalog: Catalog;
  readonly log: OwnLog;
  readonly succession: Succession;
  /** How long a hub may stay silent. Two consecutive probes fit into this time. */
  readonly pauseToleranceMs: DurationMs;
  readonly withdrawnTtlMs: DurationMs;
}

interface Visits {
  misses: number;
  /** Start of the current series of unanswered probes; null if the last probe was answered. */
  missingSince: Millis | null;
  /** True if a probe of this series timed out. Later failures then do not count as refusals. */
  silent: boolean;
  startedAt: Millis;
  /** Start of the next probe, or deadline of the probe in progress. */
  nextAt: Millis;
  underWay: boolean;
}

const SECOND_LOOK_MS = 500;
/** Retry delay when the limit on concurrent dials prevents a probe. */
const NO_DIAL_MS = 250;
const REVISIT_MS = 5_000;
const MISSES_TO_FAIL = 2;
/** A dial that takes longer than this to fail counts as a timeout instead of a refusal. */
const REFUSED_WITHIN_MS = 1_000;

export class OrphanRegionProber {
  readonly #o: OrphanRegionProberOptions;
  readonly #visits = new Map<HubId, Visits>();
  #seenHubs = -1;

  constructor(options: OrphanRegionProberOptions) {
    this.#o = options;
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const { nextAt } of this.#visits.values()) next = Math.min(next, nextAt);
    return next;
  }

  /** Updates the set of hubs to probe and withdraws obsolete reports. Call after every change to a hub's view. */
  review(ctx: Context): void {
    const { catalog } = this.#o;
    if (catalog.hubsVersion === this.#seenHubs) return;
    this.#seenHubs = catalog.hubsVersion;
    const wards = this.#wards();
    for (const hubId of wards) {
      if (!this.#visits.has(hubId)) {
        this.#visits.set(hubId, { ...UNVISITED, startedAt: ctx.now, nextAt: ctx.now });
      }
    }
    for (const hubId of this.#visits.keys()) if (!wards.has(hubId)) this.#visits.delete(hubId);
    this.#takeBack(wards, ctx);
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    for (const [hubId, visits] of this.#visits) {
      if (visits.nextAt > now) continue;
      if (visits.underWay) {
        visits.silent = true;
        this.visited(hubId, false, ctx);
      }
      if (!visits.underWay && visits.nextAt <= now) {
        if (ctx.dial(hubId)) this.#begun(visits, now);
        else visits.nextAt = now + NO_DIAL_MS;
      }
    }
  }

  visited(hubId: HubId, answered: boolean, ctx: Context): void {
    const { now } = ctx;
    const visits = this.#visits.get(hubId);
    const view = this.#o.catalog.hub(hubId);
    if (!visits?.underWay || !view) return;
    visits.underWay = false;
    if (answered) Object.assign(visits, UNVISITED);
    else this.#missed(visits, now);
    const settled = answered || this.#isGone(visits, now);
    visits.nextAt = now + (settled ? REVISIT_MS : visits.silent ? 0 : SECOND_LOOK_MS);
    if (!settled) return;
    const state = answered ? "alive" : "failed";
    const said = publishedStateOf(this.#o.log, hubId);
    if (view.state === state && (said ? said.state === state : true)) return;
    publishHubState(this.#o.log, { kind: "hub-state", hubId, incarnation: view.incarnation, state, since: now }, ctx);
  }

  #begun(visits: Visits, now: Millis): void {
    visits.underWay = true;
    visits.startedAt = now;
    visits.missingSince ??= now;
    visits.nextAt = now + this.#o.pauseToleranceMs / MISSES_TO_FAIL;
  }

  #missed(visits: Visits, now: Millis): void {
    visits.misses += 1;
    if (now - visits.startedAt >= REFUSED_WITHIN_MS) visits.silent = true;
  }

  #isGone({ misses, silent, missingSince }: Visits, now: Millis): boolean {
    if (misses < MISSES_TO_FAIL || missingSince === null) return false;
    return !silent || now - missingSince >= this.#o.pauseToleranceMs;
  }

  /** Returns the local hubs of the orphaned regions for which this hub is responsible. */
  #wards(): Set<HubId> {
    const { self, catalog, succession } = this.#o;
    const wards = new Set<HubId>();
    if (self.tier === "local") return wards;
    for (const regional of [...catalog.hubs()].filter(isOrphaning)) {
      if (
        regional.hubId === self.hubId ||
        catalog.directory.hasActingCoordinator(regional.hubId) ||
        succession.proberOf(regional) !== self.hubId
      )
        continue;
      for (const child of catalog.directory.childrenOf(regional.hubId)) {
        if (catalog.hub(child)?.state !== "left") wards.add(child);
      }
    }
    return wards;
  }

  /** Withdraws our reports about hubs whose region has a coordinator again. */
  #takeBack(wards: ReadonlySet<HubId>, ctx: Context): void {
    const { self, catalog, log, withdrawnTtlMs } = this.#o;
    for (const { body } of log.rumors()) {
      if (body.kind !== "hub-state" || wards.has(body.hubId) || catalog.directory.isMember(body.hubId)) continue;
      const view = catalog.hub(body.hubId);
      const parent = view?.parent ?? null;
      if (parent === null || parent === self.hubId) continue;
      const coordinator = catalog.directory.coordinatorOf(parent);
      // Keep the report if the region has no coordinator, or if we are its coordinator.
      if (coordinator === null || coordinator.hubId === self.hubId) continue;
      const key = recordKeys.hubState(body.hubId);
      const expiresAt = ctx.now + withdrawnTtlMs;
      log.publish(
        { key, body: { kind: "withdrawn", incarnation: 0 }, priority: "normal", expiresAt, durable: true },
        ctx,
      );
    }
  }
}

const UNVISITED = { misses: 0, missingSince: null, silent: false, underWay: false } as const;

function isOrphaning(hub: HubView): boolean {
  return hub.tier === "regional" && (hub.state === "suspect" || isGone(hub.state));
}
