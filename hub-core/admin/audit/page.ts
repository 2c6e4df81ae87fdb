/** Pages of audit entries, newest first. Hubs, runners and edges each add a part to a page. */
import { pageSize } from "../../base/page-size.ts";
import { reasonFor } from "../../base/telemetry/removals.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { HubId, Millis } from "../../base/types.ts";
import type { AuditRecord } from "../../base/wire/audit-records.ts";
import { categoryOf } from "./archive.ts";
import type { AuditEntry, AuditPart } from "./query.ts";

/** Sort key of an entry. The other fields break ties in time. */
export interface Place {
  readonly at: Millis;
  readonly number: number;
  /** Distinguishes the archived changes that one record of the ring counts. */
  readonly part: number;
  readonly hubId: HubId;
}

/** Returns null if the cursor is invalid. */
export function placeIn(cursor: string): Place | null {
  const [, at, number, part = 0, hubId] = /^(\d{1,16})\/(\d{1,16})(?:\.(\d{1,16}))?\/(.+)$/.exec(cursor) ?? [];
  return hubId === undefined ? null : { at: Number(at), number: Number(number), part: Number(part), hubId };
}

export function newestFirst(a: Place, b: Place): number {
  return b.at - a.at || b.number - a.number || b.part - a.part || (a.hubId < b.hubId ? -1 : a.hubId > b.hubId ? 1 : 0);
}

/** Cuts sorted entries to one page. */
export function pageOf(entries: readonly AuditEntry[], limit: number | undefined): Omit<AuditPart, "gaps"> {
  const page = entries.slice(0, pageSize(limit));
  const last = page.at(-1);
  return { entries: page, next_cursor: last && entries.length > page.length ? cursorOf(last) : null };
}

/**
 * Replaces the gaps of one hub, and the entries for which `isReplaced` holds, with that hub's own `part`. Both must
 * answer the same filter.
 */
export function withPart<Page extends AuditPart>(
  page: Page,
  part: AuditPart & { readonly hubId: HubId },
  limit: number | undefined,
  isReplaced: (entry: AuditEntry) => boolean = () => true,
): Page {
  const kept = page.entries.filter((entry) => entry.hub_id !== part.hubId || !isReplaced(entry));
  // Beyond the end of either page, entries of that page would be missing.
  const [end = null] = [page.next_cursor, part.next_cursor]
    .filter((cursor) => cursor !== null)
    .sort((a, b) => newestFirst(placeIn(a) as Place, placeIn(b) as Place));
  const endPlace = end === null ? null : placeIn(end);
  const sorted = [...kept, ...part.entries]
    .map((entry) => ({ entry, place: placeIn(cursorOf(entry)) as Place }))
    .filter(({ place }) => endPlace === null || newestFirst(place, endPlace) <= 0)
    .sort((a, b) => newestFirst(a.place, b.place))
    .map(({ entry }) => entry);
  const { entries, next_cursor } = pageOf(sorted, limit);
  const gaps = [...page.gaps.filter(({ hub_id }) => hub_id !== part.hubId), ...part.gaps];
  return { ...page, entries, next_cursor: next_cursor ?? end, gaps };
}

export function entryOf(hubId: HubId, record: AuditRecord, part = 0): AuditEntry {
  return {
    audit_id: `${hubId}/${record.number}${part === 0 ? "" : `.${part}`}`,
    at: isoTime(record.at),
    last_at: isoTime(record.until),
    hub_id: hubId,
    subject: record.subject || null,
    role: record.role,
    action: record.action,
    target: record.target,
    administrative: categoryOf(record) !== null,
    reason: reasonFor(record.action),
    count: record.count,
    unsettled: record.unsettled,
    request_id: record.requestId || null,
    token_id: record.tokenId,
  };
}

function cursorOf({ at, audit_id, hub_id }: AuditEntry): string {
  return `${Date.parse(at)}${audit_id.slice(hub_id.length)}/${hub_id}`;
}
