/**
 * Eventually consistent keys (CRDTs) that any hub can write without a quorum. Each hub publishes its contribution to a
 * key as one catalog record, and the key's value is the merge of all contributions. README.md covers hub failures and
 * garbage collection.
 */
import type { Context } from "../../../base/machine/outbox.ts";
import { MAX_PAGE, pageSize } from "../../../base/page-size.ts";
import { answered, type Reply, refused } from "../../../base/problem.ts";
import { type HubId, type Millis, unreachable } from "../../../base/types.ts";
import { type RecordBody, readStateKey } from "../../../base/wire/catalog.ts";
import type { Neighbours } from "../../../base/wire/key-values.ts";
import type { Contribution } from "../../../base/wire/state-records.ts";
import { HybridLogicalClock } from "../clocks/hybrid-logical-clock.ts";
import type { Conflict, EventualStatus, EventualValue, StateAnswers, StateRequest } from "../requests.ts";
import { Conflicts } from "./conflicts.ts";
import { contentOf } from "./content.ts";
import { fromContribution, newestStamp } from "./contribution.ts";
import { DeletedKeys } from "./deleted-keys.ts";
import { type EventualKey, isOnBehalf, type Source } from "./eventual-key.ts";
import { KeyTable } from "./key-table.ts";
import { MAX_CONFLICTS, MAX_PAGE_BYTES } from "./limits.ts";
import type { EventualOptions } from "./options.ts";
import { OrphanedStateKeeper } from "./orphaned-state-keeper.ts";
import { Presence } from "./presence.ts";
import { findOutdated, findPrunable } from "./pruning.ts";
import { read } from "./reading.ts";
import { tombstoneFor } from "./revivals.ts";
import { Skew } from "./skew.ts";
import { keyUnknown, Writer } from "./writer.ts";

export class EventualState {
  readonly tombstones: DeletedKeys;
  readonly #options: EventualOptions;
  readonly #table = new KeyTable();
  readonly #clock = new HybridLogicalClock();
  readonly #skew: Skew;
  readonly #conflicts: Conflicts;
  readonly #orphanKeeper: OrphanedStateKeeper;
  readonly #presence: Presence;
  readonly #writer: Writer;

