/**
 * Buffers this isolate's routing decisions and sends them to the mirrored hub, which stores them for replay. If a batch
 * overflows, the newest decisions are kept.
 */
import type { DurationMs, HubId } from "../../hub-core/common/types.ts";
import type { MadeDecision } from "../../hub-core/replay/index.ts";
import { Coalescer } from "../coalescer.ts";
import type { HubClient } from "./edge-router.ts";

const GATHER_MS: DurationMs = 250;
const MAX_AT_ONCE = 64;

export class OwnDecisions {
  #made: MadeDecision[] = [];
  #from: HubId = "";
  readonly #coalescer = new Coalescer(GATHER_MS);

  add(decision: MadeDecision, from: HubId, hubs: HubClient): void {
    if (this.#from !== from) this.#made = [];
    this.#from = from;
    this.#made.push(decision);
    if (this.#made.length > 2 * MAX_AT_ONCE) this.#made = this.#made.slice(-MAX_AT_ONCE);
    const told = this.#coalescer.begin(decision.at, () => this.tell(hubs));
    if (told) hubs.keep(told);
  }

  async tell(hubs: HubClient): Promise<void> {
    const decisions = this.#made.slice(-MAX_AT_ONCE);
    this.#made = [];
    if (decisions.length > 0) await hubs.tell(this.#from, { kind: "decisions-made", decisions });
  }
}
