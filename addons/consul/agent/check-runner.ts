/** The timers of one check. */
import { type Check, type Probe, SHORTEST_DEREGISTER_MS } from "../formats/index.ts";
import { type Result, runProbe } from "./run-probe.ts";

export interface CheckListener {
  onResult(result: Result): void;
  /** The check has been critical for its `DeregisterCriticalServiceAfter`. */
  onAbandoned(): void;
}

export class CheckRunner {
  readonly #listener: CheckListener;
  #check: Check | null = null;
  /** Results in a row. As in Consul, the first result of a check takes effect at once. */
  #successes = Number.POSITIVE_INFINITY;
  #failures = Number.POSITIVE_INFINITY;
  #next: NodeJS.Timeout | undefined;
  #abandon: NodeJS.Timeout | undefined;

  constructor(listener: CheckListener) {
    this.#listener = listener;
  }

  /** Updates the timers to match `check`. Call it whenever the check's definition or status changes. */
  follow(check: Check, isRenewed: boolean): void {
    const { ttlMs, probe, status, deregisterAfterMs } = check;
    const isRedefined = this.#check?.ttlMs !== ttlMs || this.#check?.probe !== probe;
    this.#check = check;
    if (isRedefined || isRenewed) {
      clearTimeout(this.#next);
      if (ttlMs)
        this.#next = setTimeout(() => this.#listener.onResult({ status: "critical", output: "TTL expired" }), ttlMs);
      void this.#probe();
    }
    if (status === "critical" && deregisterAfterMs) {
      this.#abandon ??= setTimeout(
        () => this.#listener.onAbandoned(),
        Math.max(SHORTEST_DEREGISTER_MS, deregisterAfterMs),
      );
    } else {
      clearTimeout(this.#abandon);
      this.#abandon = undefined;
    }
  }

  stop(): void {
    this.#check = null;
    clearTimeout(this.#next);
    clearTimeout(this.#abandon);
  }

  async #probe(): Promise<void> {
    const probe = this.#check?.probe;
    if (probe === undefined) return;
    const result = await runProbe(probe);
    if (this.#check?.probe !== probe) return;
    this.#next = setTimeout(() => this.#probe(), probe.intervalMs);
    const status = this.#statusAfter(result, probe);
    if (status !== null) this.#listener.onResult({ ...result, status });
  }

  /** Null while the check keeps its status. A warning counts as a success. */
  #statusAfter({ status }: Result, { thresholds }: Probe): Result["status"] | null {
    const hasFailed = status === "critical";
    this.#successes = hasFailed ? 0 : this.#successes + 1;
    this.#failures = hasFailed ? this.#failures + 1 : 0;
    if (thresholds === undefined) return status;
    if (!hasFailed) return this.#successes >= thresholds.passing ? status : null;
    if (this.#failures >= thresholds.critical) return "critical";
    // A failure must not put a critical service back into traffic.
    return this.#failures >= thresholds.warning && this.#check?.status !== "critical" ? "warning" : null;
  }
}
