/**
 * Whether a hub that has started knows what the others know. It has only its own records then, and asks its peers for the rest.
 * It has caught up when it has compared views with a peer in each of its groups, and has had the whole log of every hub that it has
 * heard of or that the federation file names, save those that are known to be gone. A hub of which nobody hears can hold this up
 * for `PATIENCE_MS`. After that the hub answers from what it has, since nobody may be there to tell it more. In the first run of its
 * life it waits less for such hubs: a federation is often deployed region by region, and they may not exist yet.
 */
import type { DurationMs, HubId, Millis } from "../common/types.ts";
import { isGone } from "../wire/catalog.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

type CatchUpParts = Pick<Hub, "config" | "groups" | "known" | "registry" | "self" | "startedAt">;

/** By then the first peer has told of hubs that the federation file does not name. */
export const ARRIVAL_MS: DurationMs = 500;
export const PATIENCE_MS: DurationMs = 30_000;
export const FIRST_RUN_PATIENCE_MS: DurationMs = 3_000;
/** Between two comparisons of views. It doubles each time, because a peer that has just started as well needs time to learn. */
const FIRST_PAUSE_MS: DurationMs = 250;
const LONGEST_PAUSE_MS: DurationMs = 2_000;

export class CatchUp {
  readonly #hub: CatchUpParts;
  #isDone = false;
  /** When nothing was found missing for the first time. */
  #completeSince: Millis | null = null;
  /** Hubs whose whole log has been here. */
  readonly #heard = new Set<HubId>();
  #nextAt: Millis = Number.NEGATIVE_INFINITY;
  #pauseMs = FIRST_PAUSE_MS;
  readonly #isFirstRun: boolean;

  constructor(hub: CatchUpParts, isFirstRun: boolean) {
    this.#hub = hub;
    this.#isFirstRun = isFirstRun;
  }

  done(now: Millis): boolean {
    this.#isDone ||= now - this.#hub.startedAt >= PATIENCE_MS || this.#isComplete(now);
    return this.#isDone;
  }

  nextDeadline(): Millis {
    return this.#isDone ? Number.POSITIVE_INFINITY : this.#nextAt;
  }

  tick(ctx: StepContext): void {
    if (this.done(ctx.now)) return;
    this.#nextAt = ctx.now + this.#pauseMs;
    this.#pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * this.#pauseMs);
    if (this.#completeSince === null) for (const { gossip } of this.#hub.groups) gossip.compare(ctx);
  }

  #isComplete(now: Millis): boolean {
    const others = this.#expected(now);
    if (others.size === 0) return true;
    if (!hasCompared(this.#hub) || ![...others].every((other) => this.#hasHeard(other))) {
      this.#completeSince = null;
      return false;
    }
    this.#completeSince ??= now;
    return now - this.#completeSince >= ARRIVAL_MS;
  }

  #expected(now: Millis): Set<HubId> {
    const heardOf = [...this.#hub.registry.catalog.hubs()];
    const mayNotExist = this.#isFirstRun && now - this.#hub.startedAt >= FIRST_RUN_PATIENCE_MS;
    const all = mayNotExist ? heardOf : [...heardOf, ...this.#hub.known()];
    const others = new Set([...all.map(({ hubId }) => hubId), ...(mayNotExist ? [] : this.#hub.config.named)]);
    others.delete(this.#hub.self.hubId);
    return others;
  }

  #hasHeard(other: HubId): boolean {
    const { registry } = this.#hub;
    if (this.#heard.has(other)) return true;
    const view = registry.catalog.hub(other);
    // Of a hub that is gone the others may have forgotten everything.
    const isForgotten = view !== undefined && view.record === null && isGone(view.state);
    if (isForgotten || registry.hasLogOf(other)) this.#heard.add(other);
    return this.#heard.has(other);
  }
}

/** With a peer in each group that has others. */
function hasCompared({ groups }: Pick<Hub, "groups">): boolean {
  const shared = groups.filter(({ membership }) => membership.members().length > 1);
  return shared.length > 0 && shared.every(({ gossip }) => gossip.comparedAt !== null);
}
