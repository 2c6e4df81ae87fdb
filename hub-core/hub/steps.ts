/** The order of the work in a step: the event, its consequences, the timers that are due, and the next timer. */

import { followDecisions } from "../admin/decisions/enforce.ts";
import type { Notice } from "../base/machine/outbox.ts";
import { type DurationMs, type HubIdentity, invariant, type Millis, unreachable } from "../base/types.ts";
import { isDetailKey, type Rumor } from "../base/wire/catalog.ts";
import type { LinkEvent } from "../protocols/links/index.ts";
import { answer, answerAfterLeaving } from "./answer.ts";
import { Cleanup } from "./cleanup.ts";
import type { Effect, HubEvent } from "./contract.ts";
import { handleLinkEvent, passOn } from "./deliver.ts";
import { StepContext } from "./effects.ts";
import { type Group, wantedLinks } from "./group.ts";
import type { Hub } from "./hub.ts";
import { LinkMonitor } from "./link-monitor.ts";
import { Wake } from "./wake.ts";

/** Handling a notice can raise more notices. Exceeding this number indicates an infinite loop. */
const MAX_NOTICES_PER_STEP = 1_000_000;
/** A hub whose timer is this late cannot have watched anything in the meantime. */
const ABSENT_AFTER_MS: DurationMs = 10_000;
/** RFC 6455 §7.4.1: "going away". */
const GOING_AWAY = 1001;

export class Steps {
  readonly #hub: Hub;
  readonly #linkMonitor: LinkMonitor;
  readonly #cleanup: Cleanup;
  readonly #wake = new Wake();
  /** The state machines that are not specific to a group, in tick order. */
  readonly #machines: readonly { nextDeadline(): Millis; tick(ctx: StepContext): void }[];
  readonly #linkEvents: LinkEvent[] = [];
  #overlayStale = true;
  #catalogStale = false;
  #rosterStale = false;

  constructor(hub: Hub) {
    this.#hub = hub;
    this.#linkMonitor = new LinkMonitor(hub, hub.now);
    this.#cleanup = new Cleanup(hub);
    this.#machines = [hub.registry, hub.eventual, hub.tests, hub.agreement, hub.audit];
  }

