/**
 * Finds out when every hub has confirmed a deletion, so that its tombstone can go (REG-100). A hub asks by listing the
 * tombstone's fingerprint in its report. Every other hub lists it too, once it holds no record that the tombstone
 * suppresses. Time plays no part, so a hub can be away for as long as it likes.
 *
 * A lean hub never sees a removal in another region, so it only echoes the fingerprint. The full hubs of its region
 * confirm for it when they have its log up to that echo (LEAN-7).
 */
import type { Context } from "../../../base/machine/outbox.ts";
import type { Awaited, Confirmer, TombstoneHolder } from "../../../base/machine/tombstones.ts";
import { hash32 } from "../../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../../base/types.ts";
import { isGone, type MemberState, type RecordBody } from "../../../base/wire/catalog.ts";
import { MAX_TOMBSTONES_PUBLISHED } from "../../../base/wire/state-records.ts";

type ReportRecord = Extract<RecordBody, { kind: "state-graves" }>;

export interface ConfirmationsOptions {
  readonly self: HubId;
  /** Returns the state of every hub that is known to have existed. */
  census(): ReadonlyMap<HubId, MemberState>;
  holders(): readonly TombstoneHolder[];
  /** Says whether a hub is lean, and if so, whether it belongs to this hub's region. */
  leanness(hub: HubId): "full" | "lean-here" | "lean-abroad";
  /** True if we have the hub's log up to its latest report. */
  hasLogToReport(hub: HubId): boolean;
  publish(report: ReportRecord, ctx: Context): void;
}

/** Minimum interval between two rounds. Deletions in between are batched. */
const ROUND_MS: DurationMs = 10_000;

interface Report {
  readonly fingerprints: ReadonlySet<number>;
  readonly echoed: ReadonlySet<number>;
  /** Hash of the hubs that the reporter waits for. It reveals a hub that only some others know yet. */
  readonly census: number;
}

