/** Checks each service at its own pace, so that a slow one does not hold back the results of the others. */
import { steadyNow } from "../../client/steady-clock.ts";
import { UNHEALTHY_THRESHOLD } from "../../hub-core/base/checks/outcome.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { ServiceHosts } from "../../hub-core/services/declaration/service-hosts.ts";
import type { ClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { within } from "../../lib/waits.ts";
import { type Probe, ServiceProber } from "./probe.ts";
import { PAUSE_MS, withoutPause } from "./process-pause.ts";

/** As at a hub, a doubtful result is checked again after this time. */
const RETRY_MS: DurationMs = 1_000;
/** Results within this time share a heartbeat. */
const GATHER_MS: DurationMs = 100;
/** The wait for a new result if the last one may be outdated. */
const FRESH_MS: DurationMs = 2_000;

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
  #entries: readonly Entry[] = [];
  #readAt = Number.NEGATIVE_INFINITY;
  #hasUnread = false;
  #wake = (): void => undefined;

  constructor(file: ClusterFile) {
    this.#file = file;
    this.reset();
  }

  /** Drops all results and awaited answers. Each service must then pass again to be healthy. */
  reset(): void {
    for (const { prober } of this.#entries) prober.close();
    const rules = { threshold: () => this.threshold, onLateAnswer: () => this.#gotResult() };
    this.#entries = this.#file.services.map((service) => ({
      prober: new ServiceProber(service, this.#file, rules),
      ownIntervalMs: service.check?.interval_ms,
      dueAt: 0,
      running: null,
      first: null,
    }));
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
    const entries = this.#entries;
    await withoutPause(() => this.#gather(entries, round, hosts));
    this.#readAt = steadyNow();
    if (round === "scheduled") this.#hasUnread = false;
    return entries.map(({ prober }) => prober.probe);
  }

  /** Starts the checks of the round, and waits for the results that it needs. */
  async #gather(entries: readonly Entry[], round: Round, hosts: ServiceHosts | undefined): Promise<void> {
    const now = steadyNow();
    for (const entry of entries) {
      const keepsPace = round === "scheduled" || (round === "due" && entry.ownIntervalMs !== undefined);
      if (!keepsPace || now >= entry.dueAt) entry.running ??= this.#run(entry, hosts);
      entry.first ??= entry.running;
    }
    // Results from before a pause of this process must not vouch for a service (REG-145).
    const isCurrent = round === "scheduled" && now - this.#readAt <= this.#file.intervalMs + PAUSE_MS;
    const waitMs = round === "complete" ? Infinity : isCurrent ? GATHER_MS : FRESH_MS;
    await within(waitMs, Promise.all(entries.map(({ running }) => running)));
    await Promise.all(entries.map(({ first }) => first));
  }

  async #run(entry: Entry, hosts: ServiceHosts | undefined): Promise<void> {
    let startedAt = 0;
    await withoutPause(() => {
      startedAt = steadyNow();
      return entry.prober.run(hosts);
    });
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