  take(event: HubEvent): Effect[] {
    if (event.kind === "timer" && !this.#wake.accept(event.token)) return [];
    const hub = this.#hub;
    const { departure, features, now, clock } = hub;
    const lateMs = hub.health.notice(now);
    if (lateMs > ABSENT_AFTER_MS) features.wasAbsent(clock - lateMs, clock);
    const ctx = new StepContext(hub.links, hub.metrics, now, hub.health, hub.audit, features.prepareCheck);
    if (departure.state === "left") {
      if (event.kind === "link-opened") ctx.closeLink(event.link, GOING_AWAY, "this hub has left");
      if (event.kind === "requests") answerAfterLeaving(hub, event.asked, ctx);
      return ctx.finish();
    }
    hub.identity.attach(ctx);
    this.#handle(event, ctx);
    this.#settle(ctx);
    if (departure.state !== "leaving") this.#runDue(ctx);
    departure.review(ctx);
    features.run("save", ctx);
    if (departure.state === "leaving") {
      hub.audit.tick(ctx);
      this.#settle(ctx);
      departure.complete(ctx);
    } else {
      hub.links.flush(ctx);
      hub.keptCounts.tick(ctx);
      this.#arm(ctx);
    }
    hub.identity.attach(null);
    for (const priority of ctx.shed) hub.shedding.count(priority, now);
    return ctx.finish();
  }

  setGroups(groups: readonly Group[]): void {
    this.#hub.groupLookup.groups = groups;
    this.#overlayStale = true;
  }

  partFrom(which: (hub: HubIdentity) => boolean, ctx: StepContext): void {
    const hub = this.#hub;
    const isMeant = (peer: HubIdentity | undefined): boolean => peer !== undefined && which(peer);
    const peers = hub.links.greeted().flatMap(({ peer }) => (isMeant(hub.find(peer)) ? [peer] : []));
    if (peers.length > 0) hub.links.part(new Set(peers), this.#linkEvents, ctx);
  }

  /** Closes the links to all members of a group that this hub has left. */
  part(group: Group, ctx: StepContext): void {
    const hub = this.#hub;
    hub.links.part(hub.groupLookup.linkedIn(group), this.#linkEvents, ctx);
  }

  // ── Events ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  #handle(event: HubEvent, ctx: StepContext): void {
    const hub = this.#hub;
    const { now } = ctx;
    switch (event.kind) {
      case "start":
        hub.links.dials.keep(event.kept ?? [], now);
        return this.#start(ctx);
      case "link-opened":
        return hub.links.opened(event, ctx);
      case "link-closed":
        return hub.links.closed(event.link, now, this.#linkEvents);
      case "dial-failed":
        return hub.links.dialFailed(event.peer, event.reason, now, this.#linkEvents);
      case "frame":
        hub.links.received(event.link, event.bytes, this.#linkEvents, ctx);
        for (const { link, bytes } of event.following ?? []) {
          this.#settle(ctx);
          hub.links.received(link, bytes, this.#linkEvents, ctx);
        }
        return;
      case "timer":
        for (const { gossip } of hub.groups) gossip.nextTurn(ctx);
        return;
      case "checked":
        if (!hub.features.offer(event, ctx)) hub.registry.checked(event.clusterId, event.token, event.outcome, ctx);
        return;
      case "introduce":
        hub.founding.introduced(event.hubs);
        introduce(hub, event.hubs, ctx);
        return hub.agreement.catalogChanged(ctx);
      case "located":
        return hub.registry.selfRecords.setDataCentre(event.dataCentre, ctx);
      case "storage":
        hub.storage.shortage = event.shortage;
        return;
      case "requests":
        if (event.delayMs) hub.health.delayed(event.delayMs, now);
        for (const priority of event.shed ?? []) hub.shedding.count(priority, now);
        if (hub.registry.hasUndecidedSpares && hub.catchUp.done(now)) hub.registry.synced(ctx);
        return answer(hub, event.asked, ctx);
      default:
        hub.features.offer(event, ctx);
    }
  }

  #start(ctx: StepContext): void {
    const hub = this.#hub;
    hub.identity.persist();
    if (hub.crashed) hub.keptCounts.keep(ctx);
    hub.lean.start();
    hub.registry.start(ctx);
    hub.features.start(ctx);
    const known = hub.directory.all();
    for (const group of hub.groups) {
      const theirs = known.filter((peer) => hub.groupFor(peer) === group);
      // One deployment hosts all hubs of a large region, and a dial wakes them.
      const startTogether = hub.config.hasLeanHubs && group === hub.lean.group;
      const expected = startTogether ? hub.config.seeds.filter((peer) => hub.groupFor(peer) === group) : [];
      group.membership.start(theirs, ctx, expected);
    }
    hub.agreement.start(ctx);
    if (hub.registry.draining) hub.agreement.setDraining(true, ctx);
    ctx.log("info", "hub_started", { incarnation: hub.identity.incarnation, known_hubs: known.length });
  }

  /**
   * Runs all due work, including work created by this event, so that a new rumor is forwarded without waiting for a
   * timer. Work that becomes due again during the step waits for the timer.
   */
  #runDue(ctx: StepContext): void {
    const hub = this.#hub;
    const { now } = ctx;
    hub.splitGroups.review(ctx);
    for (const { membership, gossip } of hub.groups) {
      if (membership.nextDeadline() <= now) membership.tick(ctx);
      if (membership.reviewNeighbours(now)) this.#overlayStale = true;
      if (gossip.nextDeadline() <= now) gossip.tick(ctx);
    }
    for (const machine of this.#machines) if (machine.nextDeadline() <= now) machine.tick(ctx);
    hub.features.tick(ctx);
    if (hub.waits.nextDeadline() <= now) hub.waits.tick(ctx);
    if (this.#linkMonitor.nextDeadline() <= now) this.#linkMonitor.tick(ctx);
    if (hub.catchUp.nextDeadline() <= now) hub.catchUp.tick(ctx);
    this.#cleanup.tick(ctx);
    hub.actingCoordinator.tick(ctx);
    hub.hubsAbove.review(ctx);
    if (hub.lean.review(ctx)) this.#overlayStale = true;
    hub.claims.review(ctx);
    hub.decided.review();
    hub.router.review();
    followDecisions(hub, ctx);
    hub.features.run("readLogs", ctx);
    if (hub.catchUp.done(now)) hub.registry.synced(ctx);
    hub.features.run("review", ctx);
    this.#settle(ctx);
    hub.waits.noteSplits(hub.features.splits);
    if (hub.links.nextDeadline() <= now) hub.links.tick(this.#linkEvents, ctx);
    this.#settle(ctx);
    for (const { gossip } of hub.groups) if (gossip.nextDeadline() <= now) gossip.tick(ctx);
  }

  // ── What follows from an event ─────────────────────────────────────────────────────────────────────────────────────

  #settle(ctx: StepContext): void {
    const hub = this.#hub;
    for (let handled = 0; ; handled++) {
      invariant(handled < MAX_NOTICES_PER_STEP, "a step ends");
      const event = this.#linkEvents.shift();
      if (event) {
        if (event.kind === "up" || event.kind === "down") hub.lean.changed();
        handleLinkEvent(hub, event, ctx);
        continue;
      }
      const notice = ctx.notices.shift();
      if (notice) {
        this.#handleNotice(notice, ctx);
        continue;
      }
      // React once to a whole batch of received records.
      if (this.#catalogStale) {
        this.#catalogStale = false;
        hub.registry.rumorsApplied(ctx);
        if (this.#rosterStale) hub.agreement.catalogChanged(ctx);
        this.#rosterStale = false;
        continue;
      }
      if (!this.#overlayStale) return;
      this.#overlayStale = false;
      this.#updateWantedLinks(ctx);
    }
  }

  #handleNotice(notice: Notice, ctx: StepContext): void {
    const hub = this.#hub;
    const { now } = ctx;
    hub.features.noticed(notice);
    switch (notice.kind) {
      case "member-changed":
        hub.splitGroups.hubChanged();
        this.#overlayStale = true;
        if (hub.departure.state !== "leaving")
          hub.agreement.judged(notice.group, notice.hub, notice.to === "alive", ctx);
        return hub.registry.memberChanged(notice, ctx);
      case "coordinator-changed":
        hub.lean.changed();
        return hub.actingCoordinator.review(ctx);
      case "draining-changed":
        return hub.agreement.setDraining(notice.draining, ctx);
      case "clone-detected":
        hub.clonedAt = now;
        hub.metrics.count("federation_clones_detected_total");
        return;
      case "removed":
        if (notice.action === "proposal.evict") hub.metrics.dropped("decided_proposals");
        return hub.audit.removed(notice, ctx);
      case "agent-wanted":
        return ctx.recallAgent(notice.clusterId);
      case "rumor-applied": {
        const { body } = notice.rumor;
        // An agent without a TTL would notice the removal of its cluster only after a minute.
        if (body.kind === "tombstone" && !hub.registry.catalog.cluster(body.clusterId)) ctx.recallAgent(body.clusterId);
        // The agent that another hub awaits may still be connected to this one, which has owned the cluster before.
        if (body.kind === "cluster" && body.cause === "agent" && notice.from !== null) ctx.recallAgent(body.clusterId);
        if (isAboutPeer(hub, notice.rumor)) hub.splitGroups.hubChanged();
        if (notice.from !== null || (body.kind === "hub-state" && body.isRemoved)) {
          this.#catalogStale = true;
          // Most rumors are about clusters, which cannot change who votes.
          this.#rosterStale ||= !isDetailKey(notice.rumor.key);
        }
        return passOn(hub, notice, ctx);
      }
      default:
        return unreachable(notice);
    }
  }

  #updateWantedLinks(ctx: StepContext): void {
    const hub = this.#hub;
    if (hub.departure.state === "leaving") return;
    hub.links.want(wantedLinks(hub.groups, hub.config.network.maxConnections, hub.lean.neighbours()), ctx.now);
    hub.links.tick(this.#linkEvents, ctx);
  }

  #arm(ctx: StepContext): void {
    const hub = this.#hub;
    let next = Math.min(
      hub.links.nextDeadline(),
      hub.actingCoordinator.nextDeadline(ctx.now),
      this.#linkMonitor.nextDeadline(),
      hub.catchUp.nextDeadline(),
      hub.lean.nextDeadline(),
      hub.claims.nextDeadline(),
      hub.departure.nextDeadline(),
      hub.waits.nextDeadline(),
      hub.features.nextDeadline(),
    );
    for (const machine of this.#machines) next = Math.min(next, machine.nextDeadline());
    for (const { membership, gossip } of hub.groups) {
      next = Math.min(next, membership.nextDeadline(), gossip.nextDeadline());
    }
    hub.health.expect(next, ctx.now);
    this.#wake.arm(next, ctx);
  }
}

/** True for a record about this hub, or about one that has its parent or is its parent or child. */
function isAboutPeer({ self, registry }: Pick<Hub, "registry" | "self">, { origin, body }: Rumor): boolean {
  if (body.kind !== "hub" && body.kind !== "hub-state") return false;
  const other = registry.catalog.hub(body.kind === "hub" ? origin : body.hubId);
  return !other || other.hubId === self.parent || other.parent === self.parent || other.parent === self.hubId;
}

function introduce(
  hub: Pick<Hub, "groupFor" | "otherGlobal" | "directory" | "self">,
  others: readonly HubIdentity[],
  ctx: StepContext,
): void {
  for (const other of others) {
    if (other.hubId === hub.self.hubId) continue;
    if (other.tier === "global" && hub.self.tier === "global") hub.otherGlobal = { hubId: other.hubId, at: ctx.now };
    hub.directory.remember(other);
    hub.groupFor(other)?.membership.introduce(other, ctx);
  }
}
