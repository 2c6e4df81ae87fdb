/**
 * Recovers a hub's own log from its peers after a loss of storage. The hub temporarily omits its log from its version
 * vector, so that anti-entropy sends it all surviving records. It then republishes them with higher sequence numbers.
 */

import type { Context } from "../../../base/machine/outbox.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";
import { type Rumor, recordKeys, rulesOf } from "../../../base/wire/catalog.ts";
import { contentOf, withContent } from "../records/kinds.ts";
import { numberAt } from "../records/own-log.ts";
import type { Compaction } from "./compaction.ts";
import type { Uses } from "./parts.ts";

interface Options extends Uses<"log" | "store" | "owned" | "replica" | "firstStartedAt"> {
  readonly compaction: Compaction;
}

/** Maximum recovered records to buffer, which is more than a hub's own log can hold. */
const MAX_ECHOES = 262_144;
/** Anti-entropy rounds during which the hub requests its own log from its peers. */
const RECOVERY_ROUNDS = 3;
const GATHER_MS = 500;
/** Time for a corrected hub record to reach the peers. */
const CORRECTED_WITHIN_MS: DurationMs = 10_000;
/** Peers may have no record to send, so the wait for the first batch is short. */
const FIRST_BATCH_WITHIN_MS: DurationMs = 10_000;
/** Other regions return the clusters of a region that has lost its storage, and pause for less than this (REG-107). */
const RETURN_PAUSE_MS: DurationMs = 1_500;
/** New registrations must not prolong the wait for ever. */
const LONGEST_RETURN_MS: DurationMs = 15_000;
/** A hub whose storage is this much older than its parent's did not lose it in the same event. */
const SAME_LOSS_MS: DurationMs = 300_000;
/**
 * A sentinel deadline that makes the next tick start the recovery. The callback that detects the loss does not know the
 * current time.
 */
const START_AT_NEXT_TICK = 0;

export class LogRecovery {
  readonly #o: Options;
  /** The newest recovered record per key. Records beyond the limit arrive again later. */
  readonly #echoes = new Map<string, Rumor>();
  #dueAt: Millis = Number.POSITIVE_INFINITY;
  #vouchAt: Millis = Number.POSITIVE_INFINITY;
  #expectedUntil: Millis = 0;
  /** Null until the first recovery of this run begins. */
  #firstBatchBy: Millis | null = null;
  #startAt: Millis = Number.POSITIVE_INFINITY;
  /** The wait for the clusters that other regions return. Null until a sign of lost storage. */
  #return: { readonly since: Millis; until: Millis } | null = null;
  #isAsking = false;
  /** Whether a peer has sent its whole copy of the lost log. */
  #isAnswered = false;

  constructor(options: Options) {
    this.#o = options;
  }