export class Confirmations implements Confirmer {
  readonly #o: ConfirmationsOptions;
  /** The reports that list something, including this hub's. */
  readonly #reports = new Map<HubId, Report>();
  /** The hubs that had to confirm in the last round, and their hash. Null while a failed hub cannot. */
  #asked: { readonly hubs: readonly HubId[]; readonly census: number } | null = null;
  /** The lean hubs of this region, in the last round. */
  #lean: readonly HubId[] = [];
  #roundAt: Millis = Number.POSITIVE_INFINITY;
  #lastRoundAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: ConfirmationsOptions) {
    this.#o = options;
  }

  changed(now: Millis): void {
    this.#roundAt = Math.min(this.#roundAt, Math.max(now, this.#lastRoundAt + ROUND_MS));
  }

  /** Call when a hub may have failed, left or returned. An idle hub without tombstones stays asleep. */
  censusChanged(now: Millis): void {
    const mayEcho = this.#reports.size > 0 && this.#o.leanness(this.#o.self) !== "full";
    if (mayEcho || this.#o.holders().some(({ hasTombstones }) => hasTombstones)) this.changed(now);
  }

  receive(origin: HubId, body: RecordBody | null, now: Millis): void {
    if (body?.kind === "state-graves" && body.graves.length + body.echoed.length > 0)
      this.#reports.set(origin, { fingerprints: setOf(body.graves), echoed: setOf(body.echoed), census: body.census });
    else this.#reports.delete(origin);
    if (origin !== this.#o.self) this.censusChanged(now);
  }

  isConfirmed(fingerprint: number, isDetail = false): boolean {
    const asked = this.#asked;
    if (asked === null) return false;
    return asked.hubs.every((hub) => {
      const report = this.#reports.get(hub);
      if (report?.census === asked.census && report.fingerprints.has(fingerprint)) return true;
      return isDetail && this.#o.leanness(hub) === "lean-abroad";
    });
  }

  speaksForRegion(fingerprint: number): boolean {
    return this.#lean.every((hub) => {
      const report = this.#reports.get(hub);
      return (report?.echoed.has(fingerprint) || report?.fingerprints.has(fingerprint)) && this.#o.hasLogToReport(hub);
    });
  }

  awaited(): Awaited {
    const census = [...this.#o.census()];
    const inState = (wanted: MemberState): HubId[] => census.flatMap(([hub, state]) => (state === wanted ? [hub] : []));
    return { failed: inState("failed").sort(), left: inState("left").sort() };
  }

  nextDeadline(): Millis {
    return this.#roundAt;
  }

  tick(ctx: Context): void {
    if (this.#roundAt > ctx.now) return;
    this.#roundAt = Number.POSITIVE_INFINITY;
    this.#lastRoundAt = ctx.now;
    const awaited = this.awaited();
    const hubs = [...this.#o.census()].flatMap(([hub, state]) => (isGone(state) ? [] : [hub])).sort();
    this.#asked = awaited.failed.length > 0 ? null : { hubs, census: hashOf(hubs) };
    this.#lean = hubs.filter((hub) => this.#o.leanness(hub) === "lean-here");
    // The rest of a log arrives without a new report, which would start the next round.
    if (this.#lean.some((hub) => this.#reports.has(hub) && !this.#o.hasLogToReport(hub))) this.censusChanged(ctx.now);
    this.#report(this.#asked === null ? [] : this.#toList(hubs, awaited.left, ctx), hashOf(hubs), ctx);
    for (const holder of this.#o.holders()) holder.collect(ctx);
  }

  /** Returns the settled tombstones that this hub or another one wants to remove. */
  #toList(hubs: readonly HubId[], left: readonly HubId[], ctx: Context): number[] {
    const others = hubs.flatMap((hub) => (hub === this.#o.self ? [] : (this.#reports.get(hub) ?? [])));
    const listed: number[] = [];
    let isForced = false;
    for (const holder of this.#o.holders()) {
      // A hub that has left may be started again, but it may also be gone for good.
      const mayAsk = left.length === 0 || holder.isCrowded;
      for (const { fingerprint, isRipe } of holder.settled(ctx.now)) {
        const isAsked = others.some(({ fingerprints }) => fingerprints.has(fingerprint));
        if (!isAsked && !(mayAsk && isRipe)) continue;
        listed.push(fingerprint);
        isForced ||= !isAsked && left.length > 0;
      }
    }
    if (isForced) ctx.log("warn", "tombstones_released", { without: left.join(" ") });
    // Every hub keeps the same end of the list, so that a backlog shrinks.
    return listed.sort((a, b) => a - b).slice(0, MAX_TOMBSTONES_PUBLISHED);
  }

  #toEcho(listed: readonly number[]): number[] {
    const { self } = this.#o;
    if (this.#asked === null || !this.#lean.includes(self)) return [];
    const asked = new Set<number>();
    for (const [hub, { fingerprints }] of this.#reports)
      if (hub !== self) for (const one of fingerprints) asked.add(one);
    for (const one of listed) asked.delete(one);
    return [...asked].sort((a, b) => a - b).slice(0, MAX_TOMBSTONES_PUBLISHED);
  }

  #report(graves: readonly number[], census: number, ctx: Context): void {
    const own = this.#reports.get(this.#o.self);
    const echoed = this.#toEcho(graves);
    const isSame = own
      ? own.census === census && hasExactly(own.fingerprints, graves) && hasExactly(own.echoed, echoed)
      : graves.length + echoed.length === 0;
    if (!isSame) this.#o.publish({ kind: "state-graves", graves, census, echoed }, ctx);
  }
}

function hasExactly(set: ReadonlySet<number>, list: readonly number[]): boolean {
  return set.size === list.length && list.every((one) => set.has(one));
}

/** The hubs of an isolate share equal records, and so can share the sets that they make of them. */
const sets = new WeakMap<readonly number[], ReadonlySet<number>>();

function setOf(list: readonly number[]): ReadonlySet<number> {
  const set = sets.get(list) ?? new Set(list);
  sets.set(list, set);
  return set;
}

function hashOf(sortedHubs: readonly HubId[]): number {
  const ids = sortedHubs.join("\n");
  return hash32(ids, 1) * 0x10_0000 + (hash32(ids, 2) & 0xf_ffff);
}
