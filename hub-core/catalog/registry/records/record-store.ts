/** The replicated record store, with one log per origin and a version vector. `catalog.ts` interprets the records. */

import type { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import {
  type CompactionRecord,
  isDetailKey,
  isStateKey,
  type RecordBody,
  type Rumor,
  type RumorStore,
  recordKeys,
  rulesOf,
  rumor as rumorCodec,
  type VersionVector,
} from "../../../base/wire/catalog.ts";
import type { RecordKind, RecordRules } from "../../../base/wire/record-kind.ts";
import { VectorDigest } from "../../../base/wire/vector-digest.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import { ChangeJournal } from "../../view/change-journal.ts";
import {
  MAX_AUDIT_BYTES,
  MAX_AUDIT_RECORDS,
  MAX_ORIGINS,
  MAX_RECORD_BYTES_KEPT,
  MAX_RECORDS,
  MAX_STATE_BYTES,
  MAX_STATE_RECORDS,
  RESERVE,
  STATE_ROOM,
} from "../limits.ts";
import { Kinds } from "./kinds.ts";
import { OriginLog } from "./origin-log.ts";
import { Quota } from "./quota.ts";
import { releaseRumor, sharedRumor } from "./shared-rumors.ts";

interface StoreListener {
  /** Called when a record changes. `body` is null if it was removed. */
  changed(origin: HubId, key: string, body: RecordBody | null, now: Millis): void;
  /** Called when a peer sends one of our own records that our log lacks, which means that we lost our storage. */
  echoed(rumor: Rumor, now: Millis): void;
  /** Called when a peer has this hub's own log up to sequence number `upTo`. */
  numbered(upTo: number): void;
  /**
   * Called when a peer's copy of our log ends before our first sequence number, which means that we lost our storage.
   */
  remembered(): void;
}

export interface StoreOptions {
  readonly self: HubId;
  readonly records: readonly RecordKind[];
  readonly metrics: Metrics;
  readonly listener: StoreListener;
  /** True if a new log of this origin begins as an outline. */
  skipsDetailsOf?(origin: HubId): boolean;
}

export class RecordStore implements RumorStore {
  readonly #o: StoreOptions;
  readonly #logs = new Map<HubId, OriginLog>();
  readonly #digest = new VectorDigest();
  readonly catalogQuota = new Quota({ name: "records", records: MAX_RECORDS, bytes: MAX_RECORD_BYTES_KEPT });
  readonly stateQuota = new Quota(
    { name: "state", records: MAX_STATE_RECORDS, bytes: MAX_STATE_BYTES },
    STATE_ROOM.kept,
  );
  readonly auditQuota = new Quota({ name: "audit", records: MAX_AUDIT_RECORDS, bytes: MAX_AUDIT_BYTES });
  readonly #quotas = new Map<RecordRules["quota"], Quota>([
    ["catalog", this.catalogQuota],
    ["state", this.stateQuota],
    ["audit", this.auditQuota],
  ]);
  readonly kinds: Kinds;
  /** For each log whose gaps were abandoned, the sequence number up to which it is really complete. */
  readonly #givenUp = new Map<HubId, number>();
  /** For each log, the highest sequence number that found no room. */
  readonly #rejected = new Map<HubId, number>();
  readonly #journal = new ChangeJournal<HubId>(JOURNAL_ENTRIES, 0);
  /** Origins whose latest compaction has not been applied to our copy of their log. */
  readonly #compacted = new Set<HubId>();
  #version = 0;
  #nextExpiry: Millis = Number.POSITIVE_INFINITY;
  #vouchesForOwn = true;
  #firstOwn = 0;
  /** How far the pages of a peer's copy of our lost log have arrived without a gap. */
  #fetchedOwn = 0;

  constructor(options: StoreOptions) {
    this.#o = options;
    this.kinds = new Kinds(options.records);
    for (const { quota } of options.records) if (typeof quota !== "string") this.#quotas.set(quota, new Quota(quota));
  }

  get origins(): number {
    return this.#logs.size;
  }

  /** True until every record that found no room has arrived again, or was superseded. */
  get lacksRecords(): boolean {
    for (const origin of this.#rejected.keys()) if (this.#lacksRecordsOf(origin)) return true;
    return false;
  }

  #lacksRecordsOf(origin: HubId): boolean {
    return this.completeTo(origin) < (this.#rejected.get(origin) ?? 0);
  }

  /** Earliest time at which a record may expire. */
  get nextExpiry(): Millis {
    return this.#nextExpiry;
  }

  vector(): VersionVector {
    const vector = new Map<HubId, number>();
    for (const [origin, log] of this.#logs) if (log.completeUpTo > 0) vector.set(origin, log.completeUpTo);
    if (!this.#vouchesForOwn) vector.delete(this.#o.self);
    return vector;
  }

  completeTo(origin: HubId): number {
    if (origin === this.#o.self && !this.#vouchesForOwn) return this.#fetchedOwn;
    return this.#logs.get(origin)?.completeUpTo ?? 0;
  }

  digest(): readonly [number, number] {
    return this.#digest.value;
  }

  covers(origin: HubId, seq: number, key: string): boolean {
    const log = this.#logs.get(origin);
    return log !== undefined && (log.seen(seq) || (log.newest(key)?.seq ?? 0) >= seq);
  }

  get(origin: HubId, seq: number): Rumor | undefined {
    return this.#logs.get(origin)?.at(seq);
  }

  newest(origin: HubId, key: string): Rumor | undefined {
    return this.#logs.get(origin)?.newest(key);
  }

  /** Increases with every change to any log. */
  get version(): number {
    return this.#version;
  }

  /** Returns the origins whose logs changed after `version`, or null if the journal does not reach back that far. */
  changedSince(version: number): readonly HubId[] | null {
    return this.#journal.since(version);
  }

  /** True if the store has any record of `origin` other than history. */
  holds(origin: HubId): boolean {
    return this.#logs.get(origin)?.isSpent === false;
  }

  hubs(): Iterable<HubId> {
    return this.#logs.keys();
  }

  rumorsOf(origin: HubId): Rumor[] {
    return this.#logs.get(origin)?.rumors() ?? [];
  }

  changesSince(
    origin: HubId,
    after: number,
    maxBytes: number,
    maxRumors = Number.POSITIVE_INFINITY,
    isOutline = false,
  ): { rumors: readonly Rumor[]; upTo: number; more: boolean } {
    const log = this.#logs.get(origin);
    // An outline must not pass for the whole log.
    if (!log || (log.isOutline && !isOutline)) return { rumors: [], upTo: after, more: false };
    if (origin === this.#o.self && after > 0 && after < this.#firstOwn) this.#o.listener.remembered();
    // Do not report abandoned gaps as complete, because the peer may still get those records elsewhere.
    const vouched = this.#givenUp.get(origin) ?? log.completeUpTo;
    const rumors: Rumor[] = [];
    let room = maxBytes;
    for (const entry of log.since(after)) {
      if (isOutline && isDetailKey(entry.key)) continue;
      room -= rumorCodec.size(entry, NEWEST_VERSION);
      // Always include the first record. Otherwise an oversized one would block the log forever.
      if ((room < 0 || rumors.length >= maxRumors) && rumors.length > 0) {
        const upTo = (rumors.at(-1) as Rumor).seq;
        // We cannot complete the peer's log beyond our own gap. It must fetch the rest from another hub.
        return { rumors, upTo: Math.min(upTo, vouched), more: upTo <= vouched };
      }
      rumors.push(entry);
    }
    return { rumors, upTo: Math.max(after, vouched), more: false };
  }

  apply(rumor: Rumor, _from: HubId, now: Millis): "applied" | "stale" | "rejected" {
    const { origin, seq, key } = rumor;
    if (origin === this.#o.self) {
      const log = this.#log(origin);
      const unknown = this.#vouchesForOwn ? seq > log.completeUpTo : seq > (log.newest(key)?.seq ?? 0);
      if (unknown) this.#o.listener.echoed(rumor, now);
      return "stale";
    }
    if (!this.kinds.fits(key, rumor.body)) return this.#reject("key");
    const log = this.#logs.get(origin) ?? this.#admit(origin);
    if (!log) return this.#reject("origins");
    if (log.isOutline && isDetailKey(key)) return "stale";
    // A record from an abandoned gap is still accepted if it arrives later.
    if (log.seen(seq) && seq <= (this.#givenUp.get(origin) ?? seq)) return "stale";
    const known = log.newest(key);
    if (known && known.seq >= seq) {
      this.#see(origin, log, seq);
      return "stale";
    }
    if (rumor.expiresAt !== null && rumor.expiresAt <= now) {
      this.#see(origin, log, seq);
      return this.drop(origin, key, now) ? "applied" : "stale";
    }
    const rules = this.kinds.at(key);
    const quota = this.quotaOf(rules);
    if (!this.#hasRoom(quota, rumor, known)) {
      this.#reject(quota.name);
      if (rules.lifetime !== "history") {
        this.#logs.set(origin, log);
        this.#rejected.set(origin, Math.max(seq, this.#rejected.get(origin) ?? 0));
        return "rejected";
      }
      // Skip the record instead of leaving a gap. The history of dead hubs is kept, so space may never become free.
      this.#see(origin, log, seq);
      return "stale";
    }
    if (rumor.body.kind === "compaction") this.#compacted.add(origin);
    this.#put(origin, log, rumor, now);
    this.#see(origin, log, seq);
    return "applied";
  }

  /** A full catalog takes no further cluster. It still takes the health, the drains and the removals of the others. */
  #hasRoom(quota: Quota, rumor: Rumor, known: Rumor | undefined): boolean {
    if (quota.hasRoom(rumor, known)) return true;
    if (quota !== this.catalogQuota) return false;
    return known?.body.kind === "cluster" || (rumor.body.kind !== "cluster" && quota.fullness < 1 + RESERVE);
  }

  completeUpTo(origin: HubId, upTo: number): void {
    if (origin === this.#o.self) {
      // After the last page, the next peer's copy begins.
      this.#fetchedOwn = upTo < this.#firstOwn ? upTo : 0;
      return this.#o.listener.numbered(upTo);
    }
    const log = this.#logs.get(origin) ?? this.#admit(origin);
    if (log) this.#complete(origin, log, upTo);
  }

  /** Like `completeUpTo`, after a peer has left out the details. */
  completeOutline(origin: HubId, upTo: number): void {
    const log = this.#logs.get(origin) ?? this.#admit(origin);
    if (log?.isOutline) this.#complete(origin, log, upTo);
  }

  lastOfOutline(origin: HubId, bound: number): number {
    return this.#logs.get(origin)?.lastOfOutline(bound) ?? 0;
  }

  /** Reduces our copy of a log to its outline. */
  dropDetails(origin: HubId, now: Millis): void {
    const log = this.#logs.get(origin);
    if (!log || log.isOutline) return;
    log.isOutline = true;
    for (const { key } of log.rumors()) if (isDetailKey(key)) this.drop(origin, key, now);
  }

  /** Undoes `dropDetails`, so that the whole log is requested again. Returns false if our copy is no outline. */
  wantDetails(origin: HubId): boolean {
    const log = this.#logs.get(origin);
    if (!log?.isOutline) return false;
    log.isOutline = false;
    this.#givenUp.set(origin, 0);
    return this.reopen(origin);
  }

  /** Adds one of our own records. Our log is by definition complete up to it. */
  putOwn(rumor: Rumor, now: Millis): void {
    const log = this.#log(rumor.origin);
    this.#put(rumor.origin, log, rumor, now);
    this.#complete(rumor.origin, log, rumor.seq);
  }

  /** Marks our own sequence numbers up to `upTo` as used. */
  completeOwn(upTo: number): void {
    this.#complete(this.#o.self, this.#log(this.#o.self), upTo);
  }

  /** The first sequence number of our log, or 0 if an older build began it. */
  get firstOwn(): number {
    return this.#firstOwn;
  }

  /** Sets the first sequence number of our log. Lower numbers predate a loss of storage. */
  beginOwn(first: number): void {
    this.#firstOwn = first;
  }

  /** While false, our own log is omitted from the version vector, so that peers send us their copies of it. */
  vouchForOwn(vouches: boolean): void {
    if (vouches === this.#vouchesForOwn) return;
    this.#vouchesForOwn = vouches;
    this.#fetchedOwn = 0;
    const { completeUpTo } = this.#log(this.#o.self);
    if (vouches) this.#digest.moved(this.#o.self, 0, completeUpTo);
    else this.#digest.moved(this.#o.self, completeUpTo, 0);
  }

  drop(origin: HubId, key: string, now: Millis): boolean {
    const dropped = this.#logs.get(origin)?.drop(key);
    if (!dropped) return false;
    this.quotaOf(this.kinds.at(key)).dropped(dropped);
    // The full hubs of this isolate keep the details that a hub drops when it becomes lean.
    if (!(this.#logs.get(origin)?.isOutline && isDetailKey(key))) releaseRumor(dropped);
    this.#changed(origin);
    this.#o.listener.changed(origin, key, null, now);
    return true;
  }

  /** Drops expired records unless `keep` returns true. Returns the dropped ones. */
  expire(now: Millis, keep: (rumor: Rumor) => boolean): Rumor[] {
    const expired: Rumor[] = [];
    let next = Number.POSITIVE_INFINITY;
    for (const log of this.#logs.values()) {
      for (const rumor of log.rumors()) {
        if (rumor.expiresAt === null) continue;
        // The gap may hold the contribution that this one has replaced.
        const coversGap = rumor.seq > log.completeUpTo && isStateKey(rumor.key);
        if (rumor.expiresAt > now) next = Math.min(next, rumor.expiresAt);
        else if (!coversGap && !keep(rumor)) expired.push(rumor);
        else next = Math.min(next, now + KEPT_RECHECK_MS);
      }
    }
    for (const { origin, key } of expired) this.drop(origin, key, now);
    this.#nextExpiry = next;
    return expired;
  }

  /** True if `dropVoid` has work to do. */
  get hasVoid(): boolean {
    for (const origin of this.#compacted) if (this.compactionOf(origin)) return true;
    return false;
  }

  /** Drops the records that their origins have declared void (REG-101). */
  dropVoid(now: Millis): void {
    for (const origin of this.#compacted) {
      const compaction = this.compactionOf(origin);
      if (!compaction) continue;
      this.#compacted.delete(origin);
      for (const { key, seq, body } of this.rumorsOf(origin)) {
        const isVoid = seq < compaction.from ? rulesOf(body).isVoidIfLost : this.kinds.at(key).isCompacted;
        if (isVoid && seq <= compaction.upTo) this.drop(origin, key, now);
      }
    }
  }

  /** Returns the origin's latest compaction, once all the records that it published again have arrived. */
  compactionOf(origin: HubId): CompactionRecord | undefined {
    const rumor = this.newest(origin, recordKeys.compaction);
    return rumor?.body.kind === "compaction" && this.receivedTo(origin) >= rumor.seq ? rumor.body : undefined;
  }

  /** Like `completeTo`, but ends at a gap that was given up. */
  receivedTo(origin: HubId): number {
    return this.#givenUp.get(origin) ?? this.completeTo(origin);
  }

  /** Treats a dead origin's log as complete, because no live hub can fill its gaps. */
  giveUpGaps(origin: HubId): void {
    const log = this.#logs.get(origin);
    if (!log?.hasGap || this.#lacksRecordsOf(origin)) return;
    if (!this.#givenUp.has(origin)) this.#givenUp.set(origin, log.completeUpTo);
    this.#complete(origin, log, log.highest);
  }

  /** Undoes `giveUpGaps`, so that the missing records are requested again. Returns false if no gaps were abandoned. */
  reopen(origin: HubId): boolean {
    const from = this.#givenUp.get(origin);
    const log = this.#logs.get(origin);
    this.#givenUp.delete(origin);
    if (from === undefined || log === undefined) return false;
    this.#digest.moved(origin, log.completeUpTo, from);
    log.reopen(from);
    this.#changed(origin);
    return true;
  }

  /**
   * Drops an origin's records except its history. Its version vector entry stays, so that peers do
   * not resend them.
   */
  collect(origin: HubId, now: Millis): void {
    const log = this.#logs.get(origin);
    if (!log) return;
    this.#compacted.delete(origin);
    this.#rejected.delete(origin);
    // If the hub returns, it publishes everything again, so its old gaps no longer matter.
    this.#givenUp.delete(origin);
    for (const { key } of log.rumors()) if (this.kinds.at(key).lifetime !== "history") this.drop(origin, key, now);
  }

  gapped(): HubId[] {
    return [...this.#logs].filter(([, log]) => log.hasGap).map(([origin]) => origin);
  }

  quotaOf({ quota }: RecordRules): Quota {
    return this.#quotas.get(quota) as Quota;
  }

  #log(origin: HubId): OriginLog {
    let log = this.#logs.get(origin);
    if (!log) {
      log = new OriginLog(this.kinds);
      this.#logs.set(origin, log);
    }
    return log;
  }

  /** Creates a log for a new origin, evicting an empty one if necessary. The caller adds it to `#logs`. */
  #admit(origin: HubId): OriginLog | undefined {
    if (this.#logs.size >= MAX_ORIGINS && !this.#evict()) return undefined;
    const log = new OriginLog(this.kinds);
    log.isOutline = this.#o.skipsDetailsOf?.(origin) ?? false;
    return log;
  }

  #evict(): boolean {
    for (const [origin, log] of this.#logs) {
      if (!log.isSpent || origin === this.#o.self) continue;
      for (const { key } of log.rumors()) this.drop(origin, key, 0);
      this.#digest.moved(origin, log.completeUpTo, 0);
      this.#logs.delete(origin);
      this.#rejected.delete(origin);
      return true;
    }
    return false;
  }

  #put(origin: HubId, log: OriginLog, given: Rumor, now: Millis): void {
    const before = log.newest(given.key);
    if (before) releaseRumor(before);
    const rumor = sharedRumor(given);
    this.#logs.set(origin, log);
    const quota = this.quotaOf(this.kinds.at(rumor.key));
    if (before) quota.dropped(before);
    quota.put(rumor);
    log.put(rumor);
    this.#changed(origin);
    if (rumor.expiresAt !== null) this.#nextExpiry = Math.min(this.#nextExpiry, rumor.expiresAt);
    this.#o.listener.changed(origin, rumor.key, rumor.body, now);
  }

  #see(origin: HubId, log: OriginLog, seq: number): void {
    this.#logs.set(origin, log);
    const before = log.completeUpTo;
    log.see(seq);
    if (log.completeUpTo !== before) this.#changed(origin);
    if (log.completeUpTo !== before) this.#digest.moved(origin, before, log.completeUpTo);
  }

  #complete(origin: HubId, log: OriginLog, upTo: number): void {
    this.#logs.set(origin, log);
    const before = log.completeUpTo;
    log.complete(upTo);
    if (log.completeUpTo !== before) this.#changed(origin);
    if (origin === this.#o.self && !this.#vouchesForOwn) return;
    if (log.completeUpTo !== before) this.#digest.moved(origin, before, log.completeUpTo);
  }

  #changed(origin: HubId): void {
    this.#version += 1;
    this.#journal.add(this.#version, origin);
  }

  #reject(limit: string): "rejected" {
    this.#o.metrics.count("registry_rumors_rejected_total", 1, { limit });
    return "rejected";
  }
}

/** Number of changes kept for `changedSince`. */
const JOURNAL_ENTRIES = 1_024;
const KEPT_RECHECK_MS = 60_000;
