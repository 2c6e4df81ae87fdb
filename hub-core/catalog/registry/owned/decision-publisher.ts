/** Publishes decisions about clusters, whichever hub owns them, and does this hub's part in settling a conflict (REG-17). */
import type { Context } from "../../../base/machine/outbox.ts";
import type { ClusterId, DurationMs, HubIdentity } from "../../../base/types.ts";
import { type ClusterRecord, recordKeys } from "../../../base/wire/catalog.ts";
import type { Decisions } from "../../../base/wire/decisions.ts";
import { isEndOfLifetime, startOfLifetime } from "../conversion/lifetime.ts";
import { type Published, predatesDecisions, withDecisions } from "../conversion/records.ts";
import type { Catalog } from "../merged/catalog.ts";
import { formAt } from "../merged/store-view.ts";
import type { OwnLog } from "../records/own-log.ts";
import type { ClusterTombstones } from "./cluster-tombstones.ts";
import type { OwnedClusters } from "./owned-clusters.ts";

export interface DecisionPublisherOptions {
  readonly self: HubIdentity;
  readonly catalog: Catalog;
  readonly log: OwnLog;
  readonly owned: OwnedClusters;
  readonly tombstones: ClusterTombstones;
  readonly withdrawnTtlMs: DurationMs;
}

export class DecisionPublisher {
  readonly #o: DecisionPublisherOptions;

  constructor(options: DecisionPublisherOptions) {
    this.#o = options;
  }

  /** Writes the decisions into this hub's record of the cluster if that is the winner, and otherwise beside the winner. */
  publish(clusterId: ClusterId, namespace: string, decisions: Decisions, ctx: Context): void {
    const { self, catalog, log, owned, tombstones } = this.#o;
    const { origin, body: best } = catalog.claims.winner(clusterId) ?? {};
    if (owned.isOwner(clusterId)) return owned.decide(clusterId, decisions, ctx);
    if (origin === self.hubId && best?.kind === "tombstone") return tombstones.amend(best, decisions, ctx);
    const own = owned.record(clusterId);
    owned.drop(clusterId, ctx.now);
    const owner = catalog.hub(origin ?? "");
    // An older owner cannot read the decisions, so this hub takes the cluster to publish them.
    if (
      best?.kind === "cluster" &&
      predatesDecisions(owner) &&
      owned.hasRoom &&
      (own?.namespace ?? namespace) === namespace
    ) {
      const whole = own?.registeredAt === best.registeredAt ? own : formAt(self, owner) === "whole" ? best : undefined;
      if (whole) return owned.take(withDecisions(whole, decisions), ctx);
    }
    const incarnation = startOfLifetime(best?.incarnation ?? 0);
    const body = { kind: "decision", clusterId, incarnation, namespace, decisions } as const;
    log.publish({ key: recordKeys.cluster(clusterId), body, priority: "urgent", expiresAt: null, durable: true }, ctx);
  }

  /** Call after every change of the catalog. */
  settle(ctx: Context): void {
    const { self, catalog, owned } = this.#o;
    const { claims } = catalog;
    for (const id of catalog.takeDue()) {
      const [best, ...beaten] = claims.of(id);
      const wasOwned = owned.has(id);
      const keeps = owned.isOwner(id) || owned.knowsBetter(id, ctx) || outlivesExpiry(owned.record(id), best?.body);
      const lacking = claims.unabsorbed(id);
      if (keeps) owned.reclaim(id, ctx);
      else if (lacking) this.publish(id, lacking.namespace, lacking.decisions, ctx);
      else this.#withdraw(id, ctx);
      const rival = (best?.origin === self.hubId ? beaten[0] : best)?.origin ?? null;
      if (wasOwned) ctx.log("info", keeps ? "cluster_claimed_again" : "cluster_withdrawn", { cluster_id: id, rival });
    }
  }

  #withdraw(id: ClusterId, ctx: Context): void {
    const { catalog, log, owned, withdrawnTtlMs } = this.#o;
    owned.drop(id, ctx.now);
    const body = {
      kind: "withdrawn",
      incarnation: startOfLifetime(catalog.claims.winner(id)?.body.incarnation ?? 0),
    } as const;
    const expiresAt = ctx.now + withdrawnTtlMs;
    log.publish({ key: recordKeys.cluster(id), body, priority: "normal", expiresAt, durable: true }, ctx);
  }
}

/** The hub that has removed a cluster for its downtime might have kept it, if it had known of a later request (REG-38). */
function outlivesExpiry(own: ClusterRecord | undefined, best: Published["body"] | undefined): boolean {
  if (!own || best?.kind !== "tombstone" || isEndOfLifetime(best.incarnation)) return false;
  const { namespace = own.namespace, registration = 0 } = best.removal ?? {};
  return namespace === own.namespace && registration <= own.registeredAt && own.directedAt > best.deletedAt;
}
