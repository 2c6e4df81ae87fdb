/**
 * Creates audit records for write requests. A record is stored in the same step as its change. For a consensus write it
 * is stored when the request arrives, so it shows the attempt even if the hub crashes. Rejected requests leave no
 * record. The ring of the latest records spreads by gossip and aggregates repeated changes. The archive has one row per
 * administrative change, and the log has one line per change.
 */

import { BoundedMap } from "../../base/bounded-map.ts";
import type { Caller } from "../../base/caller.ts";
import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import { answered, type Reply } from "../../base/problem.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { LogFields } from "../../base/telemetry/log-events.ts";
import { type Removal, reasonFor } from "../../base/telemetry/removals.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { type AuditRecord, MAX_AUDITED, NAME_BYTES, TARGET_BYTES } from "../../base/wire/audit-records.ts";
import { RESERVED } from "../../protocols/reserved-keys/keys.ts";
import { ArchiveWriter, categoryOf, DECISIONS, type Draft, isVoid, type StoredArchive } from "./archive.ts";
import { NAMED_PER_WINDOW, OTHER_TARGETS, RECORDS_PER_WINDOW, WINDOW_MS } from "./ring.ts";

/** Denied requests are aggregated over a longer window, so that they cannot evict the records of real changes. */
const REFUSED_WINDOW_MS: DurationMs = 24 * 3_600_000;
/** Minimum interval between two publications of the same record. */
const PUBLISH_EVERY_MS: DurationMs = 5_000;
const MAX_STREAKS = 1_024;

export interface AuditedChange {
  readonly action: string;
  readonly target: string;
}

export interface AuditStore {
  of(hubId: HubId): Iterable<AuditRecord>;
  keep(record: AuditRecord, out: Outbox): void;
  discard(number: number, out: Outbox): void;
  publish(record: AuditRecord, ctx: Context): void;
}

interface Entry {
  readonly streak: Streak;
  /** The target of all its changes, in full. Null if it counts those for which the streak has no record left. */
  readonly target: string | null;
  /** The record's number is 0 until it is first stored. */
  record: AuditRecord;
  /** Number of requests that have not been answered yet. */
  awaited: number;
  /** The part number of the next archived change. Part 0 is reserved for the change that the record itself names. */
  nextPart: number;
  /** True if the current version of the record is stored. */
  stored: boolean;
  /** Earliest time of the next publication. */
  publishAt: Millis;
}

interface Streak {
  readonly since: Millis;
  records: number;
  last: Entry | null;
  others: Entry | null;
}

interface Pending {
  readonly entry: Entry;
  readonly change: AuditedChange;
  readonly caller: typeof NOBODY;
  readonly drafts: readonly Draft[];
}

const NOBODY: Pick<Caller, "subject" | "role" | "tokenId" | "requestId"> = {
  subject: "",
  role: null,
  tokenId: null,
  requestId: "",
};

export class AuditTrail {
  readonly #self: HubId;
  readonly #store: AuditStore;
  readonly #archive: ArchiveWriter;
  /** Unanswered requests, by request id. */
  readonly #pending = new Map<string, Pending>();
  readonly #streaks = new BoundedMap<string, Streak>(MAX_STREAKS);
  /** Entries with changes that are not yet stored or not yet published. */
  readonly #open = new Set<Entry>();
  readonly #drops: Drops | undefined;
  #highest: number;

  constructor(self: HubId, store: AuditStore, stored: StoredArchive, drops?: Drops) {
    this.#drops = drops;
    this.#self = self;
    this.#store = store;
    this.#archive = new ArchiveWriter(stored);
    this.#highest = stored.archivedUpTo ?? 0;
  }

  /** Only the archive records the changes after the first. */
  asked(id: string, [change, ...implied]: readonly AuditedChange[], caller: Caller | undefined, now: Millis): void {
    if (change) this.#pending.set(id, this.#begin(change, caller ?? NOBODY, now, implied));
  }

  removed({ action, target }: Removal, ctx: Pick<Context, "now" | "log">): void {
    this.#end(this.#begin({ action, target }, NOBODY, ctx.now), answered(null), ctx);
  }

