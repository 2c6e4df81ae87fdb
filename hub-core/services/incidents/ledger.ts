/** Merges all hubs' records into incidents, and writes this hub's parts of them into the slots of its log. */
import type { Context } from "../../base/machine/outbox.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { type RecordKind, slotKey } from "../../base/wire/record-kind.ts";
import { isAbout, subjectOf } from "./faults.ts";
import {
  type Alarms,
  alarmsRecord,
  type ErrorAlarm,
  type Fault,
  INCIDENT_SLOTS,
  type IncidentRecord,
  type IncidentReport,
  incidentRecord,
  type LedgerRecord,
} from "./records.ts";

export interface Incident {
  readonly id: string;
  /** The newest report of any hub. */
  readonly report: IncidentReport;
  readonly recorder: HubId;
  /** Each hub's record of the incident. */
  readonly parts: ReadonlyMap<HubId, IncidentRecord>;
}

export interface LedgerStore {
  readonly drops?: Drops;
  publish(body: LedgerRecord, ctx: Context): void;
  fullness(kind: RecordKind): number;
}

/** Beyond this part of their quota, hubs overwrite old incidents, so that there is room for new ones. */
const CROWDED = 1 / 3;
export const KEPT_FOR_MS: DurationMs = 90 * 86_400_000;
/** A hub may use this many slots even in a crowded store. */
const SLOTS_WHEN_CROWDED = 64;

export class Ledger {
  readonly alarms = new Map<HubId, Alarms>();
  readonly #self: HubId;
  readonly #store: LedgerStore;
  /** The record in each slot of each hub. */
  readonly #records = new Map<string, IncidentRecord>();
  readonly #parts = new Map<string, Map<HubId, IncidentRecord>>();
  readonly #incidents = new Map<string, Incident>();
  readonly #open = new Set<string>();

  constructor(self: HubId, store: LedgerStore) {
    this.#self = self;
    this.#store = store;
  }

  get hasOpen(): boolean {
    return this.#open.size > 0;
  }

  get(id: string): Incident | undefined {
    return this.#incidents.get(id);
  }

  all(): Iterable<Incident> {
    return this.#incidents.values();
  }

  /** Returns the open incidents, newest first. */
  open(): Incident[] {
    return [...this.#open].flatMap((id) => this.get(id) ?? []).sort(newestFirst);
  }

  /**
   * True if the alarm's fault has ended, which happens while the alarm's hub is away. An end in the future is from a
   * wrong clock, and would hide new alarms.
   */
  isSettled(alarm: ErrorAlarm, now: Millis): boolean {
    const settles = (fault: Fault): boolean => {
      const { end } = fault;
      return isAbout(alarm, fault) && end !== null && end.outcome !== "merged" && alarm.since < end.at && end.at <= now;
    };
    return [...this.all()].some(({ report }) => report.faults.some(settles));
  }

  /** Returns the faults that a person has ended, by subject. */
  dismissed(): ReadonlyMap<string, readonly Fault[]> {
    const faults = [...this.all()].flatMap(({ report }) =>
      report.faults.filter(({ end }) => end?.outcome === "dismissed"),
    );
    return Map.groupBy(faults, subjectOf);
  }

  own(id: string): IncidentRecord | undefined {
    return this.#parts.get(id)?.get(this.#self);
  }

  /** Follows the record store. `body` is null if the record was dropped. */
  changed(origin: HubId, key: string, body: LedgerRecord | null): void {
    if (key === alarmsRecord.key) {
      if (body?.kind === "alarms") this.alarms.set(origin, body);
      else this.alarms.delete(origin);
      return;
    }
    const before = this.#records.get(`${origin} ${key}`);
    this.#records.delete(`${origin} ${key}`);
    if (before && this.#parts.get(before.incidentId)?.get(origin) === before) this.#setPart(before.incidentId, origin);
    if (body?.kind !== "incident") return;
    this.#records.set(`${origin} ${key}`, body);
    this.#setPart(body.incidentId, origin, body);
  }

  write(incidentId: string, part: Partial<Pick<IncidentRecord, "report" | "tally">>, ctx: Context): void {
    const own = this.own(incidentId);
    const slot = own?.slot ?? this.#freeSlot(ctx.now);
    if (slot === undefined) return;
    const body = { report: null, tally: [], ...own, ...part, kind: "incident", slot, incidentId } as const;
    this.#store.publish(body, ctx);
  }

  #setPart(id: string, origin: HubId, record?: IncidentRecord): void {
    const parts = this.#parts.get(id) ?? new Map<HubId, IncidentRecord>();
    if (record) parts.set(origin, record);
    else parts.delete(origin);
    if (parts.size > 0) this.#parts.set(id, parts);
    else this.#parts.delete(id);
    const [newest] = [...parts]
      .flatMap(([recorder, { report }]) => (report ? [{ id, report, recorder, parts }] : []))
      .sort(latestRevisionFirst);
    if (newest) this.#incidents.set(id, newest);
    else this.#incidents.delete(id);
    if (newest?.report.endedAt === null) this.#open.add(id);
    else this.#open.delete(id);
  }

  /**
   * Nothing is deleted by time alone, so a wrong clock cannot empty the history. In a full log, the subject with the
   * most incidents loses its oldest, so a flapping cluster evicts only itself (INC-10).
   */
  #freeSlot(now: Millis): number | undefined {
    const slots = Array.from({ length: INCIDENT_SLOTS }, (_, slot) => slot);
    const recordIn = (slot: number) => this.#records.get(`${this.#self} ${slotKey(incidentRecord, slot)}`);
    const ended = slots
      .flatMap((slot) => recordIn(slot) ?? [])
      .filter(({ incidentId }) => !this.#open.has(incidentId))
      .map(({ slot, incidentId }) => {
        const { endedAt, faults } = this.get(incidentId)?.report ?? {};
        return { slot, endedAt: endedAt ?? now, subject: faults?.[0] ? subjectOf(faults[0]) : "" };
      })
      .sort((a, b) => a.endedAt - b.endedAt);
    if (ended[0] && ended[0].endedAt < now - KEPT_FOR_MS) return ended[0].slot;
    const unused = slots.find((slot) => !recordIn(slot));
    if (
      unused !== undefined &&
      (ended.length < SLOTS_WHEN_CROWDED || !(this.#store.fullness(incidentRecord) > CROWDED))
    )
      return unused;
    this.#store.drops?.dropped("incidents");
    const counts = new Map<string, number>();
    for (const { subject } of ended) counts.set(subject, (counts.get(subject) ?? 0) + 1);
    const most = Math.max(...counts.values());
    return ended.find(({ subject }) => counts.get(subject) === most)?.slot;
  }
}

export function newestFirst(a: Incident, b: Incident): number {
  return b.report.beganAt - a.report.beganAt || (a.id < b.id ? -1 : 1);
}

/** An ended report outranks every open one, so an incident never opens again. */
function latestRevisionFirst(a: Incident, b: Incident): number {
  const isEnded = ({ report }: Incident): number => Number(report.endedAt !== null);
  return isEnded(b) - isEnded(a) || b.report.revision - a.report.revision || (a.recorder < b.recorder ? -1 : 1);
}
