/**
 * Shows just before a write that this hub is not cut off (DNS-4). Membership needs several probe intervals to notice a
 * partition, which can be minutes.
 */
import type { Context } from "../../base/machine/outbox.ts";
import type { DurationMs, HubIdentity, Millis } from "../../base/types.ts";
import type { Host } from "../../hub/feature.ts";
import type { Observers } from "./observers.ts";

type Peers = Host["peers"];
type Peer = ReturnType<Peers["linked"]>[number];

const VALID_FOR_MS: DurationMs = 3_000;
const REPEAT_MS: DurationMs = 1_000;

export class RollCall {
  readonly #self: HubIdentity;
  readonly #peers: Peers;
  #open: { readonly observers: Observers; readonly since: Millis; readonly repeatAt: Millis } | null = null;

  constructor(self: HubIdentity, peers: Peers) {
    this.#self = self;
    this.#peers = peers;
  }

  /** True if half of the regions, including this hub's, were in reach just before `at` or since. */
  holds(observers: Observers, at: Millis): boolean {
    const count = (peers: readonly Peer[]): number =>
      new Set(peers.map(({ identity }) => observers.regionOf(identity))).size;
    const others = this.#others(observers);
    // In a large group, a hub has no link to some regions.
    const needed = Math.min(Math.ceil(observers.regions / 2) - 1, Math.max(1, count(others)));
    return count(others.filter(({ reachedAt }) => at - reachedAt <= VALID_FOR_MS)) >= needed;
  }

  /** Returns when to ask again. */
  ask(observers: Observers, ctx: Context): Millis {
    if (this.#open && ctx.now < this.#open.repeatAt) return this.#open.repeatAt;
    for (const { identity } of this.#others(observers)) this.#peers.ping(identity.hubId, ctx);
    this.#open = { observers, since: this.#open?.since ?? ctx.now, repeatAt: ctx.now + REPEAT_MS };
    return this.#open.repeatAt;
  }

  /** Null unless the answers have just arrived. If they are late, this hub was cut off. */
  close(now: Millis): "prompt" | "late" | null {
    if (!this.#open || !this.holds(this.#open.observers, now)) return null;
    const { since } = this.#open;
    this.#open = null;
    return now - since > VALID_FOR_MS ? "late" : "prompt";
  }

  #others({ regionOf }: Observers): Peer[] {
    return this.#peers.linked().filter(({ identity }) => regionOf(identity) !== regionOf(this.#self));
  }
}