  #begin(change: AuditedChange, caller: typeof NOBODY, now: Millis, implied: readonly AuditedChange[] = []): Pending {
    const entry = this.#entryFor(change, caller, now);
    entry.awaited += 1;
    this.#change(entry, { unsettled: entry.record.unsettled + 1 });
    const drafts: Draft[] = [];
    for (const one of [change, ...implied]) {
      const category = categoryOf({ ...one, role: caller.role });
      if (category === null) continue;
      const draft = { countedIn: entry, part: entry.nextPart++, category, record: recordOf(one, caller, now) };
      this.#archive.change(draft, { unsettled: 1 });
      drafts.push(draft);
    }
    return { entry, change, caller, drafts };
  }

  answered(id: string, reply: Reply, ctx: Pick<Context, "now" | "log">): void {
    const pending = this.#pending.get(id);
    if (!pending) return;
    this.#pending.delete(id);
    this.#end(pending, reply, ctx);
  }

  #end(pending: Pending, reply: Reply, ctx: Pick<Context, "now" | "log">): void {
    const { entry, caller } = pending;
    const isUnknown = !reply.ok && reply.problem.code === "outcome_unknown";
    if (reply.ok || isUnknown)
      ctx.log("info", "change_made", { ...logFields(pending), outcome: isUnknown ? "unknown" : "done" });
    const outcome = { at: ctx.now, until: ctx.now, count: reply.ok ? 1 : 0, unsettled: 0 };
    if (!isUnknown) for (const draft of pending.drafts) this.#archive.change(draft, outcome);
    const { count, unsettled, at } = entry.record;
    entry.awaited -= 1;
    if (reply.ok) {
      const last = { until: ctx.now, requestId: entry.target === null ? "" : cut(caller.requestId) };
      const { stored } = entry;
      this.#change(entry, { ...last, at: count === 0 ? ctx.now : at, count: count + 1, unsettled: unsettled - 1 });
      // A consensus write is already stored as unsettled. Its reply need not wait for the disk merely to raise a count.
      if (count > 0) entry.stored = stored;
    } else if (isUnknown) this.#change(entry, {});
    else this.#change(entry, { unsettled: unsettled - 1 });
  }

  /** Stores all changed entries in the current step's transaction. */
  store(ctx: Context): void {
    if (!this.#archive.hasImported) this.importRing(ctx);
    for (const entry of this.#open) {
      if (entry.stored) continue;
      entry.stored = true;
      if (isVoid(entry.record)) this.#forget(entry, ctx);
      else this.#store.keep(this.#numbered(entry, ctx), ctx);
    }
    this.#archive.store(ctx);
  }

  /** Takes note of the records in this hub's ring that this process has not created. */
  importRing(ctx: Context): void {
    const ring = [...this.#store.of(this.#self)];
    for (const { number } of ring) this.#highest = Math.max(this.#highest, number);
    this.#archive.import(ring, ctx);
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const entry of this.#open) if (shouldPublish(entry)) next = Math.min(next, entry.publishAt);
    return next;
  }

  tick(ctx: Context): void {
    for (const entry of this.#open) {
      if (!shouldPublish(entry) || entry.publishAt > ctx.now) continue;
      this.#store.publish(this.#numbered(entry, ctx), ctx);
      entry.publishAt = ctx.now + PUBLISH_EVERY_MS;
      entry.stored = true;
      this.#open.delete(entry);
    }
  }

  #change(entry: Entry, changed: Partial<AuditRecord>): void {
    entry.record = { ...entry.record, ...changed };
    entry.stored = false;
    this.#open.add(entry);
  }

  #entryFor(change: AuditedChange, caller: typeof NOBODY, now: Millis): Entry {
    const { subject, role } = caller;
    const windowMs = change.action === "refused" ? REFUSED_WINDOW_MS : WINDOW_MS;
    // A record must not count both ordinary and administrative changes, because the archive replaces only the latter.
    const category = categoryOf({ ...change, role });
    const streak = this.#streakOf(`${change.action} ${category} ${role} ${subject}`, windowMs, now);
    const record = recordOf(change, caller, now);
    const { last, records } = streak;
    // Only the last record may count on, because each counting record is published again and again.
    const isRepeat = last?.target === change.target && last.record.tokenId === record.tokenId;
    if (isRepeat && records >= RECORDS_PER_WINDOW) return last;
    const fresh = { streak, awaited: 0, nextPart: category === null ? 1 : 0, stored: false, publishAt: 0 };
    if (records < NAMED_PER_WINDOW) {
      streak.records += 1;
      streak.last = { ...fresh, target: change.target, record };
      return streak.last;
    }
    // Every build derives a record's category from its target.
    const target = category === DECISIONS ? RESERVED + OTHER_TARGETS : OTHER_TARGETS;
    streak.others ??= { ...fresh, target: null, record: { ...record, target, tokenId: null, requestId: "" } };
    return streak.others;
  }

  #streakOf(name: string, windowMs: DurationMs, now: Millis): Streak {
    const known = this.#streaks.get(name);
    if (known && now - known.since < windowMs) return known;
    const streak: Streak = { since: now, records: 0, last: null, others: null };
    this.#streaks.renew(name, streak);
    return streak;
  }

  /** Assigns the next ring buffer slot to an entry that has none, or whose slot has been overwritten. */
  #numbered(entry: Entry, ctx: Context): AuditRecord {
    const { number } = entry.record;
    if (number > 0 && this.#highest - number < MAX_AUDITED) return entry.record;
    this.importRing(ctx);
    this.#highest += 1;
    if (this.#highest > MAX_AUDITED) this.#drops?.dropped("audit_ring");
    this.#archive.created(this.#highest);
    entry.record = { ...entry.record, number: this.#highest };
    return entry.record;
  }

  /** Discards an entry whose requests were all rejected. */
  #forget(entry: Entry, out: Outbox): void {
    const { number } = entry.record;
    this.#open.delete(entry);
    if (entry.target === null) entry.streak.others = null;
    else entry.streak.records -= 1;
    if (entry.streak.last === entry) entry.streak.last = null;
    // There is nothing to discard if the entry was never stored or its slot has been reused.
    if (number === 0 || this.#highest - number >= MAX_AUDITED) return;
    this.#store.discard(number, out);
    if (number === this.#highest) this.#highest -= 1;
  }
}

function recordOf({ action, target }: AuditedChange, caller: typeof NOBODY, now: Millis): AuditRecord {
  const { subject, role, tokenId, requestId } = caller;
  return {
    number: 0,
    action: cut(action),
    target: cutToBytes(target, TARGET_BYTES),
    subject: cut(subject),
    role,
    tokenId: tokenId === null ? null : cut(tokenId),
    requestId: cut(requestId),
    at: now,
    until: now,
    count: 0,
    unsettled: 0,
  };
}

function logFields({ change, caller }: Pending): LogFields {
  const { subject, role, tokenId, requestId } = caller;
  const reason = reasonFor(change.action);
  return { ...change, ...(reason && { reason }), subject, role, token_id: tokenId, request_id: requestId };
}

/** An entry is not published while all of its requests could still be rejected. */
function shouldPublish({ record, awaited }: Entry): boolean {
  return record.count > 0 || record.unsettled > awaited;
}

function cut(text: string): string {
  return cutToBytes(text, NAME_BYTES);
}
