/**
 * Finds out when every hub has confirmed a deletion, so that its tombstone can go (REG-100). A hub asks by listing the
 * tombstone's fingerprint in its report. Every other hub lists it too, once it holds no record that the tombstone
 * suppresses.
 *
 * A hub can be away for as long as it likes, and the tombstones of all that it may hold wait for it. It can hold only what
 * some hub has sent it, so each report says when that was last possible. Ids that came later need not wait (REG-102).
 *
 * A lean hub never sees a removal in another region, so it only echoes the fingerprint. The full hubs of its region
 * confirm for it when they have its log up to that echo (LEAN-7).
 */
import type { Context } from "../../../base/machine/outbox.ts";
import type { Awaited, Confirmer, Deletion, TombstoneHolder } from "../../../base/machine/tombstones.ts";
import { hash32 } from "../../../base/random.ts";
import type { DurationMs, HubId, Millis } from "../../../base/types.ts";
import { isGone, type MemberState, type RecordBody } from "../../../base/wire/catalog.ts";
import { MAX_TOMBSTONES_PUBLISHED } from "../../../base/wire/state-records.ts";
import type { Absences } from "./absences.ts";

type ReportRecord = Extract<RecordBody, { kind: "state-graves" }>;
type LastContact = ReportRecord["lastContact"];

export interface ConfirmationsOptions {
  readonly self: HubId;
  readonly hasRunBefore?: boolean;
  readonly absences: Pick<Absences, "lastContact">;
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
/** While reports are long, rounds follow faster. Every hub gets every report, so a large federation keeps its pace. */
const BUSY_ROUND_MS_PER_HUB: DurationMs = 100;

interface Report {
  readonly fingerprints: ReadonlySet<number>;
  readonly echoed: ReadonlySet<number>;
  /** Hash of the hubs that the reporter waits for. It reveals a hub that only some others know yet. */
  readonly census: number;
  readonly lastContact: LastContact;
}

export class Confirmations implements Confirmer {
  readonly #o: ConfirmationsOptions;
  /** The reports that say something, including this hub's. */
  readonly #reports = new Map<HubId, Report>();
  /** The hubs that had to confirm in the last round, and their hash. */
  #asked: { readonly hubs: readonly HubId[]; readonly census: number } | null = null;
  /** The latest contact that any of them had with an absent hub. */
  #lastContact: LastContact = { failed: 0, left: 0 };
  #busyUntil: Millis = 0;
  /** Until the first report after a restart, peers may hold an outdated one. */
  #isKnown: boolean;
  /** The lean hubs of this region, in the last round. */
  #lean: readonly HubId[] = [];
  #roundAt: Millis = Number.POSITIVE_INFINITY;
  #lastRoundAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(options: ConfirmationsOptions) {
    this.#o = options;
    this.#isKnown = !options.hasRunBefore;
  }

  changed(now: Millis): void {
    const hubs = now < this.#busyUntil ? this.#asked?.hubs.length : undefined;
    const roundMs = hubs ? Math.min(ROUND_MS, hubs * BUSY_ROUND_MS_PER_HUB) : ROUND_MS;
    this.#roundAt = Math.min(this.#roundAt, Math.max(now, this.#lastRoundAt + roundMs));
  }