  constructor(options: EventualOptions) {
    this.#options = options;
    const { config, metrics } = options;
    this.#skew = new Skew(config.state, metrics);
    this.#conflicts = new Conflicts(config.state, metrics);
    this.#presence = new Presence(options);
    this.tombstones = new DeletedKeys(options, this.#table, (key, now) => this.#orphanKeeper.scheduleReview(key, now));
    this.#writer = new Writer(options, this.#table, this.#clock);
    this.#orphanKeeper = new OrphanedStateKeeper(options, this.#table, this.tombstones, this.#presence, this.#writer);
  }

  request(request: StateRequest, ctx: Context): Reply {
    switch (request.kind) {
      case "state-eventual-put":
        return this.#writer.put(request, ctx);
      case "state-eventual-delete":
        return this.#writer.delete(request, ctx);
      case "state-eventual-get": {
        const value = this.read(request.key);
        return value ? answered(value) : keyUnknown(request.key);
      }
      case "state-eventual-list":
        return this.#list(request, ({ key }) => this.read(key));
      case "state-eventual-export":
        return this.#list({ ...request, prefix: "", limit: MAX_PAGE }, ({ key, state }) => {
          return { key, content: contentOf(state) };
        });
      case "state-eventual-restore":
        return this.#writer.restore(request, ctx);
      case "state-conflicts":
        return this.#listConflicts(request);
      default:
        return unreachable(request);
    }
  }

  /** Returns undefined if the key does not exist or was deleted. */
  read(key: string): EventualValue | undefined {
    const found = this.#table.get(key);
    return found && !found.isDead ? read(key, found.state, this.#options.config.state) : undefined;
  }

  /** The names may be those of deleted keys. */
  neighbours(key: string): Neighbours {
    return this.#table.sorted.neighbours(key);
  }

  // ── Callbacks from the record store ────────────────────────────────────────────────────────────────────────────────

  changed(origin: HubId, recordKey: string, body: RecordBody | null, now: Millis): void {
    const named = readStateKey(recordKey);
    if (!named) return;
    if (body?.kind === "state" && body.contribution !== null)
      return this.#receive(named.key, {
        origin,
        recordKey,
        replica: named.replica,
        saidIn: body.saidIn.toString(36),
        contribution: body.contribution,
        since: now,
      });
    const known = this.#table.get(named.key);
    if (!known) return;
    known.removeSource(origin, recordKey, now);
    this.#orphanKeeper.scheduleReview(named.key, now);
  }

  takeOver(hubId: HubId, ctx: Context): void {
    this.#orphanKeeper.takeOver(hubId, ctx);
  }

  rescue(recordKey: string, contribution: Contribution, ctx: Context): void {
    const key = this.#table.get(readStateKey(recordKey)?.key ?? "");
    this.#orphanKeeper.rescue(key, recordKey, fromContribution(contribution), ctx);
  }

  // ── Timers ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  nextDeadline(): Millis {
    if (this.#presence.isDue || this.#skew.isDue) return 0;
    return this.#orphanKeeper.nextDeadline();
  }

  tick(ctx: Context): void {
    const late = this.#skew.takeUnlogged();
    if (late) ctx.log("warn", "state_clock_skew", { hub: late.hub, ahead_ms: late.aheadMs });
    if (this.#presence.isDue) this.#reviewPresence(ctx);
    this.#orphanKeeper.tick(ctx);
  }

  // ── Status ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  status(now: Millis): EventualStatus {
    const removed = this.tombstones.size;
    return {
      keys: this.#table.size - removed,
      removed_keys: removed,
      conflicts_open: this.#conflicts.open,
      clock: { ahead_ms: this.#clock.aheadOf(now), ...this.#skew.status() },
    };
  }

  limits(): Readonly<Record<string, { readonly used: number; readonly max: number }>> {
    return {
      state_keys: { used: this.#table.size, max: this.#options.config.state.maxKeys },
      state_conflicts: { used: this.#conflicts.size, max: MAX_CONFLICTS },
    };
  }

  /** Returns the state hash of every key, including deleted keys. */
  fingerprints(): ReadonlyMap<string, number> {
    return new Map([...this.#table.all()].map((key) => [key.key, key.fingerprint]));
  }

  #receive(name: string, source: Source): void {
    const { origin, contribution, since: now } = source;
    const stamp = newestStamp(contribution);
    if (this.#skew.admits(origin, stamp, now)) this.#clock.observe(stamp);
    const key = this.#table.at(name);
    const { regressed } = key.receive(source);
    const tombstone = tombstoneFor(this.#options, key, source);
    if (tombstone) key.merge(tombstone, now);
    this.#conflicts.review(name, key.state, contribution.entries, now);
    const isOwnCopy = isOnBehalf(source) && origin === this.#options.self;
    const isAway = this.#presence.goneSince(source) !== null;
    const isUntidy = findPrunable(key.state, this.#options, null).length + findOutdated(key, this.#options).length > 0;
    if (key.isDead || isAway || isOwnCopy || regressed || tombstone || isUntidy)
      this.#orphanKeeper.scheduleReview(name, now);
  }

  #reviewPresence({ now }: Context): void {
    const changed = this.#presence.review(now);
    if (changed.size === 0) return;
    for (const key of this.#table.all()) {
      if (key.isDead || [...key.sources].some(({ origin }) => changed.has(origin)))
        this.#orphanKeeper.scheduleReview(key.key, now);
    }
  }

  #list<Shown extends { readonly key: string }>(
    { prefix, cursor, limit }: Omit<Extract<StateRequest, { kind: "state-eventual-list" }>, "kind">,
    show: (key: EventualKey) => Shown | undefined,
  ): Reply<{ readonly keys: readonly Shown[]; readonly next_cursor: string | null }> {
    const size = pageSize(limit);
    const keys: Shown[] = [];
    let bytes = 0;
    for (const key of this.#table.from(prefix, cursor)) {
      if (keys.length === size || bytes > MAX_PAGE_BYTES)
        return answered({ keys, next_cursor: keys.at(-1)?.key ?? null });
      const value = show(key);
      if (!value) continue;
      keys.push(value);
      bytes += JSON.stringify(value).length;
    }
    return answered({ keys, next_cursor: null });
  }

  #listConflicts({
    prefix = "",
    cursor,
    limit,
  }: Extract<StateRequest, { kind: "state-conflicts" }>): Reply<StateAnswers["state-conflicts"]> {
    const before = cursor === undefined ? Number.POSITIVE_INFINITY : Number(cursor);
    if (Number.isNaN(before))
      return refused(400, "cursor_invalid", "Invalid cursor. Omit it to start from the first page.");
    const size = pageSize(limit);
    const conflicts: Conflict[] = [];
    for (const [, conflict] of this.#conflicts.list(prefix, before)) {
      if (conflicts.length === size) return answered({ conflicts, next_cursor: conflicts.at(-1)?.conflict_id ?? null });
      conflicts.push(conflict);
    }
    return answered({ conflicts, next_cursor: null });
  }
}
