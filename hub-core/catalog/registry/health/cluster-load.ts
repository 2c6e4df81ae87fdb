/** Tracks the load reported in a cluster's heartbeats and decides when a change is worth publishing. */
import type { DurationMs, Millis } from "../../../base/types.ts";
import { type ClusterRecord, loadAsCarried } from "../../../base/wire/catalog.ts";
import { LEAST_DEMAND, OVERFLOW_UP_TO, OWN_UP_TO, partKept } from "../../view/fullness.ts";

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

export class ClusterLoad {
  #load: number;
  #inFlight: number;
  readonly #full: SaturationDelay;
  readonly #services: readonly {
    readonly name: string;
    load: number;
    readonly full: SaturationDelay;
    readonly demand: Demand;
  }[];

  constructor({ load, inFlight, services }: Loads, now: Millis) {
    this.#load = load;
    this.#inFlight = inFlight;
    this.#full = new SaturationDelay(load, now);
    this.#services = services.map((service) => ({
      name: service.name,
      load: service.load,
      full: new SaturationDelay(service.load, now),
      demand: new Demand(service.demand, now),
    }));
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
    for (const service of this.#services) {
      const reported = reportOn(service.name, report).load;
      if (reported !== undefined) service.load = service.full.filter(reported, now);
    }
  }

  /**
   * Updates the demand estimates. `serves` is true if the cluster gets its full traffic. `hasOverflow` reports whether
   * a service has spilled traffic.
   */
  passTime(serves: boolean, hasOverflow: (service: string) => boolean, now: Millis): void {
    for (const { name, load, demand } of this.#services) {
      if (serves) demand.observe(Math.max(load, this.#load), hasOverflow(name), now);
      else demand.pause(now);
    }
  }

  /** Returns `record` with the current loads, rounded as on the wire. */
  over(record: ClusterRecord): ClusterRecord {
    const services = record.services.map((service, i) => {
      const { load = 0, demand } = this.#services[i] ?? {};
      return { ...service, load: loadAsCarried(load), demand: loadAsCarried(demand?.value ?? 0) };
    });
    return { ...record, load: loadAsCarried(this.#load), inFlight: this.#inFlight, services };
  }

  /** True if load or demand has changed too much to wait for the periodic refresh. */
  hasMoved(published: ClusterRecord): boolean {
    const farAsked = (was: number, is: number) => Math.abs(was - is) >= DEMAND_STEP;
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
      return load(service.load, now?.load ?? 0) || demand(service.demand, now?.demand.value ?? 0);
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
export const NEARLY_FULL = 0.99;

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

// Estimates a service's demand as a multiple of its capacity: its load plus the traffic that it spilled. The owner
// publishes this slowly changing figure for all edges to use. With load alone, all edges would leave a busy cluster at
// once and return together.

/** Normal smoothing time constant, which filters out fluctuations of a few seconds. */
const DEMAND_CALM_MS: DurationMs = 30_000;
/** Shorter time constant under overload, so that spilling starts within seconds. */
const PRESSED_MS: DurationMs = 7_000;
/** Load saturates at 1 and hides further demand. This gain raises the estimate until the overload ends. */
const PRESSURE = 4;
/** Upper limit of the demand. At this value about two thirds of the clients are spilled. */
const MOST = 2.5;

export class Demand {
  #value: number;
  #at: Millis;

  constructor(value: number, now: Millis) {
    this.#value = value;
    this.#at = now;
  }

  get value(): number {
    return this.#value;
  }

  /**
   * Updates the estimate with the load since the last call. `withOverflow` means that the load may include traffic
   * spilled from other clusters, which does not count as demand.
   */
  observe(load: number, withOverflow: boolean, now: Millis): void {
    const span = Math.max(0, now - this.#at);
    this.#at = now;
    const pressure = 1 + PRESSURE * Math.max(0, load - OWN_UP_TO);
    const asked = Math.min(MOST, (load / partKept(this.#value)) * pressure);
    if (this.#value === 0) this.#value = withOverflow ? Math.min(asked, LEAST_DEMAND) : asked;
    const isPressed = asked > this.#value && asked > OVERFLOW_UP_TO;
    if (withOverflow && asked > this.#value && !isPressed) return;
    this.#value += (asked - this.#value) * (1 - Math.exp(-span / (isPressed ? PRESSED_MS : DEMAND_CALM_MS)));
  }

  /** Freezes the estimate while the cluster gets no traffic, because other clusters must carry that demand. */
  pause(now: Millis): void {
    this.#at = now;
  }
}
