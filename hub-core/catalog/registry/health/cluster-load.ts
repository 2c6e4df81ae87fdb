/** Tracks the load reported in a cluster's heartbeats and decides when a change is worth publishing. */
import { NEARLY_FULL } from "../../../base/load/nearly-full.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import { type ClusterRecord, loadAsCarried } from "../../../base/wire/catalog.ts";
import { LEAST_DEMAND, OVERFLOW_UP_TO, OWN_UP_TO } from "../../view/fullness.ts";
import { demandAfter, MOST_WHILE_AWAY, type Signal } from "./demand.ts";

export interface HeartbeatReport {
  readonly load?: number | undefined;
  readonly inFlight?: number | undefined;
  readonly services?: Readonly<Record<string, ServiceReport>> | undefined;
  readonly failingEndpoints?: readonly string[] | undefined;
}

type ServiceReport = { readonly load?: number | undefined; readonly healthy?: boolean | undefined };

export function reportOn(name: string, { services = {} }: HeartbeatReport): ServiceReport {
  return (Object.hasOwn(services, name) && services[name]) || {};
}

type Loads = Pick<ClusterRecord, "load" | "inFlight" | "services">;

/** A smaller change of load waits for the periodic refresh. */
const LOAD_STEP = 0.1;
/** Demand is published in finer steps than load, because spilling depends on it. */
const DEMAND_STEP = 0.04;
/** Resolution of loads on the wire. */
const LEAST_STEP = 0.01;
/** Clients are spread by free capacity. A change below this part of it moves few clients, and cannot cause a spill. */
const MINOR_PART = 0.1;
/** An agent's default interval. A demand that causes spilling follows an unchanged load at this pace too. */
const SAMPLE_MS: DurationMs = 2_000;
/** The queue that is assumed at a full service which may not show all of it, as a multiple of its capacity. */
const UNSEEN_QUEUE = 1.25;
const NEAR_LONGEST = 0.75;

interface ServiceLoad {
  readonly name: string;
  readonly capacity: number | null;
  readonly full: SaturationDelay;
  load: number;
  demand: number;
  /** Null while the cluster lacks some of its clients. Its demand then stays, because others must carry it. */
  signal: Signal | null;
}

export class ClusterLoad {
  #load: number;
  #inFlight: number;
  /** False while heartbeats have only `in_flight`, from which the load then follows. */
  #isLoadStated: boolean;
  #mostQueued = 0;
  #sampledAt: Millis;
  readonly #full: SaturationDelay;
  readonly #services: readonly ServiceLoad[];

