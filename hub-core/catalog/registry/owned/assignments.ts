/**
 * Offers clusters to another hub, through intermediate hubs if necessary, and retries until it answers. Offers are
 * idempotent, because a hub that already owns a cluster reports it as taken.
 */
import { BoundedMap } from "../../../base/bounded-map.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import type { ClusterId, HubId, HubIdentity, Millis } from "../../../base/types.ts";
import { type ClusterRecord, recordKeys } from "../../../base/wire/catalog.ts";
import type { MessageOf } from "../../../base/wire/messages.ts";
import { MAX_ASSIGNED } from "../../../base/wire/registry-messages.ts";
import { MAX_ASSIGNMENT_BYTES } from "../limits.ts";
import type { HubDirectory } from "../merged/hub-directory.ts";
import { recordSize } from "../records/own-log.ts";

export type Assign = MessageOf<"assign">;
export type Assigned = MessageOf<"assigned">;

/** Sends a message to a member of one of our groups, through others if necessary. Returns false if that is not possible. */
export type Relayed = (to: HubId, message: Assign | Assigned, ctx: Context) => boolean;

interface Offer {
  readonly message: Assign;
  readonly clusterIds: readonly ClusterId[];
  sentAt: Millis;
  tries: number;
}

interface Pending {
  readonly to: HubId;
  readonly until: Millis;
  readonly isHandedBack?: boolean;
}

const RETRY_MS = 1_000;
const MAX_TRIES = 4;
/** A hub that refused or ignored an offer gets no new offers for this long. */
const AVOID_MS = 10_000;
/** An accepted cluster is not offered again for this long, while the new owner's record propagates. */
const SETTLE_MS = 10_000;
/**
 * Hop limit that stops forwarding loops. It is twice the longest normal path, between local hubs of different regions.
 */
export const MAX_HOPS = 6;
/** Maximum clusters in outstanding offers. */
const MAX_PENDING = 200;
/** Beyond this number, an accepted cluster may be offered twice, which is harmless. */
const MAX_ARRIVING = 2 * MAX_PENDING;

export class Assignments {
  readonly #self: HubIdentity;
  readonly #directory: HubDirectory;
  readonly #metrics: Metrics;
  readonly #relay: Relayed | undefined;
  readonly #offers = new Map<number, Offer>();
  /** The clusters that were offered, or accepted so recently that the new owner's record may not have arrived. */
  readonly #pending = new Map<ClusterId, Pending>();
  /** Until when the record of each declared cluster that was accepted is expected. These take no room. */
  readonly #arriving = new BoundedMap<ClusterId, Millis>(MAX_ARRIVING);
  readonly #avoided = new Map<HubId, Millis>();
  #assignment = 0;

  constructor(self: HubIdentity, directory: HubDirectory, metrics: Metrics, relay?: Relayed) {
    this.#relay = relay;
    this.#self = self;
    this.#directory = directory;
    this.#metrics = metrics;
  }

