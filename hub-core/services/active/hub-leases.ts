/**
 * The leases of a member of the global group. It renews them with a linearizable read at a steady pace, and answers
 * edges from what remains. The leader's load is therefore the same for any number of edges.
 */
import type { ReplyContext } from "../../base/machine/outbox.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { Beat } from "../../base/time/beat.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { Host } from "../../hub/feature.ts";
import type { DecisionStore } from "./decision-store.ts";
import { type Lease, LeaseHolder, type Leases, type LeaseTicket, type ServiceName } from "./lease.ts";
import { renewMsFor, timingOf } from "./timing.ts";

export class HubLeases {
  readonly #hub: Pick<Host, "config">;
  readonly #store: DecisionStore;
  readonly #services: () => ReadonlyMap<string, ServiceName>;
  readonly #holder = new LeaseHolder();
  #clock: Millis = 0;
  #renewAt: Millis = Number.POSITIVE_INFINITY;
  /** The decisions and services at the last renewal. */
  #renewedFor: readonly unknown[] = [];
  /** The latest read that a quorum has confirmed. This hub has every decision that was committed before it. */
  #confirmed: LeaseTicket | null = null;
  /** Until this time, the hub counts as being in contact with a quorum. */
  #confirmedUntil: Millis = 0;
  #lacksQuorum = false;
  /** The time of the last confirmed read, or of the first attempt. */
  #contactAt: Millis | null = null;
  /** When this hub last reached a quorum after a gap that an election does not explain. */
  resumedAt: Millis = 0;

  constructor(hub: Pick<Host, "config">, store: DecisionStore, services: () => ReadonlyMap<string, ServiceName>) {
    this.#hub = hub;
    this.#store = store;
    this.#services = services;
  }

  /** Takes the runner's clock, because the hub's own time stands still after a step back, and would extend leases. */
  setClock(now: Millis): void {
    this.#clock = now;
    this.#holder.ticket(now);
  }

  /** True from the failure of a read after the last lease has ended, until a read succeeds. */
  get lacksQuorum(): boolean {
    return this.#lacksQuorum;
  }

  nextDeadline(): Millis {
    return this.#renewAt;
  }

  review({ now }: ReplyContext): void {
    const services = this.#services();
    if (services.size === 0) {
      this.#renewAt = Number.POSITIVE_INFINITY;
      this.#lacksQuorum = false;
      this.#contactAt = null;
      return;
    }
    const inputs = [services, this.#store.all];
    if (now < this.#renewAt && inputs.every((each, i) => each === this.#renewedFor[i])) return;
    this.#renewedFor = inputs;
    // Any further change is committed after the last read began, so a new cluster need not wait for another read.
    this.#takeLeases();
    const leaseMs = this.#shortestMs;
    const beat = new Beat(this.#hub.config.network.restMs);
    this.#renewAt = beat.rests ? beat.upTo(now + leaseMs / 3, now) : now + renewMsFor(leaseMs);
    const ticket = this.#holder.ticket(this.#clock);
    this.#contactAt ??= now;
    this.#store.confirm(leaseMs, now, (reply, later) => {
      this.#lacksQuorum = !reply.ok && later.now >= this.#confirmedUntil;
      if (!reply.ok) return;
      if (later.now - (this.#contactAt ?? now) > 2 * leaseMs) this.resumedAt = later.now;
      this.#contactAt = later.now;
      this.#confirmedUntil = Math.max(this.#confirmedUntil, now + leaseMs);
      if (ticket.askedAt >= (this.#confirmed ?? ticket).askedAt) this.#confirmed = ticket;
      this.#takeLeases();
    });
  }

  /** After a pause on Cloudflare, an overdue timer can hold the hub's clock at a time before the question was asked. */
  answer(now: Millis, askedAt: Millis = this.#clock): Reply<Leases> {
    const lagMs = Math.max(0, askedAt - this.#clock);
    const leases = Array.from(this.#services().values(), (name) => this.#remainderOf(name, lagMs));
    if (leases.length === 0 || now < this.#confirmedUntil)
      return answered({ leases, renew_ms: renewMsFor(this.#shortestMs) });
    const detail = `This hub has no contact with a quorum of the group global, so it cannot know which clusters are active.`;
    return refused(503, "no_quorum", detail, { group: GLOBAL_GROUP });
  }

  #takeLeases(): void {
    const leases = [...this.#services().values()].flatMap(({ namespace, service }) => {
      const { cluster_id, epoch, lease_ms, change } = this.#store.of({ namespace, service }).decision;
      return change ? [] : [{ namespace, service, cluster_id, epoch, valid_ms: lease_ms, is_changing: false }];
    });
    if (this.#confirmed) this.#holder.take(leases, this.#confirmed, this.#clock);
  }

  #remainderOf({ namespace, service }: ServiceName, lagMs: DurationMs): Lease {
    const { epoch, change } = this.#store.of({ namespace, service }).decision;
    const held = this.#holder.of(namespace, service, this.#clock);
    const valid_ms = Math.max(0, (held?.valid_ms ?? 0) - lagMs);
    const lease =
      held && valid_ms > 0 ? { ...held, valid_ms } : { namespace, service, cluster_id: null, epoch, valid_ms };
    // After a failed promotion, visitors would wait in vain. Without a change, the next renewal is on its way.
    const is_changing = change ? change.error === null : epoch > 0 && lease.valid_ms === 0;
    return { ...lease, is_changing, is_planned: change?.is_automatic === false };
  }

  /** A decision keeps the lease of an earlier profile until the leader replaces it. */
  get #shortestMs(): DurationMs {
    const decided = Array.from(this.#services().values(), (name) => this.#store.of(name).decision.lease_ms);
    return Math.min(timingOf(this.#hub.config).leaseMs, ...decided.filter((leaseMs) => leaseMs > 0));
  }
}