  constructor({ load, inFlight, services }: Loads, now: Millis) {
    this.#load = load;
    this.#inFlight = inFlight;
    this.#isLoadStated = load >= 1;
    this.#sampledAt = now;
    this.#full = new SaturationDelay(load, now);
    this.#services = services.map(({ name, capacity, load, demand }) => {
      return { name, capacity, load, demand, full: new SaturationDelay(load, now), signal: null };
    });
  }

  /** Notes which services were busy before a restart. */
  recall(stored: Loads, now: Millis): void {
    const note = (full: SaturationDelay, load = 0): number => full.filter(load < 1 ? load : 0, now);
    note(this.#full, stored.load);
    for (const [i, { full }] of this.#services.entries()) note(full, stored.services[i]?.load);
  }

  report(report: HeartbeatReport, now: Millis): void {
    const { load, inFlight } = report;
    if (load !== undefined) this.#load = this.#full.filter(load, now);
    this.#inFlight = inFlight ?? this.#inFlight;
    let capacity = 0;
    for (const service of this.#services) {
      const reported = reportOn(service.name, report).load;
      if (reported !== undefined) service.load = service.full.filter(reported, now);
      this.#isLoadStated ||= (reported ?? load) !== undefined;
      capacity += service.capacity ?? Number.POSITIVE_INFINITY;
    }
    if (!this.#isLoadStated && inFlight !== undefined && capacity > 0)
      this.#load = Math.min(NEARLY_FULL, inFlight / capacity);
  }

  /** When `passTime` is due without a heartbeat. Agents are silent while their load stays the same. */
  get wakeAt(): Millis {
    const isMoving = ({ demand, signal }: ServiceLoad): boolean =>
      signal !== null &&
      Math.max(demand, signal.busy) > OWN_UP_TO &&
      Math.abs(demandAfter(demand, signal, SAMPLE_MS) - demand) >= LEAST_STEP;
    return this.#services.some(isMoving) ? this.#sampledAt + SAMPLE_MS : Number.POSITIVE_INFINITY;
  }

  /**
   * Updates the demands. `serves` is true if the cluster gets its full traffic. `hasOverflow` reports whether a service
   * has spilled traffic.
   */
  passTime(serves: boolean, hasOverflow: (service: string) => boolean, now: Millis): void {
    const spanMs = Math.max(0, now - this.#sampledAt);
    const queue = this.#queue();
    this.#sampledAt = now;
    for (const service of this.#services) {
      const before = service.signal;
      const busy = Math.max(service.load, this.#load);
      service.signal =
        serves && (busy < 1 || service.capacity === null)
          ? { busy, queue: busy >= NEARLY_FULL ? queue : 0, mayHaveGuests: hasOverflow(service.name) }
          : null;
      if (!service.signal) {
        service.demand = Math.min(service.demand, MOST_WHILE_AWAY);
        continue;
      }
      // One reading after a long silence must not stand for all that time.
      const silentMs = Math.max(0, spanMs - SAMPLE_MS);
      const demand =
        service.demand === 0
          ? Math.min(busy, service.signal.mayHaveGuests ? LEAST_DEMAND : OWN_UP_TO)
          : demandAfter(service.demand, before ?? { ...service.signal, queue: 0 }, silentMs);
      service.demand = demandAfter(demand, service.signal, spanMs - silentMs);
    }
  }

  /** Heartbeats count the open requests of all services. The full ones have those that no other's load explains. */
  #queue(): number {
    let inFlight = this.#inFlight;
    let ofFull = 0;
    for (const { load, capacity } of this.#services) {
      if (capacity === null) return UNSEEN_QUEUE;
      if (Math.max(load, this.#load) >= NEARLY_FULL) ofFull += capacity;
      else inFlight -= load * capacity;
    }
    const queued = ofFull > 0 ? Math.round(inFlight - ofFull) : -1;
    if (queued < 0) return UNSEEN_QUEUE;
    this.#mostQueued = Math.max(this.#mostQueued, queued);
    // Beyond its longest queue, a server may refuse requests or fail to count them. An agent may also report a load
    // of 1, and then stay silent while the queue grows.
    const mayHideMore = queued >= NEAR_LONGEST * this.#mostQueued || this.#full.isRunning;
    return Math.max(queued / ofFull, mayHideMore ? UNSEEN_QUEUE : 0);
  }

  /** Returns `record` with the current loads, rounded as on the wire. */
  over(record: ClusterRecord): ClusterRecord {
    const services = record.services.map((service, i) => {
      const { load = 0, demand = 0 } = this.#services[i] ?? {};
      return { ...service, load: loadAsCarried(load), demand: loadAsCarried(demand) };
    });
    return { ...record, load: loadAsCarried(this.#load), inFlight: this.#inFlight, services };
  }

  /** True if load or demand has changed too much to wait for the periodic refresh. */
  hasMoved(published: ClusterRecord): boolean {
    const farAsked = (was: number, is: number) => Math.abs(was - is) >= DEMAND_STEP * Math.max(1, was);
    return this.#differs(published, isLoadStep, farAsked);
  }

  /**
   * True if a load has reached 1 since the last publication. That must be published at once, because it stops new
   * clients (REG-91).
   */
  hasBecomeFull(published: ClusterRecord): boolean {
    const filled: Differs = (was, is) => was < 1 && is >= 1;
    return this.#differs(published, filled, () => false);
  }

  /** False if routing would hardly notice the unpublished changes. It never reads the number of requests in flight. */
  affectsRouting(published: ClusterRecord): boolean {
    const matters: Differs = (was, is) =>
      Math.abs(was - is) >= Math.max(LEAST_STEP, MINOR_PART * (OVERFLOW_UP_TO - Math.max(was, is)));
    return this.#differs(published, matters, matters);
  }

  isUnpublished(published: ClusterRecord): boolean {
    const differs = (was: number, is: number) => Math.abs(was - is) >= LEAST_STEP;
    return published.inFlight !== this.#inFlight || this.#differs(published, differs, differs);
  }

  #differs(published: ClusterRecord, load: Differs, demand: Differs): boolean {
    if (load(published.load, this.#load)) return true;
    return published.services.some((service, i) => {
      const now = this.#services[i];
      return load(service.load, now?.load ?? 0) || demand(service.demand, now?.demand ?? 0);
    });
  }
}

type Differs = (was: number, is: number) => boolean;

export const isLoadStep: Differs = (was, is) => Math.abs(was - is) >= LOAD_STEP - 1e-9;

/**
 * If a cluster had at least this load in the minute before it became full, it is saturating rather than closing on
 * purpose.
 */
const BUSY = 0.5;
const CALM_MS: DurationMs = 60_000;
/** How long a saturated cluster spills its excess before it is published as full. */
const PATIENCE_MS: DurationMs = 30_000;

/**
 * Delays publishing a load of 1, which removes a cluster from routing. All its clients would flood the next cluster and
 * then return together. A busy cluster that fills up is first published as nearly full, so that it spills only the
 * excess.
 */
class SaturationDelay {
  #busyAt: Millis;
  #fullSince: Millis | null = null;

  /** A delay that may already be running does not start again, or repeated registrations would make it endless. */
  constructor(published: number, now: Millis) {
    this.#busyAt = published >= BUSY && published < NEARLY_FULL ? now : Number.NEGATIVE_INFINITY;
  }

  get isRunning(): boolean {
    return this.#fullSince !== null;
  }

  filter(load: number, now: Millis): number {
    if (load < 1) {
      if (load >= BUSY || this.#fullSince !== null) this.#busyAt = now;
      this.#fullSince = null;
      return Math.min(load, NEARLY_FULL);
    }
    this.#fullSince ??= now;
    const isClosing = this.#fullSince - this.#busyAt >= CALM_MS;
    return isClosing || now - this.#fullSince >= PATIENCE_MS ? load : NEARLY_FULL;
  }
}
