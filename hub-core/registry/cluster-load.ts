/** How busy a cluster is, as its heartbeats say, and what of it the others are told. */
import { LEAST_DEMAND, OVERFLOW_UP_TO, OWN_UP_TO, partKept } from "../common/fullness.ts";
import type { DurationMs, Millis } from "../common/types.ts";
import { type ClusterRecord, loadAsCarried } from "../wire/catalog.ts";

export interface LoadReport {
  readonly load?: number | undefined;
  readonly inFlight?: number | undefined;
  readonly services?: Readonly<Record<string, { readonly load?: number | undefined }>> | undefined;
}

type Loads = Pick<ClusterRecord, "load" | "inFlight" | "services">;

/** A smaller change of load waits for the periodic refresh. */
const LOAD_STEP = 0.1;
/** Of what is asked of it: every bit of room counts. */
const DEMAND_STEP = 0.04;
/** Loads travel as hundredths: smaller differences are none. */
const LEAST_STEP = 0.01;

export class ClusterLoad {
  #load: number;
  #inFlight: number;
  readonly #full = new FullStop();
  readonly #services: readonly {
    readonly name: string;
    load: number;
    readonly full: FullStop;
    readonly demand: Demand;
  }[];

  constructor({ load, inFlight, services }: Loads, now: Millis) {
    this.#load = load;
    this.#inFlight = inFlight;
    this.#services = services.map((service) => ({
      name: service.name,
      load: service.load,
      full: new FullStop(),
      demand: new Demand(service.demand, now),
    }));
  }

  report({ load, inFlight, services = {} }: LoadReport, now: Millis): void {
    if (load !== undefined) this.#load = this.#full.told(load, now);
    this.#inFlight = inFlight ?? this.#inFlight;
    for (const service of this.#services) {
      const said = Object.hasOwn(services, service.name) ? services[service.name]?.load : undefined;
      if (said !== undefined) service.load = service.full.told(said, now);
    }
  }

  /** `serves`: clients are sent to it, all who would come. `hasStrangers`: of a service, by its name. */
  passTime(serves: boolean, hasOverflow: (service: string) => boolean, now: Millis): void {
    for (const { name, load, demand } of this.#services) {
      if (serves) demand.observe(Math.max(load, this.#load), hasOverflow(name), now);
      else demand.pause(now);
    }
  }

  /** As the others would be told it now. */
  over(record: ClusterRecord): ClusterRecord {
    const services = record.services.map((service, i) => {
      const { load = 0, demand } = this.#services[i] ?? {};
      return { ...service, load: loadAsCarried(load), demand: loadAsCarried(demand?.value ?? 0) };
    });
    return { ...record, load: loadAsCarried(this.#load), inFlight: this.#inFlight, services };
  }

  /** The change is too large to wait for the periodic refresh. */
  hasMoved(told: ClusterRecord): boolean {
    const far = (was: number, is: number) => Math.abs(was - is) >= LOAD_STEP - 1e-9;
    const farAsked = (was: number, is: number) => Math.abs(was - is) >= DEMAND_STEP;
    return this.#differs(told, far, farAsked);
  }

  /** A load of 1 stops new clients (REG-91), so it cannot wait for a batch. */
  hasBecomeFull(told: ClusterRecord): boolean {
    const filled: Differs = (was, is) => was < 1 && is >= 1;
    return this.#differs(told, filled, () => false);
  }

  isUntold(told: ClusterRecord): boolean {
    const differs = (was: number, is: number) => Math.abs(was - is) >= LEAST_STEP;
    return told.inFlight !== this.#inFlight || this.#differs(told, differs, differs);
  }

  #differs(told: ClusterRecord, load: Differs, demand: Differs): boolean {
    if (load(told.load, this.#load)) return true;
    return told.services.some((service, i) => {
      const now = this.#services[i];
      return load(service.load, now?.load ?? 0) || demand(service.demand, now?.demand.value ?? 0);
    });
  }
}

type Differs = (was: number, is: number) => boolean;

/** A cluster that carries this much, or did within the last minute, is filling up rather than closing. */
const BUSY = 0.5;
const CALM_MS: DurationMs = 60_000;
/** For so long it tries to pass clients on before nobody is sent there. */
const PATIENCE_MS: DurationMs = 30_000;
const NEARLY = 0.99;

/**
 * A load of 1 is a full stop: nobody is sent there. All at once they would fill the next, and return when this one is empty: so a busy cluster that
 * fills up is told as nearly full, and passes on as many as are too much.
 */
class FullStop {
  #busyAt: Millis = Number.NEGATIVE_INFINITY;
  #fullSince: Millis | null = null;

  told(load: number, now: Millis): number {
    if (load < 1) {
      if (load >= BUSY || this.#fullSince !== null) this.#busyAt = now;
      this.#fullSince = null;
      return Math.min(load, NEARLY);
    }
    this.#fullSince ??= now;
    const isClosing = this.#fullSince - this.#busyAt >= CALM_MS;
    return isClosing || now - this.#fullSince >= PATIENCE_MS ? load : NEARLY;
  }
}

// What clients ask of a service, in parts of its capacity: what it carries, and what it passed on because it was nearly full. It is
// measured where loads are heard, and told, so that all who decide go by one figure that changes slowly. By loads alone they would all
// leave a busy cluster at once, and all return when it is idle.

/** Of one's own clients: what comes and goes within seconds is chance. */
const DEMAND_CALM_MS: DurationMs = 30_000;
/** Too much is passed on within seconds. */
const PRESSED_MS: DurationMs = 7_000;
/** A load says no more than that all is taken; what is asked beyond that is found by steps. */
const PRESSURE = 4;
/** More is not told apart: two in three are passed on by then. */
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

  /** `load`: as it has been since the last time. `withStrangers`: more may come of clients that others passed on, and it is not what is asked of this one. */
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

  /** Nobody can ask for anything now: what was asked before is what others must carry. */
  pause(now: Millis): void {
    this.#at = now;
  }
}
