/**
 * Entry point for writes. It answers retries from stored outcomes and redirects requests for clusters that were just
 * registered elsewhere.
 */
import type { Context, StoredOutcome } from "../../../base/machine/outbox.ts";
import type { Reply } from "../../../base/problem.ts";
import type { ClusterId, Millis } from "../../../base/types.ts";
import type { Catalog } from "../merged/catalog.ts";
import type { ClusterWrites } from "./cluster-writes.ts";
import { IdempotencyTable } from "./idempotency.ts";
import { RecentRedirects, redirectedTo } from "./redirect.ts";
import type { ClusterWrite, WriteOptions } from "./registry-requests.ts";

export interface IdempotentWritesOptions {
  readonly catalog: Catalog;
  readonly writes: ClusterWrites;
  readonly storedOutcomes: ReadonlyMap<string, StoredOutcome>;
}

export class IdempotentWrites {
  readonly #o: IdempotentWritesOptions;
  readonly #idempotency: IdempotencyTable;
  readonly #recentRedirects = new RecentRedirects();

  constructor(options: IdempotentWritesOptions) {
    this.#o = options;
    this.#idempotency = new IdempotencyTable(options.storedOutcomes);
  }

  /** Number of stored idempotency keys. */
  get keys(): number {
    return this.#idempotency.size;
  }

  cleanUp(ctx: Context): number {
    return this.#idempotency.cleanUp(ctx);
  }

  answer(write: ClusterWrite, ctx: Context): Reply {
    const first = this.#idempotency.recall(write, ctx.now);
    if (first && !this.#leadsNowhere(first)) return first;
    const reply = this.#apply(write, ctx);
    this.#idempotency.record(write, reply, ctx);
    return reply;
  }

  /** True if the write has succeeded before, so that it gets the stored reply and changes nothing. */
  isRepeated(write: WriteOptions, now: Millis): boolean {
    return this.#idempotency.recall(write, now)?.ok === true;
  }

  /** Runs `act` at most once per idempotency key. Used for writes outside the registry. */
  once(write: WriteOptions, act: () => Reply, ctx: Context): Reply {
    const first = this.#idempotency.recall(write, ctx.now);
    if (first) return first;
    const reply = act();
    this.#idempotency.record(write, reply, ctx);
    return reply;
  }

  /** Returns the redirect given to a recent registration, if the cluster's record has not arrived yet. */
  whereSent(clusterId: ClusterId, now: Millis): Reply | undefined {
    if (this.#o.catalog.claims.winner(clusterId)) return undefined;
    const reply = this.#recentRedirects.find(clusterId, now);
    return reply && !this.#leadsNowhere(reply) ? reply : undefined;
  }

  #apply(write: ClusterWrite, ctx: Context): Reply {
    const reply = this.#o.writes.answer(write, ctx);
    if (write.kind === "cluster-register") {
      if (redirectedTo(reply) !== null) this.#recentRedirects.note(write.cluster.clusterId, reply, ctx.now);
      return reply;
    }
    const isUnknown = !reply.ok && reply.problem.code === "cluster_unknown";
    return (isUnknown ? this.whereSent(write.clusterId, ctx.now) : undefined) ?? reply;
  }

  /** True if the reply redirects to a hub that has failed or left. */
  #leadsNowhere(reply: Reply): boolean {
    const to = redirectedTo(reply);
    return to !== null && this.#o.catalog.directory.isGone(to);
  }
}
