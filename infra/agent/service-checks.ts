/** Checks each service at its own pace, so that a slow one does not hold back the results of the others. */
import { steadyNow } from "../../client/steady-clock.ts";
import { UNHEALTHY_THRESHOLD } from "../../hub-core/base/checks/outcome.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { ServiceHosts } from "../../hub-core/services/declaration/service-hosts.ts";
import type { ClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { within } from "../../lib/waits.ts";
import { Listeners } from "./listeners.ts";
import { type Probe, ServiceProber } from "./probe.ts";

/** As at a hub, a doubtful result is checked again after this time. */
const RETRY_MS: DurationMs = 1_000;
/** Results within this time share a heartbeat. */
const GATHER_MS: DurationMs = 100;
/** The wait for a new result if the last one may be outdated. */
const FRESH_MS: DurationMs = 2_000;
/** A report that leaves after this part of the TTL may arrive too late. */
const SAFE_PART_OF_TTL = 0.9;

/**
 * - `scheduled`: checks the services whose interval has passed.
 * - `due`: also checks those that have no interval of their own.
 * - `all`: checks every service.
 * - `complete`: also waits for every result, however slow.
 */
export type Round = "scheduled" | "due" | "all" | "complete";

interface Entry {
  readonly prober: ServiceProber;
  readonly ownIntervalMs: DurationMs | undefined;
  dueAt: number;
  running: Promise<void> | null;
  first: Promise<void> | null;
}

export class ServiceChecks {
  /** The hub's `registry.unhealthy_threshold`. */
  threshold = UNHEALTHY_THRESHOLD;
  readonly #file: ClusterFile;
  /** Outlasts a reset, after which a dead endpoint would look like one that was never reached. */
  readonly #listeners = new Listeners(() => this.#gotResult());
  #entries: readonly Entry[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  #hasUnread = false;
  #wake = (): void => undefined;
  /** Heartbeats are at most half a TTL apart, so a shorter pause of this process lets no TTL run out. */
  readonly #pauseMs: DurationMs;
  /** Until this time, the hub keeps the cluster in use without a further report. */
  #keptUntil = 0;
  /** Runs while there are results. It tells a pause from a slow check, because it is late only after a pause. */
  #ticks: NodeJS.Timeout | undefined;
  #awakeAt = 0;
  #resumedAt = Number.NEGATIVE_INFINITY;

  constructor(file: ClusterFile) {
    this.#file = file;
    this.#pauseMs = (file.ttlMs ?? Infinity) / 3;
    this.reset();
  }

  /** Drops all results and awaited answers. Each service must then pass again to be healthy. */
  reset(): void {
    clearInterval(this.#ticks);
    this.#ticks = undefined;
    for (const { prober } of this.#entries) prober.close();
    const rules = { threshold: () => this.threshold, onLateAnswer: () => this.#gotResult() };
    this.#entries = this.#file.services.map((service) => ({
      prober: new ServiceProber(service, this.#file, rules, this.#listeners),
      ownIntervalMs: service.check?.interval_ms,
      dueAt: 0,
      running: null,
      first: null,
    }));
  }

  /** True if an endpoint without a check has refused every connection of this agent. Only a hub can judge it. */
  get hasUnreachedEndpoint(): boolean {
    return this.#listeners.hasUnreached;
  }

  /** Call when results leave for a hub. */
  noteReport(): void {
    this.#keptUntil = steadyNow() + SAFE_PART_OF_TTL * (this.#file.ttlMs ?? Infinity);
  }

  /** A drain sends no reports, and must not forget the requests in flight. */
  noteDrain(): void {
    this.#keptUntil = Infinity;
  }

  /** True if the results that were read at this time no longer count. */
  hasPausedSince(at: number): boolean {
    this.#noticePause();
    return this.#resumedAt >= at;
  }

  /**
   * Drops the results after a pause in which the TTL has run out. They could bring back a service that has died
   * meanwhile, and so could an answer that has waited in its socket (REG-145).
   */
  #noticePause(): void {
    const now = steadyNow();
    if (this.#ticks && now - this.#awakeAt >= this.#pauseMs && now >= this.#keptUntil) {
      this.reset();
      [this.#resumedAt, this.#readAt] = [now, Number.NEGATIVE_INFINITY];
      // Neither a hung service nor further pauses may keep the other services out of use.
      for (const entry of this.#entries) entry.first = Promise.resolve();
      this.noteReport();
    }
    this.#awakeAt = now;
  }

  /** Waits for a new result or a due check, at most for the agent's interval. Returns false if the signal has aborted. */
  async pause(signal: AbortSignal): Promise<boolean> {
    const waits = this.#entries.flatMap(({ running, dueAt }) => (running ? [] : [dueAt - steadyNow()]));
    const result = new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    if (!this.#hasUnread) await within(Math.min(this.#file.intervalMs, ...waits), result, signal);
    return !signal.aborted;
  }

  async read(round: Round, hosts?: ServiceHosts): Promise<readonly Probe[]> {
    this.#noticePause();
    if (this.#pauseMs < Infinity) this.#ticks ??= setInterval(() => this.#noticePause(), this.#pauseMs / 4).unref();
    const entries = this.#entries;
    const resumedAt = this.#resumedAt;
    const now = steadyNow();
    for (const entry of entries) {
      const keepsPace = round === "scheduled" || (round === "due" && entry.ownIntervalMs !== undefined);
      if (!keepsPace || now >= entry.dueAt) entry.running ??= this.#run(entry, now, hosts);
      entry.first ??= entry.running;
    }
    // Results that nobody has renewed, for example while the agent was connecting, must not vouch for a service.
    const isCurrent = round === "scheduled" && now - this.#readAt <= this.#file.intervalMs + FRESH_MS;
    const waitMs = round === "complete" ? Infinity : isCurrent ? GATHER_MS : FRESH_MS;
    await within(waitMs, Promise.all(entries.map(({ running }) => running)));
    await Promise.all(entries.map(({ first }) => first));
    this.#noticePause();
    if (this.#resumedAt !== resumedAt) return this.read(round, hosts);
    this.#readAt = steadyNow();
    if (round === "scheduled") this.#hasUnread = false;
    return entries.map(({ prober }) => prober.probe);
  }

  async #run(entry: Entry, startedAt: number, hosts: ServiceHosts | undefined): Promise<void> {
    await entry.prober.run(hosts);
    const intervalMs = entry.ownIntervalMs ?? this.#file.intervalMs;
    entry.dueAt = entry.prober.isInDoubt ? steadyNow() + Math.min(RETRY_MS, intervalMs) : startedAt + intervalMs;
    entry.running = null;
    this.#gotResult();
  }

  #gotResult(): void {
    this.#hasUnread = true;
    this.#wake();
  }
}
