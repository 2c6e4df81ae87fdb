/**
 * Publishes the states of a group's members from its coordinator to the rest of the federation. Suspicions stay within
 * the group. A hub without a published state is assumed to be alive.
 */

import type { Context } from "../../../base/machine/outbox.ts";
import { answered, type Reply, refused } from "../../../base/problem.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import { type HubStateRecord, isGone, recordKeys } from "../../../base/wire/catalog.ts";
import type { Priority } from "../../../base/wire/record-kind.ts";
import type { Uses } from "../owned/parts.ts";
import type { OwnLog } from "../records/own-log.ts";
import type { RegistryAnswers } from "../requests/answers.ts";

type Options = Uses<"log" | "succession" | "configured" | "formerPeers">;

/** Time for a child to reconnect after its parent restarts. */
const CHILD_GRACE_MS = 10_000;

export class HubStatePublisher {
  readonly #o: Options;
  /** A known child that has not rejoined by this time is published as failed. */
  #graceEndsAt: Millis = Number.POSITIVE_INFINITY;
  #seenHubs = -1;
  #wakeAt: Millis = Number.POSITIVE_INFINITY;
  /** When the former peers that have not returned count as failed. */
  #rollCallAt: Millis = Number.POSITIVE_INFINITY;

  constructor(options: Options) {
    this.#o = options;
  }

  start(now: Millis): void {
    this.#graceEndsAt = now + this.#o.config.registry.adoptAfterMs + CHILD_GRACE_MS;
    if (this.#o.formerPeers.length > 0) this.#rollCallAt = this.#graceEndsAt;
  }

  nextDeadline(): Millis {
    return Math.min(this.#wakeAt, this.#rollCallAt);
  }

  /** Publishes the member states that have changed. Call whenever a hub changes in the catalog. */
  review(ctx: Context): void {
    const { catalog } = this.#o;
    if (catalog.changes.hubs === this.#seenHubs) return;
    this.#seenHubs = catalog.changes.hubs;
    this.#publishAll(ctx);
  }

  tick(ctx: Context): void {
    if (this.#rollCallAt <= ctx.now) {
      this.#rollCallAt = Number.POSITIVE_INFINITY;
      for (const peer of this.#o.formerPeers) this.#o.catalog.directory.setMissing(peer, ctx.now);
    }
    if (this.#wakeAt <= ctx.now) this.#publishAll(ctx);
  }

  /** Declares that a hub is gone for good, so that neither deletions nor its groups wait for it (REG-102, RAFT-42). */
  remove(hubId: HubId, ctx: Context): Reply<RegistryAnswers["hub-remove"]> {
    const { catalog, configured, log } = this.#o;
    const census = catalog.directory.census(configured);
    const state = census.get(hubId);
    const known = [...census.keys()].sort().join(", ");
    if (state === undefined) return refused(404, "hub_unknown", `No hub named ${hubId} is known. Known: ${known}.`);
    if (!isGone(state)) return refused(409, "hub_running", `${hubId} is running. Use "mpreg shutdown" instead.`);
    const incarnation = catalog.directory.incarnationOf(hubId);
    publishHubState(
      log,
      { kind: "hub-state", hubId, incarnation, state: "left", since: ctx.now, isRemoved: true },
      ctx,
    );
    return answered({ hub_id: hubId, state: "left" });
  }

  #publishAll(ctx: Context): void {
    this.#wakeAt = Number.POSITIVE_INFINITY;
    this.#publishGuests(ctx);
    for (const hubId of this.#subjects()) {
      const { catalog } = this.#o;
      const view = catalog.hub(hubId);
      if (!view) continue;
      if (catalog.directory.isMember(hubId)) {
        if (view.state === "alive" || view.state === "failed" || view.state === "left") {
          this.#publish(hubId, view.incarnation, view.state, ctx);
        }
        continue;
      }
      if (view.state === "left") continue;
      // The child is known from before our restart and has not rejoined the group since.
      if (ctx.now >= this.#graceEndsAt) this.#publish(hubId, view.incarnation, "failed", ctx);
      else this.#wakeAt = this.#graceEndsAt;
    }
  }

  /** Publishes the states of acting coordinators, because the global group is the first to notice their failure. */
  #publishGuests(ctx: Context): void {
    const { self, catalog, succession } = this.#o;
    const { parent, tier } = self;
    if (tier === "local" || (tier === "regional" && (parent === null || !succession.actsFor(parent)))) return;
    for (const { identity, incarnation, state } of catalog.directory.guests()) {
      if (state === "alive" || state === "failed") this.#publish(identity.hubId, incarnation, state, ctx);
    }
  }

  /**
   * Returns the hubs to report on: our children, our siblings if we are the acting coordinator, and members reported
   * earlier.
   */
  #subjects(): Set<HubId> {
    const { self, catalog, succession, log } = this.#o;
    const { directory } = catalog;
    const subjects = new Set(directory.childrenOf(self.hubId));
    const { parent } = self;
    if (parent !== null && succession.actsFor(parent)) {
      // Report only on the global hub. The group above reports on any other parent.
      if (catalog.hub(parent)?.parent === null) subjects.add(parent);
      for (const sibling of directory.childrenOf(parent)) subjects.add(sibling);
    }
    for (const { body } of log.rumors()) {
      if (body.kind === "hub-state" && catalog.directory.isMember(body.hubId)) subjects.add(body.hubId);
    }
    subjects.delete(self.hubId);
    return subjects;
  }

  #publish(hubId: HubId, incarnation: number, state: HubStateRecord["state"], ctx: Context): void {
    const { self, catalog, log } = this.#o;
    const published = publishedStateOf(log, hubId);
    // Publish "alive" once for each child, because peers may still hold a failure report from before we lost our
    // storage.
    const shouldPublish = published
      ? published.state !== state || (state !== "alive" && published.incarnation !== incarnation)
      : state !== "alive" || catalog.hub(hubId)?.parent === self.hubId;
    if (!shouldPublish) return;
    // A first "alive" only confirms what the others assume.
    const priority = !published && state === "alive" ? "normal" : "urgent";
    publishHubState(
      log,
      { kind: "hub-state", hubId, incarnation, state, since: ctx.now, isRemoved: false },
      ctx,
      priority,
    );
  }
}

export function publishedStateOf(log: OwnLog, hubId: HubId): HubStateRecord | undefined {
  const body = log.newest(recordKeys.hubState(hubId))?.body;
  return body?.kind === "hub-state" ? body : undefined;
}

export function publishHubState(log: OwnLog, body: HubStateRecord, ctx: Context, priority: Priority = "urgent"): void {
  const key = recordKeys.hubState(body.hubId);
  log.publish({ key, body, priority, expiresAt: null, durable: true }, ctx);
}
