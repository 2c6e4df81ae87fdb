/** One hub of the simulated world: its process (or the lack of one), its storage, its clock and its troubles. */

import type { CheckQueue } from "../../durable-objects/checks/check-queue.ts";
import type { HubConfig } from "../../hub-core/base/config/hub-config.ts";
import { ClockWatch } from "../../hub-core/base/time/clock-watch.ts";
import type { HubIdentity, Millis } from "../../hub-core/base/types.ts";
import type { HubEvent, LinkId, TimerName } from "../../hub-core/hub/contract.ts";
import { Disk } from "./disk.ts";
import { HubProcessor } from "./hub-processor.ts";
import type { Machine } from "./machine.ts";
import type { End } from "./network/connection.ts";
import type { Shell } from "./shell.ts";
import { Storage } from "./storage.ts";

/** Where in the execution of a step's effects the process dies. */
export type CrashPoint =
  | { readonly kind: "before-persist" }
  | { readonly kind: "after-persist" }
  | { readonly kind: "after-sends"; readonly sends: number };

/** `process`: the sockets close and dials are refused. `silent`: the machine is gone, nothing is ever answered. */
export type DeathKind = "process" | "silent";

export class SimHub {
  readonly index: number;
  readonly identity: HubIdentity;
  config: HubConfig;
  readonly storage = new Storage();
  readonly disk = new Disk();
  readonly processor = new HubProcessor();
  /** Null while the process is dead. */
  machine: Machine | null = null;
  /** Counts starts: what was scheduled for an earlier run is void. */
  run = 0;
  /** This hub's clock less the world's. */
  skewMs = 0;
  /** How wrong its clock is beyond that, until the fault ends. */
  steppedMs = 0;
  frozenUntil: Millis = 0;
  /** End of the last pause that was within the tolerance. */
  pausedUntil: Millis = 0;
  /** Events that arrived while frozen, in order. */
  readonly inbox: HubEvent[] = [];
  readonly timers = new Map<TimerName, { readonly token: number; readonly at: Millis; readonly order: number }>();
  /** Set while a fault runs the timers on a model of the platform. */
  ownTimers: { set(timer: TimerName, at: Millis, token: number): void; eventHandled(): void } | null = null;
  /** The health check queue of the current process. */
  checks: CheckQueue | null = null;
  shell: Shell | null = null;
  readonly ends = new Map<LinkId, End>();
  /** Extra time before each event is handled. */
  slowMs = 0;
  crashPoint: CrashPoint | null = null;
  death: { readonly at: Millis; readonly kind: DeathKind } | null = null;
  protocolVersion: number | null = null;
  /** Number of active faults on this hub that exceed what the guarantees cover. */
  #troubles = 0;
  #calmSince: Millis = 0;
  /** The time of this hub's last step by its own clock: `now` never goes back within a run. */
  lastStepAt: Millis = 0;
  /** The supervisor's view of the clock. */
  clockWatch = new ClockWatch();
  timersThisInstant = 0;

  constructor(index: number, identity: HubIdentity, config: HubConfig) {
    this.index = index;
    this.identity = identity;
    this.config = config;
  }

  get id(): string {
    return this.identity.hubId;
  }

  get alive(): boolean {
    return this.machine !== null;
  }

  /** When the last fault beyond the guarantees ended, or Infinity while one is active. */
  get calmSince(): Millis {
    return this.#troubles > 0 ? Number.POSITIVE_INFINITY : this.#calmSince;
  }

  trouble(): void {
    this.#troubles += 1;
  }

  relieve(now: Millis): void {
    if (this.#troubles === 0) throw new Error(`${this.id} was relieved of no trouble`);
    this.#troubles -= 1;
    this.#calmSince = now;
  }
}
