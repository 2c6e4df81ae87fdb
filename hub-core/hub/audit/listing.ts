/** Lists the audit records of all hubs, newest first. */
import { isoTime } from "../../common/iso-time.ts";
import { answered, type Reply, refused } from "../../common/problem.ts";
import type { HubId } from "../../common/types.ts";
import type { AuditRecord } from "../../wire/audit-records.ts";
import type { AuditFilter, Caller } from "../requests/requests.ts";

const DEFAULT_PAGE = 100;
const MAX_PAGE = 1_000;

interface Audited {
  readonly hubId: HubId;
  readonly record: AuditRecord;
}

export interface AuditEntry {
  readonly audit_id: string;
  readonly at: string;
  readonly last_at: string;
  readonly hub_id: HubId;
  readonly subject: string | null;
  readonly role: Caller["role"];
  readonly action: string;
  readonly target: string;
  readonly count: number;
  readonly unsettled: number;
  readonly request_id: string | null;
  readonly token_id: string | null;
}

export interface AuditPage {
  readonly entries: readonly AuditEntry[];
  readonly next_cursor: string | null;
}

export function listAudited(all: Iterable<Audited>, filter: AuditFilter): Reply<AuditPage> {
  const { cursor, limit = DEFAULT_PAGE } = filter;
  const before = cursor === undefined ? null : placeIn(cursor);
  if (before === undefined)
    return refused(400, "cursor_invalid", "Invalid cursor. Omit it to start from the first page.");
  const size = Math.min(MAX_PAGE, Math.max(1, limit));
  const found = [...all]
    .filter((audited) => matches(audited, filter) && (before === null || newestFirst(before, placeOf(audited)) < 0))
    .sort((a, b) => newestFirst(placeOf(a), placeOf(b)));
  const page = found.slice(0, size);
  const last = page.at(-1);
  return answered({
    entries: page.map(entryOf),
    next_cursor: last && found.length > size ? placeOf(last).join("/") : null,
  });
}

/** Sort key of a record. The number and the hub id break ties in time. */
type Place = readonly [at: number, number: number, hubId: HubId];

function placeOf({ hubId, record }: Audited): Place {
  return [record.at, record.number, hubId];
}

function placeIn(cursor: string): Place | undefined {
  const parts = /^(\d{1,16})\/(\d{1,16})\/(.+)$/.exec(cursor);
  return parts ? [Number(parts[1]), Number(parts[2]), parts[3] as string] : undefined;
}

function newestFirst(a: Place, b: Place): number {
  return b[0] - a[0] || b[1] - a[1] || (a[2] < b[2] ? -1 : a[2] > b[2] ? 1 : 0);
}

function matches({ hubId, record }: Audited, { subject, action, target, hub, since }: AuditFilter): boolean {
  return (
    (subject === undefined || record.subject === subject) &&
    (action === undefined || record.action === action || record.action.startsWith(`${action}.`)) &&
    (target === undefined || record.target === target) &&
    (hub === undefined || hubId === hub) &&
    (since === undefined || record.until >= since)
  );
}

function entryOf({ hubId, record }: Audited): AuditEntry {
  return {
    audit_id: `${hubId}/${record.number}`,
    at: isoTime(record.at),
    last_at: isoTime(record.until),
    hub_id: hubId,
    subject: record.subject || null,
    role: record.role,
    action: record.action,
    target: record.target,
    count: record.count,
    unsettled: record.unsettled,
    request_id: record.requestId || null,
    token_id: record.tokenId,
  };
}
