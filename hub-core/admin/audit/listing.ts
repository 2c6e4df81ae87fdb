/** Lists this hub's copies of all hubs' rings, and determines what they lack. */
import type { Context } from "../../base/machine/outbox.ts";
import { pageSize } from "../../base/page-size.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import type { AuditGap } from "../../base/telemetry/audit-reach.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { HubId, Millis } from "../../base/types.ts";
import type { AuditRecord } from "../../base/wire/audit-records.ts";
import { isGone, type MemberState } from "../../base/wire/catalog.ts";
import type { AdminParts } from "../hub-parts.ts";
import { categoryOf } from "./archive.ts";
import { entryOf, newestFirst, pageOf, placeIn } from "./page.ts";
import type { AuditFilter, AuditPage } from "./query.ts";
import { namesNoTarget, overwrittenBefore } from "./ring.ts";
import type { AuditTrail } from "./trail.ts";

type ListingParts = Pick<AdminParts, "config" | "registry" | "self"> & { readonly audit: AuditTrail };

export function listAudited(hub: ListingParts, filter: AuditFilter, ctx: Context): Reply<AuditPage> {
  const after = filter.cursor === undefined ? undefined : placeIn(filter.cursor);
  if (after === null) return refused(400, "cursor_invalid", "Invalid cursor. Omit it to start from the first page.");
  hub.audit.importRing(ctx);
  const copies = copiesAt(hub, filter, ctx.now);
  const found = copies
    .flatMap(({ hubId, ring }) =>
      ring.map((record) => ({ hubId, record, at: record.at, number: record.number, part: 0 })),
    )
    .filter((one) => matches(one.record, filter) && (after === undefined || newestFirst(after, one) < 0))
    .sort(newestFirst);
  const { limit, since = 0 } = filter;
  const gaps: AuditGap[] = [];
  const archives: HubId[] = [];
  for (const { hubId, state, inexactBefore } of copies) {
    const before = inexactBefore > since ? isoTime(inexactBefore) : null;
    // A failed hub may only be cut off, and still accept changes.
    if (before === null && state !== "failed" && state !== "unknown") continue;
    gaps.push({ hub_id: hubId, reason: "unreachable", before, action: null });
    if (hubId !== hub.self.hubId && (state === "unknown" || !isGone(state))) archives.push(hubId);
  }
  const mayHideTarget = (record: AuditRecord): boolean =>
    namesNoTarget(record) && matches(record, { ...filter, target: undefined, administrative: false });
  const unnamed = filter.target === undefined ? [] : copies.flatMap(({ ring }) => ring.filter(mayHideTarget));
  const lost = [...copies.map((copy) => copy.overwrittenBefore), ...unnamed.map(({ until }) => until + 1)];
  const incompleteBefore = lost.reduce((a, b) => Math.max(a, b), 0);
  const entries = found.slice(0, pageSize(limit) + 1).map(({ hubId, record }) => entryOf(hubId, record));
  return answered({
    ...pageOf(entries, limit),
    gaps,
    archives,
    ordinary_since: incompleteBefore > 0 ? isoTime(incompleteBefore) : null,
  });
}

/** This hub's copy of one hub's ring. Its times are 0 if nothing is lost. */
interface Copy {
  readonly hubId: HubId;
  readonly ring: readonly AuditRecord[];
  /** `unknown` marks a hub that should be running and is not in the catalog. */
  readonly state: MemberState | "unknown";
  readonly overwrittenBefore: Millis;
  /** From this time on, the copy names each administrative change. */
  readonly inexactBefore: Millis;
}

function copiesAt({ registry, config }: ListingParts, { hub }: AuditFilter, now: Millis): Copy[] {
  const { audits, catalog } = registry;
  const received = new Set(audits.hubs());
  const census = registry.census();
  const hubs = [...new Set([...config.named, ...received, ...census.keys()])].filter((id) => id === (hub ?? id));
  return hubs.map((hubId) => {
    const ring = [...audits.of(hubId)];
    const isExpected = census.has(hubId) ? census.get(hubId) !== "left" : config.named.includes(hubId);
    const state = catalog.hub(hubId)?.state ?? (isExpected ? "unknown" : "left");
    const overwritten = audits.isFull ? now : Math.min(now, overwrittenBefore(ring) ?? 0);
    const summarized = ring.filter(isSummary).map(({ until }) => until + 1);
    // The copy is lost when all other hubs have restarted. A hub that has left made no changes afterwards.
    const lostBefore = state === "left" ? registry.leftAt(hubId) : now;
    const inexactBefore = received.has(hubId) ? Math.max(overwritten, ...summarized) : lostBefore;
    return { hubId, ring, state, overwrittenBefore: overwritten, inexactBefore };
  });
}

/** True if the archive may have administrative changes that this record does not name. */
function isSummary(record: AuditRecord): boolean {
  if (record.action === "state.transaction") return record.role === "admin";
  return (record.count + record.unsettled > 1 || namesNoTarget(record)) && categoryOf(record) !== null;
}

function matches(record: AuditRecord, { subject, action, target, since, administrative }: AuditFilter): boolean {
  return (
    (subject === undefined || record.subject === subject) &&
    (action === undefined || isActionOf(action, record.action)) &&
    (target === undefined || record.target === target) &&
    (since === undefined || record.until >= since) &&
    (administrative === undefined || administrative === (categoryOf(record) !== null))
  );
}

/** True if `action` is `wanted`, or belongs to that group of actions. */
export function isActionOf(wanted: string, action: string): boolean {
  return action === wanted || action.startsWith(`${wanted}.`);
}
