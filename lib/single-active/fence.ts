/** Ties the attempts of one request to one epoch of a `single_active` service. */
import type { ClusterId, DurationMs } from "../../hub-core/base/types.ts";
import { EPOCH_HEADER } from "../../hub-core/services/active/lease.ts";
import { CLOSE_EARLY_MS, type LeaseKeeper, type LeaseSource, type ValidLease } from "./lease-keeper.ts";

const WATCH_EVERY_MS: DurationMs = 100;
/** CGI and its descendants cannot tell an underscore from a hyphen. */
const LIKE_EPOCH_HEADER = /^x[-_]mpreg[-_]epoch$/;

export class Fence {
  readonly cluster: ClusterId;
  readonly #epoch: number;
  readonly #keeper: LeaseKeeper;
  readonly #source: LeaseSource;
  #isPlanned: boolean;
  #hasEnded = false;

  constructor(keeper: LeaseKeeper, source: LeaseSource, { cluster_id, epoch, is_planned = false }: ValidLease) {
    this.cluster = cluster_id;
    this.#epoch = epoch;
    this.#keeper = keeper;
    this.#source = source;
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
    const tick = (): void => {
      this.#keeper.renew(this.#source);
      const leftMs = this.#leftMs();
      if (leftMs > 0) timer = setTimeout(tick, Math.min(leftMs, WATCH_EVERY_MS));
      else close();
    };
    let timer = setTimeout(tick, Math.max(graceMs, Math.min(this.#leftMs(), WATCH_EVERY_MS)));
    return () => clearTimeout(timer);
  }

  #leftMs(): DurationMs {
    if (this.#hasEnded) return 0;
    const lease = this.#keeper.of(this.#source);
    const isOurs = lease?.epoch === this.#epoch && lease.cluster_id === this.cluster;
    const leftMs = isOurs ? lease.valid_ms - CLOSE_EARLY_MS : 0;
    if (isOurs) this.#isPlanned = lease.is_planned ?? false;
    this.#hasEnded = leftMs <= 0;
    return leftMs;
  }
}
