/**
 * Probes the local hubs of a region that has no coordinator, and publishes their states. The nearest live regional or
 * global hub does this. Probing starts while the regional hub is suspected, but the results apply only once it has
 * failed. A hub counts as failed after two refused dials, or after being silent for the pause tolerance.
 */

import type { HubView } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import { isGone, recordKeys } from "../../../base/wire/catalog.ts";
import type { Uses } from "../owned/parts.ts";
import { publishedStateOf, publishHubState } from "./hub-state-publisher.ts";

type Options = Uses<"log" | "succession">;

interface Probes {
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

const RETRY_MS = 500;
/** Retry delay when the limit on concurrent dials prevents a probe. */
const NO_DIAL_MS = 250;
const PROBE_INTERVAL_MS = 5_000;
const MISSES_TO_FAIL = 2;
/** A dial that takes longer than this to fail counts as a timeout instead of a refusal. */
const REFUSED_WITHIN_MS = 1_000;

export class OrphanRegionProber {
  readonly #o: Options;
  readonly #probes = new Map<HubId, Probes>();
  #seenHubs = -1;

  constructor(options: Options) {
    this.#o = options;
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const { nextAt } of this.#probes.values()) next = Math.min(next, nextAt);
    return next;
  }

  /** Updates the set of hubs to probe and withdraws obsolete reports. Call after every change to a hub's view. */
  review(ctx: Context): void {
    const { catalog } = this.#o;
    if (catalog.changes.hubs === this.#seenHubs) return;
    this.#seenHubs = catalog.changes.hubs;
    const orphans = this.#orphans();
    for (const [hubId, parent] of orphans) {
      // Hibernating hubs have few connections. Probing a whole region on a mere suspicion would delay this hub's own
      // traffic, and it would be suspected next.
      const firstAt = isGone(parent.state) ? ctx.now : ctx.now + this.#o.config.network.restMs;
      const planned = this.#probes.get(hubId);
      if (planned && planned.startedAt <= firstAt) continue;
      this.#probes.set(hubId, { ...NO_MISSES, startedAt: firstAt, nextAt: firstAt });
    }
    for (const hubId of this.#probes.keys()) if (!orphans.has(hubId)) this.#probes.delete(hubId);
    this.#withdrawReports(orphans, ctx);
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    for (const [hubId, probes] of this.#probes) {
      if (probes.nextAt > now) continue;
      if (probes.underWay) {
        probes.silent = true;
        this.probed(hubId, false, ctx);
      }
      if (!probes.underWay && probes.nextAt <= now) {
        if (ctx.dial(hubId)) this.#begun(probes, now);
        else probes.nextAt = now + NO_DIAL_MS;
      }
    }
  }

  probed(hubId: HubId, answered: boolean, ctx: Context): void {
    const { now } = ctx;
    const probes = this.#probes.get(hubId);
    const view = this.#o.catalog.hub(hubId);
    if (!probes?.underWay || !view) return;
    probes.underWay = false;
    if (answered) Object.assign(probes, NO_MISSES);
    else probes.misses += 1;
    probes.silent ||= !answered && now - probes.startedAt >= REFUSED_WITHIN_MS;
    const settled = answered || this.#isGone(probes, now);
    probes.nextAt = now + (settled ? PROBE_INTERVAL_MS : probes.silent ? 0 : RETRY_MS);
    if (!settled) return;
    const state = answered ? "alive" : "failed";
    const published = publishedStateOf(this.#o.log, hubId);
    if (view.state === state && (published ? published.state === state : true)) return;
    publishHubState(
      this.#o.log,
      { kind: "hub-state", hubId, incarnation: view.incarnation, state, since: now, isRemoved: false },
      ctx,
    );
  }

  #begun(probes: Probes, now: Millis): void {
    probes.underWay = true;
    probes.startedAt = now;
    probes.missingSince ??= now;
    probes.nextAt = now + this.#o.config.membership.pauseToleranceMs / MISSES_TO_FAIL;
  }

  #isGone({ misses, silent, missingSince }: Probes, now: Millis): boolean {
    if (misses < MISSES_TO_FAIL || missingSince === null) return false;
    return !silent || now - missingSince >= this.#o.config.membership.pauseToleranceMs;
  }

  /** Returns the local hubs of the orphaned regions for which this hub is responsible, each with its parent. */
  #orphans(): Map<HubId, HubView> {
    const { self, catalog, succession } = this.#o;
    const orphans = new Map<HubId, HubView>();
    if (self.tier === "local") return orphans;
    for (const regional of [...catalog.hubs()].filter(isOrphaning)) {
      if (regional.hubId === self.hubId || catalog.directory.hasActingCoordinator(regional.hubId)) continue;
      if (succession.proberOf(regional) !== self.hubId) continue;
      for (const child of catalog.directory.childrenOf(regional.hubId)) {
        if (catalog.hub(child)?.state !== "left") orphans.set(child, regional);
      }
    }
    return orphans;
  }

  /** Withdraws our reports about hubs whose region has a coordinator again. */
  #withdrawReports(orphans: ReadonlyMap<HubId, HubView>, ctx: Context): void {
    const { self, catalog, log } = this.#o;
    // `HubStatePublisher` would publish the report on a failed acting coordinator again, and so on without end.
    const failed = catalog.directory
      .guests()
      .flatMap(({ identity, state }) => (state === "failed" ? [identity.hubId] : []));
    for (const { body } of log.rumors()) {
      if (body.kind !== "hub-state" || orphans.has(body.hubId) || catalog.directory.isMember(body.hubId)) continue;
      const view = catalog.hub(body.hubId);
      // An operator may have removed the hub here, and then no other hub has stored that.
      if (view?.state === "left" || failed.includes(body.hubId)) continue;
      const parent = view?.parent ?? null;
      if (parent === null || parent === self.hubId) continue;
      const coordinator = catalog.directory.coordinatorOf(parent);
      // Keep the report if the region has no coordinator, or if we are its coordinator.
      if (coordinator === null || coordinator.hubId === self.hubId) continue;
      log.withdraw(recordKeys.hubState(body.hubId), ctx);
    }
  }
}

const NO_MISSES = { misses: 0, missingSince: null, silent: false, underWay: false } as const;

function isOrphaning(hub: HubView): boolean {
  return hub.tier === "regional" && (hub.state === "suspect" || isGone(hub.state));
}
