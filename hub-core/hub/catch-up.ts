/**
 * Determines when a started hub is synced. It must have run anti-entropy with a peer in each of its groups, and have
 * the complete log of every known or configured hub, except forgotten dead ones.
 *
 * An unreachable hub delays this until its `Patience` ends. The wait is shorter on a hub's very first start, because a
 * federation is often deployed region by region and the other hubs may not exist yet.
 */

import { ARRIVAL_MS } from "../admin/group-logs/founding.ts";
import { type Reply, refused } from "../base/problem.ts";
import { type Backoff, delayOf } from "../base/time/backoff.ts";
import { LONGEST_PATIENCE_MS, Patience, STALLED_AFTER_MS } from "../base/time/patience.ts";
import type { DurationMs, HubId, Millis } from "../base/types.ts";
import { isGone } from "../base/wire/catalog.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

type CatchUpParts = Pick<Hub, "config" | "directory" | "groups" | "registry" | "self" | "startedAt">;

export const FIRST_RUN_PATIENCE_MS: DurationMs = 3_000;
/** Delay between anti-entropy rounds. It doubles each time, because peers may be catching up too. */
const PAUSE: Backoff = { firstMs: 250, longestMs: 2_000 };
/** Missed logs that arrive within this time interrupt nothing. */
const BRIEF_REFILL_MS: DurationMs = 2_000;
/** Logs that have not advanced for this long are probably those of absent hubs. */
const QUIET_MS: DurationMs = 2_000;

export class CatchUp {
  readonly #hub: CatchUpParts;
  #isDone = false;
  /** Time since which no log has been missing. */
  #completeSince: Millis | null = null;
  /** Hubs whose complete log has been received at least once. */
  readonly #received = new Set<HubId>();
  /** The hubs whose logs were missing when all hubs were last listed, and may still be. */
  #awaited: HubId[] = [];
  /** The catalog's number of changes to hubs at that time. */
  #listedChanges = -1;
  /** How far each log has arrived, or Infinity once it has been complete. */
  readonly #arrived = new Map<HubId, number>();
  readonly #patience: Patience;
  #progressAt: Millis;
  /** The hubs whose logs have never been complete, even if they count as failed. */
  #missed: HubId[] = [];
  /** Since when those logs have been arriving, and when they last did. */
  #refill: { readonly since: Millis; readonly at: Millis } = { since: 0, at: Number.NEGATIVE_INFINITY };
  #seenLogs = -1;
  #nextAt: Millis = Number.NEGATIVE_INFINITY;
  #pauses = 0;
  #rounds = 0;
  readonly #isFirstRun: boolean;

  constructor(hub: CatchUpParts, isFirstRun: boolean) {
    this.#hub = hub;
    this.#isFirstRun = isFirstRun;
    this.#patience = new Patience(hub.startedAt);
    this.#progressAt = hub.startedAt;
  }