  /** How many more clusters may be offered now. */
  get room(): number {
    return Math.max(0, MAX_PENDING - this.#pending.size);
  }

  isPending(id: ClusterId): boolean {
    return this.#pending.has(id);
  }

  /** An acceptance can overtake the new record, which travels by gossip. */
  isArriving(id: ClusterId, now: Millis): boolean {
    return (this.#arriving.get(id) ?? 0) > now;
  }

  avoids(hub: HubId, now: Millis): boolean {
    return this.avoidsUntil(hub) > now;
  }

  /** Returns when `hub` may receive offers again. */
  avoidsUntil(hub: HubId): Millis {
    return this.#avoided.get(hub) ?? 0;
  }

  /** Number of clusters offered to `hub` that its published count may not include yet. */
  promisedTo(hub: HubId): number {
    let promised = 0;
    for (const { to } of this.#pending.values()) if (to === hub) promised += 1;
    return promised;
  }

  offer(purpose: Assign["purpose"], to: HubId, records: readonly ClusterRecord[], ctx: Context): void {
    for (const clusters of batches(records)) {
      const assignment = ++this.#assignment;
      const message: Assign = { kind: "assign", assignment, from: this.#self.hubId, to, hops: 0, purpose, clusters };
      const clusterIds = clusters.map(({ clusterId }) => clusterId);
      for (const id of clusterIds) this.#pending.set(id, { to, until: Number.POSITIVE_INFINITY });
      this.#offers.set(assignment, { message, clusterIds, sentAt: ctx.now, tries: 1 });
      this.forward(message, ctx);
    }
  }

  /** Handles the answer to an offer and returns the accepted clusters. */
  answered(message: Assigned, now: Millis): readonly ClusterId[] {
    const offer = this.#offers.get(message.assignment);
    if (offer?.message.to !== message.from) return [];
    this.#close(message.assignment, offer);
    const offered = new Set(offer.clusterIds);
    const taken = message.taken.filter((id) => offered.has(id));
    const isHandedBack = offer.message.purpose === "hand-back";
    // Thousands of declared clusters cannot wait for each other, and a repeated offer goes to the same hub.
    if (offer.message.purpose !== "declaration")
      for (const id of taken) this.#pending.set(id, { to: message.from, until: now + SETTLE_MS, isHandedBack });
    else for (const id of taken) this.#arriving.set(id, now + RETRY_MS);
    if (message.refused.length > 0) this.#avoided.set(message.from, now + AVOID_MS);
    return taken;
  }

  /** Ends the wait for the clusters whose new record has arrived. They would count twice. */
  settle(hasArrived: (id: ClusterId, pending: Pending) => boolean): void {
    for (const [id, pending] of this.#pending) if (hasArrived(id, pending)) this.#pending.delete(id);
  }

  /** Sends the message to the next hop. Without a link or a relay, it dials a link for the sender's retry. */
  forward(message: Assign | Assigned, ctx: Context): void {
    const hop = this.nextHop(message.to);
    if (hop === null || message.hops >= MAX_HOPS) {
      this.#metrics.count("registry_assignments_undeliverable_total");
      return;
    }
    if (!this.#relay?.(hop, message, ctx) && !ctx.send(hop, message)) ctx.dial(hop);
  }

  /** The next hop is the target if it shares a group with us, otherwise its coordinator, otherwise our coordinator. */
  nextHop(to: HubId): HubId | null {
    const directory = this.#directory;
    if (directory.isMember(to)) return to;
    const parent = directory.view(to)?.parent ?? null;
    const theirs = parent === null ? null : (directory.coordinatorOf(parent)?.hubId ?? null);
    if (theirs !== null && theirs !== this.#self.hubId && directory.isMember(theirs)) return theirs;
    if (parent !== null && directory.isMember(parent) && theirs === null) return null;
    const { parent: own } = this.#self;
    const ours = own === null ? null : (directory.coordinatorOf(own)?.hubId ?? null);
    return ours === this.#self.hubId ? null : ours;
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const { sentAt } of this.#offers.values()) next = Math.min(next, sentAt + RETRY_MS);
    for (const { until } of this.#pending.values()) next = Math.min(next, until);
    for (const until of this.#avoided.values()) next = Math.min(next, until);
    return next;
  }

  tick(ctx: Context): void {
    const { now } = ctx;
    for (const [id, { until }] of this.#pending) if (until <= now) this.#pending.delete(id);
    for (const [hub, until] of this.#avoided) if (until <= now) this.#avoided.delete(hub);
    for (const [assignment, offer] of this.#offers) {
      if (offer.sentAt + RETRY_MS > now) continue;
      if (offer.tries >= MAX_TRIES) {
        this.#close(assignment, offer);
        this.#avoided.set(offer.message.to, now + AVOID_MS);
        continue;
      }
      offer.tries += 1;
      offer.sentAt = now;
      this.forward(offer.message, ctx);
    }
  }

  #close(assignment: number, offer: Offer): void {
    this.#offers.delete(assignment);
    for (const id of offer.clusterIds) this.#pending.delete(id);
  }
}

function* batches(records: readonly ClusterRecord[]): IterableIterator<ClusterRecord[]> {
  let batch: ClusterRecord[] = [];
  let bytes = 0;
  for (const record of records) {
    const size = recordSize(recordKeys.cluster(record.clusterId), record);
    if (size instanceof RangeError) throw size;
    if (batch.length === MAX_ASSIGNED || (batch.length > 0 && bytes + size > MAX_ASSIGNMENT_BYTES)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(record);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}