  /** Starts the recovery, because a peer has records from before this hub lost its storage. */
  remembered(): void {
    if (this.#vouchAt === Number.POSITIVE_INFINITY) this.#vouchAt = START_AT_NEXT_TICK;
  }

  /**
   * Starts the recovery a while after a peer has used the lost replica id. If the peers' records of the lost log lie
   * beyond a gap, no version vector shows them.
   */
  mistaken(now: Millis): void {
    this.#startAt = Math.min(this.#startAt, now + CORRECTED_WITHIN_MS);
  }

  /**
   * Called when a regional or global hub of this region has begun to recover its log. If a whole region has lost its storage, no peer of a local hub
   * shows that its log is lost, and other regions would keep that log's clusters. That hub's first sequence number tells
   * when its storage began, and is 0 if that is unknown.
   */
  neighbourRecovers(firstSeq: number, isParent: boolean, now: Millis): void {
    if (firstSeq <= 0 || firstSeq >= numberAt(this.#o.firstStartedAt + SAME_LOSS_MS)) return;
    this.#awaitReturn(now);
    if (isParent) this.mistaken(now);
  }

  /** Call when a cluster enters the catalog. */
  clusterArrived(now: Millis): void {
    if (this.#return && now < this.#return.until)
      this.#return.until = Math.min(now + RETURN_PAUSE_MS, this.#return.since + LONGEST_RETURN_MS);
  }

  #awaitReturn(now: Millis): void {
    this.#return ??= { since: now, until: now + RETURN_PAUSE_MS };
  }

  /** Until this time, a cluster that is missing may be about to return from the lost log, with its drain. */
  get expectedUntil(): Millis {
    return this.#echoes.size > 0 ? this.#dueAt : this.#expectedUntil;
  }

  /** True from the start of the first recovery until its first batch is restored or overdue, and while clusters return. */
  awaitsRecords(now: Millis): boolean {
    if (this.#return && now < this.#return.until) return true;
    return this.#firstBatchBy === null ? this.#vouchAt === START_AT_NEXT_TICK : now < this.#firstBatchBy;
  }

  /** True between the first sign of a lost log and the start of its recovery. */
  get isPending(): boolean {
    return this.#startAt !== Number.POSITIVE_INFINITY || this.#vouchAt === START_AT_NEXT_TICK;
  }

  nextDeadline(): Millis {
    return Math.min(this.#dueAt, this.#vouchAt, this.#startAt);
  }

  /**
   * Buffers one of our records that a peer has and our log lacks. More usually follow, so they are restored in a batch.
   */
  echoed(rumor: Rumor, now: Millis): void {
    this.#dueAt = Math.min(this.#dueAt, now + GATHER_MS);
    this.#o.log.jump(rumor.seq);
    // This is a placeholder from a peer with an older protocol version. Newer peers send or republish the real record.
    if (this.#o.log.kinds.isUncarried(rumor)) return;
    const known = this.#echoes.get(rumor.key);
    if (known ? known.seq < rumor.seq : this.#echoes.size < MAX_ECHOES) this.#echoes.set(rumor.key, rumor);
  }

  /** Called when a peer has this hub's own log up to sequence number `upTo`. */
  numbered(upTo: number): void {
    this.#isAnswered ||= this.#isAsking && upTo >= this.#o.log.firstSeq;
    if (this.#o.log.jump(upTo) && this.#dueAt === Number.POSITIVE_INFINITY) this.#dueAt = 0;
  }

  /** Returns true if a batch of records was recovered. */
  tick(ctx: Context): boolean {
    const { now } = ctx;
    const restored = this.#dueAt <= now;
    if (restored) this.#recover(ctx);
    if (this.#startAt <= now) {
      this.#startAt = Number.POSITIVE_INFINITY;
      if (!this.#isAnswered) this.remembered();
    }
    const recoveryMs = RECOVERY_ROUNDS * this.#o.config.gossip.antiEntropyIntervalMs;
    // After a freeze or a jump of the clock, the peers have not had their time to send the records.
    const wasInterrupted = now - this.#vouchAt > recoveryMs;
    if (this.#vouchAt === START_AT_NEXT_TICK || wasInterrupted) {
      this.#expectedUntil = now + FIRST_BATCH_WITHIN_MS;
      this.#firstBatchBy ??= this.#expectedUntil;
      this.#awaitReturn(now);
      this.#isAnswered = false;
      this.#o.compaction.hold(ctx);
      this.#setAsking(true, now + recoveryMs);
    } else if (this.#vouchAt <= now && this.#isAnswered) {
      if (this.#echoes.size > 0) this.#recover(ctx);
      this.#setAsking(false, Number.POSITIVE_INFINITY);
      this.#o.compaction.release(now);
    } else if (this.#vouchAt <= now) {
      // Peers can fetch the new log only while the hub does not ask, and may have nothing else to answer with.
      this.#setAsking(!this.#isAsking, now + recoveryMs);
    }
    return restored;
  }

  #setAsking(isAsking: boolean, until: Millis): void {
    this.#isAsking = isAsking;
    this.#vouchAt = until;
    this.#o.store.vouchForOwn(!isAsking);
  }

  #recover(ctx: Context): void {
    const echoes = [...this.#echoes.values()];
    this.#echoes.clear();
    if (echoes.length > 0) [this.#expectedUntil, this.#firstBatchBy] = [0, 0];
    this.#dueAt = Number.POSITIVE_INFINITY;
    this.#o.metrics.count("registry_log_recoveries_total");
    ctx.log("warn", "own_log_recovered_from_peers", { records: echoes.length });
    const { log } = this.#o;
    // Skip the hub record, which is always republished, and non-durable records, which are republished on their next
    // change.
    for (const rumor of log.rumors()) {
      const { key, body, priority, expiresAt } = rumor;
      if (!log.kinds.isDurable(key) || key === recordKeys.hub || !log.isDisputed(rumor)) continue;
      log.publish({ key, body, priority, expiresAt, durable: true }, ctx);
    }
    for (const rumor of echoes) if (!log.newest(rumor.key)) this.#restore(rumor, ctx);
  }

  #restore({ key, body, expiresAt }: Rumor, ctx: Context): void {
    const { log, owned, replica } = this.#o;
    if (body.kind === "cluster" && owned.canHoldMore) return owned.register(body, ctx);
    const rules = rulesOf(body);
    if (rules.recovery === "ignore") return;
    if (rules.recovery === "withdraw") return log.withdraw(key, ctx);
    const own = () => log.rumors().flatMap((each) => (rulesOf(each.body) === rules ? [contentOf(each.body)] : []));
    const amended = rules.recovery === "republish" ? {} : rules.recovery.amend(contentOf(body), { replica, own });
    const restored = amended.body ? withContent(body, amended.body) : body;
    log.publish(
      { key, priority: "urgent", expiresAt, ...amended, body: restored, durable: log.kinds.isDurable(key) },
      ctx,
    );
  }
}