  /** Call when a hub may have failed, left or returned. An idle hub without tombstones stays asleep. */
  censusChanged(now: Millis): void {
    const { self, leanness } = this.#o;
    const mayReport = this.#reports.has(self) || (this.#reports.size > 0 && leanness(self) !== "full");
    if (mayReport || this.#o.holders().some(({ hasTombstones }) => hasTombstones)) this.changed(now);
  }

  receive(origin: HubId, body: RecordBody | null, now: Millis): void {
    if (body?.kind === "state-graves" && !isEmpty(body)) {
      const { graves, echoed, census, lastContact } = body;
      this.#reports.set(origin, { fingerprints: setOf(graves), echoed: setOf(echoed), census, lastContact });
      if (graves.length === MAX_TOMBSTONES_PUBLISHED) this.#busyUntil = now + ROUND_MS;
      // Eventual keys ask between the rounds too.
      if (census === this.#asked?.census) this.#lastContact = latestOf([this.#lastContact, lastContact]);
    } else this.#reports.delete(origin);
    if (origin !== this.#o.self) this.censusChanged(now);
  }

  isConfirmed(deletion: Deletion, isCrowded = true): boolean {
    const { fingerprint, origin } = deletion;
    const asked = this.#asked;
    if (asked === null || this.#mustWait(deletion, isCrowded)) return false;
    return asked.hubs.every((hub) => {
      const report = this.#reports.get(hub);
      if (report?.census === asked.census && report.fingerprints.has(fingerprint)) return true;
      return origin !== undefined && this.#o.leanness(hub) === "lean-abroad";
    });
  }

  /**
   * True if an absent hub may hold what was deleted. Hubs that have left may be gone for good, so they are ignored when
   * space is short. That is safe only without failed hubs, to which they may have passed their records.
   */
  #mustWait({ usedSince = 0 }: Deletion, isCrowded: boolean): boolean {
    const { failed, left } = this.#lastContact;
    const until = isCrowded && failed === 0 ? 0 : Math.max(failed, left);
    return until > 0 && usedSince <= until;
  }

  concernsLeftHub({ usedSince = 0 }: Deletion): boolean {
    const { left } = this.#lastContact;
    return left > 0 && usedSince <= left;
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
    const hubs = [...this.#o.census()].flatMap(([hub, state]) => (isGone(state) ? [] : [hub])).sort();
    this.#asked = { hubs, census: hashOf(hubs) };
    this.#lean = hubs.filter((hub) => this.#o.leanness(hub) === "lean-here");
    // The rest of a log arrives without a new report, which would start the next round.
    if (this.#lean.some((hub) => this.#reports.has(hub) && !this.#o.hasLogToReport(hub))) this.censusChanged(ctx.now);
    this.#report(hubs, ctx);
    for (const holder of this.#o.holders()) holder.collect(ctx);
  }

  #report(hubs: readonly HubId[], ctx: Context): void {
    const { self, absences, holders } = this.#o;
    const { failed, left } = this.awaited();
    const others = hubs.flatMap((hub) => (hub === self ? [] : (this.#reports.get(hub) ?? [])));
    const settled = holders().map((holder) => ({ isCrowded: holder.isCrowded, all: [...holder.settled(ctx.now)] }));
    // Noting an absence costs a write, so it is left out until some hub needs the times.
    const isTimed =
      others.some(({ lastContact }) => lastContact.failed + lastContact.left > 0) ||
      settled.some(({ all }) => all.some(({ usedSince }) => usedSince !== undefined));
    const contactWith = (absent: readonly HubId[]): Millis =>
      absent.length === 0 ? 0 : isTimed ? absences.lastContact(absent, ctx) : Number.POSITIVE_INFINITY;
    const own = { failed: contactWith(failed), left: contactWith(left) };
    // A report about other hubs confirms nothing, and its times may be those of an outage that has ended.
    const census = hashOf(hubs);
    this.#lastContact = latestOf([
      own,
      ...others.filter((other) => other.census === census).map(({ lastContact }) => lastContact),
    ]);
    const listed = new Set<number>();
    let isForced = false;
    for (const { isCrowded, all } of settled) {
      for (const one of all) {
        const isAsked = this.#isAsked(one, others);
        if (!isAsked && (!one.isRipe || this.#mustWait(one, isCrowded))) continue;
        listed.add(one.fingerprint);
        isForced ||= !isAsked && this.#mustWait(one, false);
      }
    }
    if (isForced) ctx.log("warn", "tombstones_released", { without: left.join(" ") });
    const graves = firstOf(listed);
    const echoed = this.#lean.includes(self) && Number.isFinite(own.failed) ? toEcho(others, graves) : [];
    const lastContact = isTimed ? own : { failed: 0, left: 0 };
    const report = { kind: "state-graves", graves, census, echoed, lastContact } as const;
    if (!this.#isKnown || !isSame(this.#reports.get(self), report)) this.#o.publish(report, ctx);
    this.#isKnown = true;
  }

  /** Only its origin asks about a cluster's tombstone. The hubs would otherwise keep each other listing one that must wait. */
  #isAsked({ fingerprint, origin }: Deletion, others: readonly Report[]): boolean {
    const { failed } = this.#lastContact;
    if (origin === undefined) return failed === 0 && others.some(({ fingerprints }) => fingerprints.has(fingerprint));
    const report = this.#reports.get(origin);
    return Number.isFinite(failed) && report?.fingerprints.has(fingerprint) === true && others.includes(report);
  }
}

function toEcho(others: readonly Report[], listed: readonly number[]): number[] {
  const asked = new Set<number>();
  for (const { fingerprints } of others) for (const one of fingerprints) asked.add(one);
  for (const one of listed) asked.delete(one);
  return firstOf(asked);
}

/** Every hub keeps the same end of the list, so that a backlog shrinks. */
function firstOf(fingerprints: ReadonlySet<number>): number[] {
  return [...fingerprints].sort((a, b) => a - b).slice(0, MAX_TOMBSTONES_PUBLISHED);
}

function latestOf(all: readonly LastContact[]): LastContact {
  return { failed: Math.max(...all.map(({ failed }) => failed)), left: Math.max(...all.map(({ left }) => left)) };
}

function isEmpty({ graves, echoed, lastContact }: ReportRecord): boolean {
  return graves.length + echoed.length + lastContact.failed + lastContact.left === 0;
}

function isSame(held: Report | undefined, report: ReportRecord): boolean {
  if (!held) return isEmpty(report);
  const { graves, echoed, census, lastContact } = report;
  if (held.lastContact.failed !== lastContact.failed || held.lastContact.left !== lastContact.left) return false;
  return held.census === census && hasExactly(held.fingerprints, graves) && hasExactly(held.echoed, echoed);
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