  done(now: Millis): boolean {
    if (!this.#isDone && now >= this.#patience.endsAt) this.#noteProgress(now);
    if (!this.#isDone && (now >= this.#patience.endsAt || this.#isComplete(now))) {
      this.#isDone = true;
      this.#listMissed(now);
    }
    this.#noteRefill(now);
    return this.#isDone;
  }

  /** The `synced` flag of answers. It can become false again, so writes and failovers use `done` instead. */
  isSynced(now: Millis): boolean {
    const lacksOwn = this.#isFirstRun && this.#hub.registry.awaitsOwnRecords(now);
    return this.done(now) && !this.#isRefilling(now) && !lacksOwn;
  }

  /** True if the hub is done, or the records that it still waits for have stopped arriving. */
  isQuiet(now: Millis): boolean {
    if (this.done(now)) return true;
    if (now >= this.#progressAt + QUIET_MS) this.#noteProgress(now);
    return now >= this.#progressAt + QUIET_MS;
  }

  /** A hub that has started during a partition may need a minute for the other regions' logs once that ends. */
  #noteRefill(now: Millis): void {
    if (this.#missed.length === 0 || this.#hub.registry.logsVersion === this.#seenLogs) return;
    this.#seenLogs = this.#hub.registry.logsVersion;
    if (!this.#hasProgressed(this.#missed)) return;
    this.#refill = { since: now < this.#refill.at + STALLED_AFTER_MS ? this.#refill.since : now, at: now };
    // A node learns of the other regions' local hubs only from the logs that arrive.
    this.#listMissed(now);
  }

  #listMissed(now: Millis): void {
    const expected = this.#expected(now);
    this.#hasProgressed(expected);
    this.#missed = [...expected].filter((other) => this.#arrived.get(other) !== Number.POSITIVE_INFINITY);
  }

  #isRefilling(now: Millis): boolean {
    const { registry } = this.#hub;
    const { since, at } = this.#refill;
    if (at - since < BRIEF_REFILL_MS || now >= Math.min(at + STALLED_AFTER_MS, since + LONGEST_PATIENCE_MS))
      return false;
    return this.#missed.some((other) => !isGone(registry.catalog.hub(other)?.state ?? "alive"));
  }

  nextDeadline(): Millis {
    return this.#isDone ? Number.POSITIVE_INFINITY : this.#nextAt;
  }

  tick(ctx: StepContext): void {
    if (this.done(ctx.now)) return;
    this.#noteProgress(ctx.now);
    this.#nextAt = ctx.now + delayOf(PAUSE, this.#pauses++);
    if (this.#completeSince !== null) return;
    // Every other round asks the parent, because siblings that started together lack the same logs.
    const preferred = this.#rounds++ % 2 === 1 ? this.#hub.self.parent : null;
    for (const { gossip } of this.#hub.groups) gossip.compare(ctx, preferred);
  }

  #noteProgress(now: Millis): void {
    if (!this.#hasProgressed(this.#expected(now))) return;
    this.#patience.extend(now);
    this.#progressAt = now;
  }

  #hasProgressed(others: Iterable<HubId>): boolean {
    let hasProgressed = false;
    const { registry } = this.#hub;
    const store = registry.storeFor(null);
    for (const other of others) {
      const upTo = registry.hasLogOf(other) ? Number.POSITIVE_INFINITY : store.completeTo(other);
      if (upTo <= (this.#arrived.get(other) ?? 0)) continue;
      this.#arrived.set(other, upTo);
      hasProgressed = true;
    }
    return hasProgressed;
  }

  #isComplete(now: Millis): boolean {
    const { registry, self, startedAt } = this.#hub;
    // Each step asks several times, and listing all hubs of a large federation would slow its start.
    if (this.#isStillWaiting(now)) return false;
    this.#listedChanges = registry.catalog.changes.hubs;
    const others = this.#expected(now);
    // A node that starts with an empty disk learns its parent's address only a moment later.
    if (others.size === 0) return self.parent === null || now - startedAt >= FIRST_RUN_PATIENCE_MS;
    this.#awaited = [...others].filter((other) => !this.#hasLogOf(other));
    if (this.#awaited.length > 0 || !hasCompared(this.#hub)) {
      this.#completeSince = null;
      return false;
    }
    this.#completeSince ??= now;
    return now - this.#completeSince >= ARRIVAL_MS;
  }

  #isStillWaiting(now: Millis): boolean {
    const { directory, config, registry } = this.#hub;
    const isConfigured = (id: HubId): boolean => directory.find(id) !== undefined || config.named.includes(id);
    for (let id = this.#awaited.at(-1); id !== undefined; id = this.#awaited.at(-1)) {
      const isExpected = registry.catalog.hub(id) !== undefined || (!this.#mayNotExist(now) && isConfigured(id));
      if (isExpected && !this.#hasLogOf(id)) return true;
      this.#awaited.pop();
    }
    const isArriving = this.#completeSince !== null && now - this.#completeSince < ARRIVAL_MS;
    return isArriving && this.#listedChanges === registry.catalog.changes.hubs;
  }

  #mayNotExist(now: Millis): boolean {
    return this.#isFirstRun && now - this.#hub.startedAt >= FIRST_RUN_PATIENCE_MS;
  }

  #expected(now: Millis): Set<HubId> {
    const inCatalog = [...this.#hub.registry.catalog.hubs()];
    const mayNotExist = this.#mayNotExist(now);
    const all = mayNotExist ? inCatalog : [...inCatalog, ...this.#hub.directory.all()];
    const others = new Set([...all.map(({ hubId }) => hubId), ...(mayNotExist ? [] : this.#hub.config.named)]);
    others.delete(this.#hub.self.hubId);
    return others;
  }

  #hasLogOf(other: HubId): boolean {
    const { registry } = this.#hub;
    if (this.#received.has(other)) return true;
    const view = registry.catalog.hub(other);
    // Peers may already have dropped all records of a dead hub.
    const isForgotten = view !== undefined && view.record === null && isGone(view.state);
    if (isForgotten || registry.hasLogOf(other)) this.#received.add(other);
    return this.#received.has(other);
  }
}

/** True once anti-entropy has run in every group that has other members. */
function hasCompared({ groups }: Pick<Hub, "groups">): boolean {
  const shared = groups.filter(({ membership }) => membership.members().length > 1);
  return shared.length > 0 && shared.every(({ gossip }) => gossip.comparedAt !== null);
}

/** A hub that is not synced cannot know that something does not exist. Its 503 makes the edge try another hub. */
export function asFarAsKnown(self: HubId, reply: Reply): Reply {
  return !reply.ok && reply.problem.status === 404 ? starting(self, `So far: ${reply.problem.detail}`) : reply;
}

export function starting(self: HubId, detail: string): Reply<never> {
  const cause = `Hub ${self} has just started and is still receiving what the other hubs know. Try again in a moment.`;
  return refused(503, "hub_starting", `${cause} ${detail}`, { hub_id: self, synced: false });
}
