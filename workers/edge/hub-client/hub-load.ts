/** Keeps one isolate from doubling the load of a slow hub by asking another one as well (LOAD-6). */
import { Budget, RETRIES, RETRIES_PER_REQUEST } from "../../../hub-core/base/load/budget.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";

/** A hub that has answered nothing for this long is down rather than slow, and failing over from it is free. */
const SILENT_MS: DurationMs = 2_000;

export class HubLoad {
  readonly #retries = new Budget(RETRIES);
  readonly #heardAt = new Map<HubId, Millis>();
  readonly #silent = new Set<HubId>();

  /** Call for each answer, even if it comes too late. */
  heard(hub: HubId): void {
    this.#heardAt.set(hub, Date.now());
    this.#silent.delete(hub);
    this.#retries.earn(RETRIES_PER_REQUEST);
  }

  /** Call for each call that fails or times out. */
  missed(hub: HubId): void {
    this.#silent.add(hub);
  }

  /** Whether the hub has answered nothing since it missed a call. */
  isSilent(hub: HubId): boolean {
    return this.#silent.has(hub);
  }

  /** Whether a request that `hub` has not answered in time may go to another hub as well. */
  mayPassOn(hub: HubId): boolean {
    const now = Date.now();
    return now - (this.#heardAt.get(hub) ?? -Infinity) > SILENT_MS || this.#retries.take(now);
  }
}
