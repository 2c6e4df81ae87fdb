/** Ties the attempts of one request to one epoch of a `single_active` service. */
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { EPOCH_HEADER } from "../../hub-core/services/active/lease.ts";
import { leaveTimer } from "../waits.ts";
import { CLOSE_EARLY_MS, type LeaseKeeper, type LeaseSource, type ValidLease } from "./lease-keeper.ts";

const WATCH_EVERY_MS: DurationMs = 100;
/** CGI and its descendants cannot tell an underscore from a hyphen. */
const LIKE_EPOCH_HEADER = /^x[-_]mpreg[-_]epoch$/;

export class Fence {
  readonly cluster: ClusterId;
  readonly #epoch: number;
  readonly #keeper: LeaseKeeper;
  readonly #source: LeaseSource;
  readonly #watchSteps: () => void;
  /** When the timer of each watch is due. */
  readonly #dueAt = new Map<() => void, Millis>();
  readonly #deferred: (() => void)[] = [];
  #isPlanned: boolean;
  #hasEnded = false;

  constructor(source: LeaseSource, { keeper, cluster_id, epoch, is_planned = false }: ValidLease) {
    this.cluster = cluster_id;
    this.#epoch = epoch;
    this.#keeper = keeper;
    this.#source = source;
    this.#watchSteps = keeper.clock.stepWatch();
    this.#isPlanned = is_planned;
  }

  /** A fence that has been seen closed stays closed, also if its epoch gets a lease again. */
  get isOpen(): boolean {
    return this.#leftMs() > 0;
  }

  /** True if the lease ends because of a planned change. */
  get isPlanned(): boolean {
    return this.#isPlanned;
  }

  /** Sets the epoch, and removes what a client may have sent in its place. */
  stamp(headers: Pick<Headers, "delete" | "set"> & { keys(): Iterable<string> }): void {
    for (const name of [...headers.keys()]) if (LIKE_EPOCH_HEADER.test(name)) headers.delete(name);
    headers.set(EPOCH_HEADER, String(this.#epoch));
  }

  /** Renews the lease, and calls `close` when it ends, but not before `graceMs`. Returns a function that stops both. */
  watch(close: () => void, graceMs: DurationMs = 0): () => void {
    let timer: ReturnType<typeof setTimeout>;
    const arm = (afterMs: DurationMs): void => {
      this.#dueAt.set(tick, Date.now() + Math.floor(afterMs));
      timer = setTimeout(tick, afterMs);
    };
    const forget = (): void => {
      this.#dueAt.delete(tick);
      if (this.#deferred.length > 0) void leaveTimer().then(() => this.#runDeferred());
    };
    const tick = (): void => {
      forget();
      const leftMs = this.#leftMs();
      this.#keeper.renew(this.#source);
      if (leftMs > 0) arm(Math.min(leftMs, WATCH_EVERY_MS));
      else close();
    };
    arm(Math.max(graceMs, Math.min(this.#leftMs(), WATCH_EVERY_MS)));
    return () => {
      clearTimeout(timer);
      forget();
    };
  }

  /**
   * Calls `act` once `isOpen` can be trusted, which is usually at once. After a pause, a watch's overdue timer keeps the
   * request's clock in the past, where an expired lease still looks valid. Calls keep their order.
   */
  whenCurrent(act: () => void): void {
    if (this.#deferred.length > 0 || this.#isOverdue) this.#deferred.push(act);
    else act();
  }

  /** Call this immediately before an attempt leaves. */
  async mayLeave(): Promise<boolean> {
    await new Promise<void>((resolve) => this.whenCurrent(resolve));
    return this.isOpen;
  }

  get #isOverdue(): boolean {
    return [...this.#dueAt.values()].some((at) => at <= Date.now());
  }

  #runDeferred(): void {
    // One that throws must not lose the others, such as the closing of a socket.
    if (!this.#isOverdue) for (const act of this.#deferred.splice(0)) queueMicrotask(act);
  }

  #leftMs(): DurationMs {
    if (this.#hasEnded) return 0;
    this.#watchSteps();
    const lease = this.#keeper.of(this.#source);
    const isOurs = lease?.epoch === this.#epoch && lease.cluster_id === this.cluster;
    const leftMs = isOurs ? lease.valid_ms - CLOSE_EARLY_MS : 0;
    if (isOurs) this.#isPlanned = lease.is_planned ?? false;
    this.#hasEnded = leftMs <= 0;
    return leftMs;
  }
}
