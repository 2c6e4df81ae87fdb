/**
 * Periodic repair of rumors that a peer has not confirmed. Push mode announces them again. Pull mode sends our version
 * vector entries, so that the peer can request what it lacks. Nothing is sent while all recent rumors are confirmed.
 */
import type { Context } from "../../base/machine/outbox.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { GroupState } from "./group-state.ts";
import type { Peer } from "./peer.ts";
import { selectPeers } from "./peer-selection.ts";
import type { RecentRumor } from "./recent-rumors.ts";
import type { Transmitter } from "./transmitter.ts";

/** Maximum repair attempts for one rumor, averaged per peer. After that, anti-entropy has to deliver it. */
export const MAX_REPAIRS = 8;
const JITTER = 0.1;

export class Repair {
  readonly #state: GroupState;
  readonly #transmitter: Transmitter;
  #nextAt: Millis | null = null;
  /** The interval with which the timer was armed. */
  #intervalMs: DurationMs = 0;

  constructor(state: GroupState, transmitter: Transmitter) {
    this.#state = state;
    this.#transmitter = transmitter;
  }

  /** Arms the repair timer while any rumor is unconfirmed. Call it after every event. */
  arm(now: Millis): void {
    const { recent, random, pacing, beat } = this.#state;
    const intervalMs = pacing.repairIntervalMs(recent.isOnlyBulkUnsettled ? "bulk" : "normal");
    if (!recent.hasUnsettled) this.#nextAt = null;
    else if (this.#nextAt === null || intervalMs < this.#intervalMs) {
      this.#intervalMs = intervalMs;
      this.#nextAt = Math.min(this.nextDeadline(), beat.from(now + random.jitter(intervalMs, JITTER)));
    }
  }

  nextDeadline(): Millis {
    return this.#nextAt ?? Number.POSITIVE_INFINITY;
  }

  tick(ctx: Context): void {
    if (this.#nextAt === null || this.#nextAt > ctx.now) return;
    this.#nextAt = null;
    const { config, self, random, counters } = this.#state;
    counters.add("rounds");
    const lacking = this.#unconfirmed(ctx.now);
    for (const peer of selectPeers(config.strategy, [...lacking.keys()], config.fanout, self, random)) {
      const rumors = lacking.get(peer) ?? [];
      counters.add("repairs", rumors.length);
      for (const rumor of rumors) rumor.repairs += 1;
      if (config.mode !== "pull") this.#transmitter.announce(peer, rumors, ctx);
      if (config.mode === "push") continue;
      this.#transmitter.sendPositions(peer, "gossip-advance", [...new Set(rumors.map(({ origin }) => origin))], ctx);
    }
  }

  /** Returns, for each peer, the rumors whose confirmation is overdue. */
  #unconfirmed(now: Millis): Map<Peer, RecentRumor[]> {
    const lacking = new Map<Peer, RecentRumor[]>();
    for (const rumor of this.#state.recent.unsettled()) {
      if (rumor.repairs >= MAX_REPAIRS * this.#state.peers.size) {
        this.#state.recent.settle(rumor);
        continue;
      }
      const dueAt = rumor.at + this.#state.pacing.confirmDelayMs(rumor.priority);
      // Most bulk rumors are still being confirmed, and a busy hub has thousands of them.
      if (rumor.priority === "bulk" && dueAt > now) continue;
      let pending = false;
      for (const peer of this.#state.peers.values()) {
        if (rumor.holders.includes(peer.hubId) || !this.#state.lean.spreads(rumor, peer)) continue;
        pending = true;
        const delayMs = this.#state.pacing.confirmDelayMs(this.#state.lean.paceOf(rumor, peer));
        if (rumor.at + delayMs + 2 * peer.roundTripMs > now) continue;
        const rumors = lacking.get(peer);
        if (rumors) rumors.push(rumor);
        else lacking.set(peer, [rumor]);
      }
      if (!pending) this.#state.recent.settle(rumor);
    }
    return lacking;
  }
}
