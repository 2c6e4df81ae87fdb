/**
 * Sends reads to an edge on the majority's side of a partition. An edge that is cut off still answers them, so `Edges`
 * alone would stay with it (WATCH-3).
 */
import { NEWEST_VERSION } from "../hub-core/base/wire/versions.ts";
import type { Slice } from "./answers.ts";
import type { Edges } from "./edges.ts";
import type { SendOptions } from "./failover.ts";
import { steadyNow } from "./steady-clock.ts";

const SEARCH_EVERY_MS = 5_000;
const PROBE_WITHIN_MS = 3_000;

export class MajorityEdges {
  readonly #edges: Edges;
  /** The edge to use instead of the preferred one. */
  #detour: number | undefined;
  #search: Promise<void> | null = null;
  #searchedAt = Number.NEGATIVE_INFINITY;

  constructor(edges: Edges) {
    this.#edges = edges;
  }

  async send(path: string, init: RequestInit = {}, options: SendOptions = {}): Promise<Response> {
    const only = this.#detour;
    if (only === undefined) return this.#edges.send(path, init, options);
    void this.avoidCutOff();
    const response = await this.#edges.send(path, init, { ...options, only }).catch(() => null);
    if (response && response.status < 500) return response;
    init.signal?.throwIfAborted();
    return this.#edges.send(path, init, options);
  }

  /** Call this after an answer from an edge that is cut off. Returns whether `send` now uses another one. */
  async avoidCutOff(): Promise<boolean> {
    if (this.#edges.count > 1 && steadyNow() - this.#searchedAt >= SEARCH_EVERY_MS) {
      this.#searchedAt = steadyNow();
      this.#search = this.#choose();
    }
    await this.#search;
    return this.#detour !== undefined;
  }

  async #choose(): Promise<void> {
    const probes = Array.from({ length: this.#edges.count }, (_, edge) => this.#isInMajority(edge).catch(() => false));
    let edge = 0;
    while (edge < probes.length && !(await probes[edge])) edge += 1;
    this.#detour = edge === 0 || edge === probes.length ? undefined : edge;
  }

  async #isInMajority(only: number): Promise<boolean> {
    const body = JSON.stringify({ protocol_version: NEWEST_VERSION, services: [] });
    const init = { method: "POST", headers: { "content-type": "application/json" }, body };
    const response = await this.#edges.send("/api/catalog/slice", init, { only, withinMs: PROBE_WITHIN_MS });
    return response.ok && !((await response.json()) as Slice).cut_off;
  }
}
